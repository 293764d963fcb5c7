package flags

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestEveryFlagOfOlderEtcdIsKnown(t *testing.T) {
	t.Parallel()
	flagsOf := func(binary string) (names []string) {
		help := harness.MustValue(run(t, binary, "--help"))(t)
		for _, match := range regexp.MustCompile(`(?m)^ {1,4}(--[\w-]+)`).FindAllStringSubmatch(help, -1) {
			names = append(names, match[1])
		}
		if len(names) < 90 {
			t.Fatalf("%s lists only %d flags", binary, len(names))
		}
		return names
	}
	known := flagsOf(harness.MustValue(harness.KeelsonBinary())(t))
	for _, tool := range []string{"etcd-3.5", "etcd-3.6"} {
		for _, name := range flagsOf(harness.MustValue(harness.Tool(tool))(t)) {
			if !slices.Contains(known, name) {
				t.Errorf("%s of %s is unknown", name, tool)
			}
		}
	}
}

func TestConflictsAreThoseOfEtcd36(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{
		{"--experimental-corrupt-check-time=1s", "--corrupt-check-time=1s"},
		{"--experimental-initial-corrupt-check", "--feature-gates=InitialCorruptCheck=false"},
	} {
		refusal := func(binary string) string {
			server := harness.MustValue(harness.Prepare(harness.Options{Kind: harness.Etcd, Binary: binary, Dir: t.TempDir(), Flags: flags}))(t)
			defer server.Kill()
			if server.Start() == nil {
				t.Fatalf("%s started with %v", binary, flags)
			}
			return regexp.MustCompile(`"error":".*?"`).FindString(server.Log())
		}
		got, want := refusal(harness.MustValue(harness.KeelsonBinary())(t)), refusal(harness.MustValue(harness.Tool("etcd-3.6"))(t))
		if got != want || want == "" {
			t.Errorf("%v: got %s, want %s", flags, got, want)
		}
	}
}

func TestKubeadmCommandLines(t *testing.T) {
	t.Parallel()
	files := harness.MutualTLS(t)
	for warnings, flags := range map[int][]string{
		2: {"--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s"},
		0: {"--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"},
	} {
		metrics := fmt.Sprint("--listen-metrics-urls=http://127.0.0.1:", harness.MustValue(harness.FreePort())(t))
		server := harness.Start(t, harness.Options{Kind: harness.Native, TLS: files,
			Flags: slices.Concat(flags, files.PeerFlags(), []string{metrics, "--snapshot-count=10000"})})
		overwrite(t, harness.Connect(t, server), 1, "value")
		log := server.Log()
		if strings.Count(log, "flag is deprecated") != warnings || strings.Contains(log, "no effect") ||
			!strings.Contains(log, `"feature-gates":"InitialCorruptCheck=true"`) {
			t.Errorf("%v:\n%s", flags, log)
		}
	}
}
