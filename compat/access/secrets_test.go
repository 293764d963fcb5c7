package access

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// etcd showed root's password on /debug/requests. No password, hash, token or signing key may appear in the log,
// the metrics or a debug page, even if every request is logged.
func TestCVE_2021_28235_SecretsInDiagnostics(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		forEach(t, harness.Backends, func(t *testing.T, kind harness.Kind) {
			f := newFixture(t, kind, tokens.flag(t, time.Hour), "--log-level=debug", "--metrics=extensive", "--enable-pprof",
				"--warning-apply-duration=1ns", "--warning-unary-request-duration=1ns")
			secrets := append(sendSecrets(f), "canary", "$2a$04")
			c := f.login("root")
			for _, path := range []string{"/metrics", "/debug/vars", "/health", "/readyz?verbose"} {
				expectNoSecret(t, path, c.expectStatus(http.StatusOK, c.httpRequest("GET", path, nil)), secrets...)
			}
			for _, path := range []string{"/debug/requests", "/debug/events", "/debug/pprof/", "/debug/pprof/cmdline"} {
				_, body := c.fetch(c.httpRequest("GET", path, nil))
				expectNoSecret(t, path, body, secrets...)
			}
			harness.Must(t, f.Stop())
			expectText(t, f.Log(), "took too long")
			expectText(t, f.Log(), "/etcdserverpb.Auth/Authenticate")
			expectNoSecret(t, "the log", f.Log(), secrets...)
		})
	})
}

// Only hashes may reach the WAL, the database file and backups.
func TestPasswordsAreNotStored(t *testing.T) {
	forEach(t, []harness.Kind{harness.Native, harness.SQLite}, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind)
		sendSecrets(f)
		f.Kill()
		var stored strings.Builder
		harness.Must(t, filepath.WalkDir(f.DataDir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			file, err := os.Open(path)
			if err != nil {
				return err
			}
			defer file.Close()
			_, err = io.Copy(&stored, io.LimitReader(file, 8<<20)) // the rest is preallocated space
			return err
		}))
		expectText(t, stored.String(), "outsider")
		expectNoSecret(t, "the data directory", stored.String(), "canary")
	})
}

// sendSecrets sends passwords and tokens in accepted, denied and malformed requests. The passwords start with
// "canary". It returns the secret parts of the tokens.
func sendSecrets(f *fixture) (secrets []string) {
	for _, c := range []client{f.login("reader"), f.login("root"), f.anonymous.withToken("canary-token.1")} {
		parts := strings.Split(c.token, ".")
		if len(parts) == 3 {
			secrets = append(secrets, parts[2]) // the signature of a JWT
		} else {
			secrets = append(secrets, parts[0])
		}
		for _, command := range []string{
			getKey, putKey, watchKey, loginCommand("root", passwordOf("root")), loginCommand("root", "canary-wrong"),
			loginCommand("stranger", "canary-unknown"),
			`Auth.UserAdd name:"new" password:"canary-new"`,
			`Auth.UserAdd name:"none" password:"canary-unused" options:{no_password:true}`,
			fmt.Sprintf(`Auth.UserAdd name:"long" password:%q`, strings.Repeat("canary", 20)),
			`Auth.UserChangePassword name:"reader" password:"canary-changed"`,
			`Auth.UserChangePassword name:"stranger" password:"canary-both" hashedPassword:"JDJhJDA0"`,
			`Auth.UserDelete name:"reader"`,
		} {
			expectEqual(f.t, command+" reaches the service", strings.HasPrefix(c.call(command).err, "Unavailable"), false)
			c.post(routes[methodName(command)][0], command)
		}
		for _, body := range []string{`{"name":"root","password":"canary-truncated`, `{"password":{"canary":1}}`} {
			c.expectStatus(http.StatusBadRequest, c.httpRequest("POST", "/v3/auth/authenticate?token="+c.token, []byte(body)))
		}
	}
	return secrets
}

func expectNoSecret(t *testing.T, source, text string, secrets ...string) {
	t.Helper()
	for _, secret := range secrets {
		wholeGroups := []byte(secret[:len(secret)/3*3])
		for _, form := range []string{secret, hex.EncodeToString([]byte(secret)), base64.StdEncoding.EncodeToString(wholeGroups)} {
			if at := strings.Index(text, form); at >= 0 {
				t.Errorf("%s contains %q: %q", source, secret, text[max(0, at-150):min(len(text), at+50)])
			}
		}
	}
}
