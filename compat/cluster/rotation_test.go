package cluster

import (
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// Re-encryption never finished on a member that started its new WAL segment while received entries were still unsaved.
func TestReencryptionFinishesUnderLoad(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, "all: true", "key"))
	f := newFleet(t, harness.Native, 3, "--encryption-config="+config)
	l := startLoad(t, f.endpoints())
	for range 3 {
		for _, m := range f.members {
			_, err := m.Encryption("rotate")
			harness.Must(t, err)
		}
		l.flood(1000)
		for _, m := range f.members {
			harness.Must(t, m.AwaitOnlyKey("key", recovery))
		}
	}
	l.finish()
}

// A member that was cut off proposed the entry that re-encryption waits for only once. In an idle cluster that kept its
// leader, it stayed pending for ever, and status gave no reason.
func TestReencryptionFinishesWhenTheQuorumIsBack(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, "all: true", "key"))
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	f := &fleet{t: t, flags: append(files.PeerFlags(), "--encryption-config="+config), lines: harness.NewLines()}
	t.Cleanup(f.lines.Close)
	f.found([]harness.Kind{harness.Native, harness.Native, harness.Native})
	for _, m := range f.members {
		harness.Must(t, m.AwaitOnlyKey("key", recovery))
	}
	cutOff := f.others(f.leader())[0]
	for _, m := range f.others(cutOff) {
		f.lines.Hold(cutOff.Server, m.Server)
		f.lines.Hold(m.Server, cutOff.Server)
	}
	harness.MustValue(cutOff.Encryption("rotate"))(t)
	harness.Eventually(t, func() error {
		report, err := cutOff.Encryption("status")
		return harness.Expect(strings.Contains(report, "Reason: this member has no leader"), "%v: %s", err, report)
	})
	f.lines.Cut()
	f.lines.Heal()
	harness.Must(t, cutOff.AwaitOnlyKey("key", recovery))
}
