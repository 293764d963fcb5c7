package access

import (
	"testing"

	"keelson/compat/harness"
)

// Encryption rewrites log entries. They must keep their user, or a replay would decide them differently.
func TestEncryptedLogKeepsUsers(t *testing.T) {
	kinds := harness.Turn(t, harness.Seed(t), harness.DurableBackends...)
	forEach(t, kinds, func(t *testing.T, kind harness.Kind) {
		for _, selector := range []string{"all: true", "prefixes: [/app/, /secret/]"} {
			config := harness.TempFile(t, "config", "")
			harness.Must(t, harness.WriteEncryptionConfig(config, selector, "first"))
			f := newFixture(t, kind, "--encryption-config="+config)
			owner := f.login("owner")
			owner.expect(denied, "Encryption.Status", "Encryption.Verify", "Encryption.Rotate")
			owner.run(putKey, nest(1, "success", `success:{request_put:{key:"/app/nested" value:"v"}}`))
			owner.expect(denied, putSecret, nest(1, "success", `success:{request_put:{key:"/secret/nested" value:"s"}}`))
			want := f.admin.run("Maintenance.HashKV").field("hash").Uint()

			f.Kill()
			f.start()
			f.anonymous.expect(userEmpty, getKey)
			f.login("owner").run(getKey)
			expectEqual(t, selector+": hash after a restart", f.admin.run("Maintenance.HashKV").field("hash").Uint(), want)
			f.login("root").run("Encryption.Status")
			f.Kill()
		}
	})
}
