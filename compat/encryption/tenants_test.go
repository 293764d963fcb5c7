package encryption

import (
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

// A Secret under another --etcd-prefix was stored in plaintext, while `encryption verify` passed. Until the file lists its
// prefix with `identity`, no setting of the server says that this is wanted.
func TestSecretsUnderAnotherPrefix(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			r := newRun(t, kind)
			write := func(key string) {
				r.values[key] = canary + key
				harness.MustValue(r.client.Put(t.Context(), key, canary+key))(t)
			}
			// Such an entry leaves the store as a release that knew only one prefix did.
			r.config = filepath.Join(t.TempDir(), "encryption.yaml")
			harness.Must(t, harness.WriteEncryptionConfig(r.config, "prefixes: [/early/]\n  providers: [identity: {}]\n- resources: [secrets]", "key"))
			r.restart("--encryption-config=" + r.config)
			r.awaitSettled()
			write("/early/secrets/shop/a")
			r.expectFound(canary, true)

			harness.Must(t, r.server.Stop())
			harness.Must(t, harness.WriteEncryptionConfig(r.config, "resources: [secrets]", "key"))
			r.restart("--encryption-config=" + r.config)
			for _, root := range []string{"/kubernetes.io", "/clusters/a.example.com", "/registry/tenant", ""} {
				write(root + "/secrets/shop/a")
			}
			r.awaitSettled()
			r.ask("verify")
			r.expectFound(canary, false)
			r.restart("--encryption-config=" + r.config)
			for key, value := range r.values {
				found := harness.MustValue(r.client.Get(t.Context(), key))(t).Kvs
				harness.Must(t, harness.Expect(len(found) == 1 && string(found[0].Value) == value, "%s is %v", key, found))
			}
		})
	}
}
