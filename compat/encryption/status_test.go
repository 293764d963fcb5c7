package encryption

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"keelson/compat/harness"
)

func (r *run) awaitReason(reason string) {
	r.t.Helper()
	harness.Eventually(r.t, func() error {
		report := r.ask("status")
		return harness.Expect(strings.Contains(report, "yet.\nReason: "+reason), "want %q: %s", reason, report)
	})
}

// Without a configuration, status said that all data matches it.
func TestStatusSaysThatEncryptionIsOff(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.Backends {
		r := newRun(t, kind)
		for _, command := range []string{"status", "verify"} {
			if out := r.ask(command); !strings.HasPrefix(out, "Encryption at rest is off") || strings.Contains(out, "match") {
				t.Errorf("%s on %s: %s", command, kind, out)
			}
		}
		if out := r.ask("status", "-w", "json"); !strings.Contains(out, `"conforms":false`) || !strings.Contains(out, `"enabled":false`) {
			t.Errorf("%s: %s", kind, out)
		}
	}
}

func TestStatusSaysWhyTheDatabaseFileIsNotRewritten(t *testing.T) {
	t.Parallel()
	key := NewKey("aesgcm", "key1")
	r := encryptedRun(t, harness.Native, key)
	obstacle := filepath.Join(r.server.DataDir, "member", "snap", "db.tmp")
	harness.Must(t, os.MkdirAll(filepath.Join(obstacle, "x"), 0o700))
	r.ask("rotate")
	r.awaitReason("the database file cannot be rewritten: open " + obstacle)
	harness.Must(t, os.RemoveAll(obstacle))
	waitFor(t, r, key)
}

func TestStatusNamesTheInstanceThatIsWaitedFor(t *testing.T) {
	t.Parallel()
	key := NewKey("aesgcm", "key1")
	a := encryptedRun(t, harness.Postgres, key)
	b := &run{t: t, server: harness.Start(t, harness.Options{
		Kind: harness.Postgres, Database: a.server.Database, Name: "b", Flags: a.server.Flags,
	})}
	harness.Await(t, "b has announced its keys", func() bool { _, err := a.server.Encryption("rotate"); return err == nil })
	waitFor(t, a, key)
	waitFor(t, b, key)
	// The wait ends when the paused instance's heartbeat expires, which may be before a status is taken.
	harness.Await(t, "a status that names b", func() bool {
		b.server.Signal(syscall.SIGSTOP)
		named := false
		if _, err := a.server.Encryption("rotate"); err == nil {
			harness.Await(t, "the reason, or the end of the wait", func() bool {
				report := a.ask("status")
				named = strings.Contains(report, "yet.\nReason: instance b does not write with the same keys")
				return named || strings.Contains(report, "All stored data matches")
			})
		}
		b.server.Signal(syscall.SIGCONT)
		waitFor(t, a, key)
		waitFor(t, b, key)
		return named
	})
}
