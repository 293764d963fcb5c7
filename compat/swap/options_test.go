package main

import (
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

func parse(t *testing.T, line string) (options, error) {
	return parseOptions(harness.MustValue(harness.SplitWords(line))(t))
}

func TestReleasedCommandLine(t *testing.T) {
	o := harness.MustValue(parse(t, "-objects 7 -callers=2 -lists 0 --watchers 3 -dir / kine-postgres mysql"))(t)
	if o.builtIn != (kube.Workload{Objects: 7, Callers: 2, Watchers: 3}) || o.dir != "/" || len(o.stores) != 2 {
		t.Errorf("got %+v", o)
	}
}

func TestLabelsAndCommand(t *testing.T) {
	o := harness.MustValue(parse(t, "native 'native --a=b' 'slow=native --c' /bin/true -rounds 3 http://a:1 -- sh -c x -- y"))(t)
	var labels []string
	for _, s := range o.stores {
		labels = append(labels, s.label)
	}
	if got := strings.Join(labels, " "); got != "native native-2 slow true a:1" || o.rounds != 3 || !slices.Equal(o.command, []string{"sh", "-c", "x", "--", "y"}) {
		t.Errorf("got %q and %+v", got, o)
	}
}

func TestUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"":                                      "at least one store",
		"etcd oracle":                           "store 2: unknown backend",
		"a=etcd a=native":                       "two stores have the label a",
		"native --quota-backend-bytes=1":        "not defined",
		"native --":                             "a command must follow",
		"native -- ./missing":                   "no such file",
		"-objects 5 native -- true":             "built-in workload",
		"-rounds 0 native":                      "at least 1",
		"-nodes -1 native":                      "negative",
		"-dir /missing native":                  "no such file",
		"-faults main.go etcd native":           "only Keelson's backends",
		"-apiserver --watch-cache=false etcd":   "pass -watch-cache",
		"-apiserver --etcd-prefix=/a etcd":      "inside -from",
		"-from missing.db etcd":                 "no such file",
		"-from 'main.go --to-time=now' etcd":    "a snapshot has no times",
		"-from '. --to=native:/elsewhere' etcd": "the source takes",
	} {
		if _, err := parse(t, line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}
