package encryption

import (
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestStatusWarnsOfATenantsPlaintext(t *testing.T) {
	t.Parallel()
	for selector, prefix := range map[string]string{"resources: [secrets]": "/tenants/a/secrets/", "resources: ['*.*']": "/tenants/a/"} {
		config := filepath.Join(t.TempDir(), "encryption.yaml")
		harness.Must(t, harness.WriteEncryptionConfig(config, selector, "key"))
		s := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + config}})
		c := harness.MustValue(s.Client())(t)
		defer c.Close()
		statusAfter := func(keys ...string) string {
			for _, key := range keys {
				harness.MustValue(c.Put(t.Context(), key, "value"))(t)
			}
			harness.MustValue(c.Defragment(t.Context(), s.ClientURL))(t) // saves a checkpoint
			return harness.MustValue(s.Encryption("status"))(t)
		}
		status := statusAfter("/registry/secrets/shop/a", "/registry/configmaps/secrets/a", "/registry/example.com/secrets/shop/a",
			"/b/example.com/secrets/shop/a", "/service/db/leader")
		harness.Must(t, harness.Expect(!strings.Contains(status, "Warning"), "%s: %s", selector, status))
		status = statusAfter("/tenants/a/secrets/shop/a")
		harness.Must(t, harness.Expect(strings.Contains(status, "in plaintext below "+prefix+","), "%s: %s", selector, status))
	}
}
