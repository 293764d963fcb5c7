package diagnostics

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// Beside --config-file, --backup-url was ignored without a word.
func TestFlagsBesideAConfigurationFile(t *testing.T) {
	t.Parallel()
	server := harness.MustValue(harness.Prepare(harness.Options{Kind: harness.Memory, Dir: t.TempDir()}))(t)
	t.Cleanup(server.Kill)
	lines := []string{"# with the line ends of classic Mac OS", "backend: memory", "listen-client-urls: " + server.ClientURL,
		"advertise-client-urls: " + server.ClientURL, "quota-backend-bytes: 512Mi", "auto-compaction-retention: 7d", "log_level: info"}
	file := writeFile(t, filepath.Join(t.TempDir(), "config.yaml"), []byte(strings.Join(lines, "\r")))
	server.Flags = []string{"--config-file=" + file, "--log-level=debug", "--discovery-password=hunter2"}
	harness.Must(t, server.Start())

	expectText(t, server.Log(), `"msg":"flag is ignored because a configuration file is used","flag":"--log-level"`)
	report := doctor(t, endpoint(server)).
		expect("configuration", "warning", "--log-level", "--discovery-password", "Did you mean log-level").
		expect("configuration", "info", "--listen-client-urls").
		expect("quota", "ok", "512.0 MiB").expect("compaction", "ok", "retains 7 days")
	if text := fmt.Sprint(report.Findings, server.Log()); strings.Contains(text, "hunter2") {
		t.Errorf("the password is shown: %s", text)
	}
}

func TestCertificatesThatClientsReject(t *testing.T) {
	t.Parallel()
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	server := harness.Start(t, harness.Options{Kind: harness.Native, TLS: files})
	if strings.Contains(server.Log(), "needs attention") {
		t.Errorf("a warning for a good certificate:\n%s", server.Log())
	}
	expired := newKeyPair(t, -3*day)
	server.Flags = []string{
		"--advertise-client-urls=" + server.ClientURL + "," + strings.Replace(server.ClientURL, "127.0.0.1", "m1.example", 1),
		"--peer-trusted-ca-file=" + writeFile(t, filepath.Join(t.TempDir(), "ca.pem"), expired.cert)}
	harness.Must(t, server.Restart())
	expectText(t, server.Log(), "a certificate needs attention", "ca.pem expired", "is not valid for the advertised m1.example.")
	doctor(t, endpoint(server), "--cacert="+files.CAFile).expect("certificates", "warning", "advertised m1.example.")
}

func TestDoctorNoticesAStoreThatIsNeverCompacted(t *testing.T) {
	forEachBackend(t, func(t *testing.T, server *harness.Server) {
		s := connect(t, server)
		revision := s.commit(put("a", 1))
		doctor(t, endpoint(server)).expect("compaction", "info", "never been compacted", "--auto-compaction-retention")
		if server.Kind == harness.Memory {
			for range 70 {
				revision = s.commit(put("a", 1<<20))
			}
			doctor(t, endpoint(server)).expect("compaction", "warning", "keeps 72 revisions")
		}
		s.compact(revision)
		doctor(t, endpoint(server)).expect("compaction", "ok", fmt.Sprint("compacted at revision ", revision))
	})
}
