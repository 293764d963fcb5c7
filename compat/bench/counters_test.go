package main

import "testing"

func TestStatusMiB(t *testing.T) {
	const status = "Name:\tetcd\nVmRSS:\t    4096 kB\nRssAnon:\t    1536 kB\nRssFile:\t    2560 kB\n"
	if got, err := statusMiB(status, "RssAnon"); got != 1.5 || err != nil {
		t.Errorf("got %v and error %v", got, err)
	}
	if _, err := statusMiB("Name:\tetcd\nState:\tZ (zombie)\n", "RssAnon"); err == nil {
		t.Error("a process that has exited has no memory to report")
	}
}
