// Package isolation tests prefix quotas and fair scheduling on real servers. `./dev bench -run tenants` has the latencies.
package isolation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

type quotaFile string

func newQuotaFile(t *testing.T, rules string) quotaFile {
	file := quotaFile(filepath.Join(t.TempDir(), "quotas.yaml"))
	file.write(t, rules)
	return file
}

func (f quotaFile) write(t *testing.T, rules string) {
	harness.Must(t, os.WriteFile(string(f), []byte("quotas: ["+rules+"]\n"), 0o600))
}

func (f quotaFile) options(kind harness.Kind, flags ...string) harness.Options {
	return harness.Options{Kind: kind, Flags: append(flags, "--quota-config="+string(f))}
}

func errorOf(_ any, err error) error { return err }

// put writes a key that has `size` bytes together with its value.
func put(t *testing.T, c *clientv3.Client, key string, size int, options ...clientv3.OpOption) error {
	return errorOf(c.Put(t.Context(), key, strings.Repeat("v", size-len(key)), options...))
}

func overQuota(err error, prefix string) bool {
	return status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "quota exceeded for prefix "+prefix+":")
}

func expectOverQuota(t *testing.T, err error, prefix string) {
	t.Helper()
	harness.Must(t, harness.Expect(overQuota(err, prefix), "got %v, want a rejection for %s", err, prefix))
}

func quotaSeries(name, limit, prefix string) string {
	return fmt.Sprintf("keelson_quota_%s{limit=%q,prefix=%q}", name, limit, prefix)
}

func awaitMetric(t *testing.T, s *harness.Server, series string, want float64) {
	t.Helper()
	harness.Eventually(t, func() error {
		got, err := s.Metric(series)
		return harness.Expect(err == nil && got == want, "%s: %s is %v (%v), want %v", s.Name, series, got, err, want)
	})
}

// expectOutput runs a subcommand, whose exit status may report findings. It ignores the width of columns.
func expectOutput(t *testing.T, s *harness.Server, command string, wanted ...string) {
	t.Helper()
	arguments := append(strings.Fields(command), "--endpoint="+s.ClientURL)
	output, err := exec.Command(harness.MustValue(harness.KeelsonBinary())(t), arguments...).CombinedOutput()
	for _, text := range wanted {
		if !strings.Contains(strings.Join(strings.Fields(string(output)), " "), text) {
			t.Errorf("keelson %s lacks %q (%v):\n%s", command, text, err, output)
		}
	}
}
