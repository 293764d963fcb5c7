// What the static server takes from its host, and what not.

package archive

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// installed is the server on a host.
type installed struct {
	Host
	binary string
}

func (i installed) options(kind harness.Kind, database string) harness.Options {
	return harness.Options{Kind: kind, Database: database, Binary: i.binary, Before: i.Enter()}
}

// run returns a subcommand's output and exit status, which is -1 after a crash.
func (i installed) run(t *testing.T, arguments ...string) (string, int) {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	words := slices.Concat(i.Enter(), []string{i.binary}, arguments)
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Env = append(os.Environ(), (&harness.S3{}).Env()...)
	out, _ := command.CombinedOutput() // the status tells
	return string(out), command.ProcessState.ExitCode()
}

func (i installed) expectRefusal(t *testing.T, database string, texts ...string) {
	t.Helper()
	out, status := i.run(t, "bump-revision", "--backend-url="+database)
	for _, text := range texts {
		if status != 1 || !strings.Contains(out, text) {
			t.Errorf("expected status 1 and %q, got %d and %s", text, status, out)
		}
	}
}

func TestOnAnotherSystem(t *testing.T) {
	i := installed{NewHost(t, "trixie"), filepath.Join(Unpack(t, runtime.GOARCH), "etcd")}
	i.Write(t, "/usr/lib/ssl/openssl.cnf", "config_diagnostics = 1\nopenssl_conf = all\n[all]\nproviders = list\n"+
		"[list]\nfips = fips\n[fips]\nmodule = /missing.so\nactivate = 1\n")
	t.Run("roots", func(t *testing.T) { checkRoots(t, i) })
	t.Run("Kerberos", func(t *testing.T) { checkKerberos(t, i) })
	t.Run("MariaDB's plugins", func(t *testing.T) {
		database := harness.StartMySQL(t)
		url := harness.MustValue(database.CreateDatabase())(t)
		harness.MustValue(database.Exec("mysql",
			"INSTALL SONAME 'auth_ed25519'; ALTER USER keelson IDENTIFIED VIA ed25519 USING PASSWORD('s3cret')"))(t)
		plugin := only(t, "/usr/lib/*/libmariadb3/plugin/client_ed25519.so")
		i.Write(t, plugin, string(harness.MustValue(os.ReadFile(plugin))(t)))
		i.expectRefusal(t, url, "client_ed25519", "loads no plugins")
	})
	if harness.Proving() { // it needs micromamba
		t.Run("MySQL's login", func(t *testing.T) { checkMySQLLogin(t, i) })
	}
}

func listEmptyBucket(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
}

// checkRoots expects that gRPC, libcurl and MariaDB's connector trust the bundle of each distribution, and only that.
func checkRoots(t *testing.T, i installed) {
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	options := i.options(harness.Native, "")
	options.TLS = files
	server := harness.Start(t, options)
	s3 := httptest.NewUnstartedServer(http.HandlerFunc(listEmptyBucket))
	s3.TLS = &tls.Config{Certificates: []tls.Certificate{harness.MustValue(tls.LoadX509KeyPair(files.ServerCert, files.ServerKey))(t)}}
	s3.StartTLS()
	defer s3.Close()
	mysql := harness.StartMySQL(t, "--ssl-cert="+files.ServerCert, "--ssl-key="+files.ServerKey)
	url := harness.MustValue(mysql.CreateDatabase())(t)
	harness.Must(t, harness.Start(t, i.options(harness.MySQL, url)).Stop())
	byName := strings.NewReplacer("127.0.0.1", "localhost", "tls=false", "tls=true").Replace

	check := func(bundle string) {
		for want, command := range map[string][]string{
			"at rest is off":   {"encryption", "status", "--endpoint=" + byName(server.ClientURL)},
			"found no backups": {"backup", "list", "--backup-url=s3://backups/?endpoint=" + s3.URL},
			"revision":         {"bump-revision", "--backend-url=" + byName(url)},
		} {
			if bundle == "" {
				want = "certificate"
			}
			out, status := i.run(t, command...)
			if !strings.Contains(out, want) || command[0] == "bump-revision" && (status == 0) != (bundle != "") {
				t.Errorf("with the bundle %q, %s exits with %d and prints %s", bundle, command[0], status, out)
			}
		}
	}
	check("")
	for _, bundle := range []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
		"/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"} {
		i.Write(t, bundle, string(harness.MustValue(os.ReadFile(files.CAFile))(t)))
		check(bundle)
		harness.Must(t, os.Remove(i.Path(bundle)))
	}
}

func checkKerberos(t *testing.T, i installed) {
	postgres := harness.StartPostgres(t)
	url := strings.NewReplacer("&gssencmode=disable", "", "127.0.0.1", "node1").Replace(harness.MustValue(postgres.CreateDatabase())(t))
	putAndGet(t, harness.Start(t, i.options(harness.Postgres, url)))
	i.expectRefusal(t, url+"&gssencmode=require", "GSSAPI")
	harness.Must(t, os.WriteFile(filepath.Join(postgres.Folder, "data/pg_hba.conf"), []byte("host all all all gss\n"), 0o600))
	harness.Must(t, postgres.Restart())
	i.expectRefusal(t, url, "has no Kerberos")
}

// checkMySQLLogin logs in with caching_sha2_password: first with the password, then by the server's cache.
func checkMySQLLogin(t *testing.T, i installed) {
	t.Setenv("KEELSON_MYSQL", "oracle")
	mysql := harness.StartMySQL(t)
	url := harness.MustValue(mysql.CreateDatabase())(t)
	for _, password := range []string{"s3cret", "", strings.Repeat("longer-than-the-nonce", 3)} {
		for _, way := range [][2]string{{}, {"tls=false", "tls=skip-verify"},
			{fmt.Sprintf("tcp(127.0.0.1:%d)", mysql.Port), "unix(" + mysql.Socket() + ")"}} {
			harness.MustValue(mysql.Exec("mysql", "ALTER USER keelson IDENTIFIED WITH caching_sha2_password BY '"+password+"'"))(t)
			url := strings.Replace(url, way[0], way[1], 1)
			server := harness.Start(t, i.options(harness.MySQL, strings.Replace(url, "s3cret", password, 1)))
			putAndGet(t, server)
			harness.Must(t, server.Stop())
			i.expectRefusal(t, strings.Replace(url, "s3cret", "wrong", 1), "Access denied")
		}
	}

	withoutTLS := harness.StartMySQL(t, "--tls-version=")
	url = strings.Replace(harness.MustValue(withoutTLS.CreateDatabase())(t), "tls=false", "tls=preferred", 1)
	harness.MustValue(withoutTLS.Exec("mysql", "FLUSH PRIVILEGES"))(t) // empties the cache
	putAndGet(t, harness.Start(t, i.options(harness.MySQL, url)))
}
