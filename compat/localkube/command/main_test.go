package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestOptions(t *testing.T) {
	for line, want := range map[string]options{
		"":                    {Backend: harness.Native, Dir: defaultDir()},
		"kine --dir /a":       {Backend: harness.Kine, Dir: "/a"},
		"--dir=/a swap mysql": {Swap: true, Backend: harness.MySQL, Dir: "/a"},
	} {
		if got, err := parseOptions(strings.Fields(line)); err != nil || got.Swap != want.Swap || got.Backend != want.Backend || got.Dir != want.Dir {
			t.Errorf("%q: got %+v, %v", line, got, err)
		}
	}
	for line, want := range map[string]string{
		"oracle":                    "must be one of",
		"native sqlite":             "must be one of",
		"swap":                      "must be one of",
		"swap memory":               "must be one of",
		"etcd --faults main.go":     "only Keelson's backends",
		"--faults missing.yaml":     "no such file",
		"--image missing.tar":       "no such file",
		"swap etcd --image main.go": "cannot be used with swap",
	} {
		if _, err := parseOptions(strings.Fields(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}

func TestForeignFilesAreNotReplaced(t *testing.T) {
	o := options{Dir: t.TempDir()}
	harness.Must(t, os.WriteFile(o.kubeconfig(), []byte("the user's"), 0o600))
	if _, err := claimDir(o); err == nil || string(harness.MustValue(os.ReadFile(o.kubeconfig()))(t)) != "the user's" {
		t.Errorf("a directory with another kubeconfig: %v", err)
	}
	o.Dir = filepath.Join(o.Dir, "new")
	for range 2 { // the second time as after a kill
		harness.Must(t, harness.MustValue(claimDir(o))(t).Close())
		harness.Must(t, os.WriteFile(o.kubeconfig(), nil, 0o600))
	}
}
