package backup

import (
	"os/exec"
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

// TestFormat1 restores a backup that version 0.3.0 wrote, with the key "k1" for Secrets. Never regenerate it.
func TestFormat1(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(path, secrets, "k1"))
	config := "--encryption-config=" + path
	d := destination{t: t, url: t.TempDir()}
	harness.Must(t, exec.Command("tar", "-xf", "testdata/format1.tar.xz", "-C", d.url).Run())
	d.verify(config)
	r := d.restore(harness.Options{Kind: harness.Native, Flags: []string{config}}, config)
	harness.Must(t, r.Start())
	client := connect(t, r.Server)
	expectKeys(t, client, keys{
		"/registry/secrets/a/full":    "created 2, modified 2, version 1, lease 0: 1",
		"/registry/secrets/a/changes": "created 4, modified 4, version 1, lease 0: 3",
	})
	_, err := client.RoleGet(bounded(t), "reader")
	harness.Must(t, err)
}
