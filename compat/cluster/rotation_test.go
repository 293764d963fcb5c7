package cluster

import (
	"path/filepath"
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
