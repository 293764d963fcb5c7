package main

import (
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestBackendAndSuites(t *testing.T) {
	for line, want := range map[string]string{
		"":                                    "native kubernetes etcd-common etcd-e2e",
		"--quick sqlite --suite etcd-common":  "sqlite etcd-common",
		"postgres --nodes real":               "postgres kubernetes",
		"kine-postgres":                       "kine kubernetes",
		"/bin/true":                           "program kubernetes etcd-common etcd-e2e",
		"https://a:1,https://b:1 --cacert ca": "external kubernetes",
		"--endpoints 127.0.0.1:2379":          "external kubernetes",
	} {
		o, err := parseOptions(strings.Fields(line), io.Discard)
		if got := string(o.config.Store.Kind) + " " + strings.Join(suiteNames(o.suites), " "); err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"oracle":                             "unknown backend",
		"native sqlite":                      "unknown backend",
		"native --endpoints a:1":             "not both",
		"--endpoints=":                       "HOST:PORT",
		"--endpoints http://root:secret@a:1": "HOST:PORT",
		"--endpoints https://a:1,http://b:1": "endpoint 2",
		"--endpoints http://a:1 --cacert ca": "https://HOST:PORT",
		"--endpoints a:1 --cert c":           "together",
		"--endpoints a:1 --suite etcd-e2e":   "cannot run etcd-e2e",
		"--allow-compaction":                 "need --endpoints",
		"--suite kubernetes,x":               "unknown suite",
		"--nodes fake":                       "real or simulated",
		"--nodes real --suite etcd-e2e":      "needs the suite kubernetes",
		"--run (":                            "regexp",
		"--parallel -1":                      "negative",
	} {
		_, err := parseOptions(strings.Fields(line), io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}

func TestHelp(t *testing.T) {
	var help strings.Builder
	_, err := parseOptions([]string{"sqlite", "--help"}, &help)
	if !errors.Is(err, flag.ErrHelp) || !strings.Contains(help.String(), "kubernetes, etcd-common, etcd-e2e") {
		t.Errorf("got %v and\n%s", err, &help)
	}
}

func TestEarlierResultsAreNotOverwritten(t *testing.T) {
	dir, err := harness.CreateOutputDir(filepath.Join(t.TempDir(), "new"), "conformance", "native")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "junit.xml"), nil, 0o600)
	}
	harness.Must(t, err)
	if _, err := harness.CreateOutputDir(dir, "conformance", "native"); err == nil {
		t.Error("a directory with results was accepted")
	}
}
