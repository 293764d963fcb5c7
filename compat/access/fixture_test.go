package access

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

var etcdAndNative = []harness.Kind{harness.Etcd, harness.Native}

const (
	getKey    = `KV.Range key:"/app/key"`
	putKey    = `KV.Put key:"/app/key" value:"v"`
	watchKey  = `Watch.Watch create_request:{key:"/app/key"}`
	getSecret = `KV.Range key:"/secret/key"`
	putSecret = `KV.Put key:"/secret/key" value:"s"`
	appRange  = `key:"/app/" range_end:"/app0"`
)

// Lease 1 has a key under /app/, lease 2 a key under /secret/, and lease 3 no key.
var (
	appLease    = []string{"Lease.LeaseGrant ID:1 TTL:3600", `KV.Put key:"/app/leased" lease:1`}
	secretLease = []string{"Lease.LeaseGrant ID:2 TTL:3600", `KV.Put key:"/secret/leased" lease:2`}
	emptyLease  = []string{"Lease.LeaseGrant ID:3 TTL:3600"}
)

func addUser(name, role string) []string {
	return []string{fmt.Sprintf("Auth.UserAdd name:%q password:%q", name, passwordOf(name)),
		fmt.Sprintf("Auth.UserGrantRole user:%q role:%q", name, role)}
}

// addUserWithRole gives the user a new role of the same name.
func addUserWithRole(name string, permissions ...string) []string {
	commands := []string{fmt.Sprintf("Auth.RoleAdd name:%q", name)}
	for _, permission := range permissions {
		commands = append(commands, fmt.Sprintf("Auth.RoleGrantPermission name:%q perm:{permType:%s}", name, permission))
	}
	return append(commands, addUser(name, name)...)
}

// setup fills a new store and enables authentication. The election's leader key has revision 2.
var setup = slices.Concat(
	[]string{`KV.Put key:"/app/election/3" value:"leader"`, putKey, putSecret}, appLease, secretLease, emptyLease,
	addUser("root", "root"),
	addUserWithRole("reader", "READ "+appRange),
	addUserWithRole("writer", "WRITE "+appRange),
	// Only the union of these two ranges covers the prefix.
	addUserWithRole("owner", `READWRITE key:"/app/" range_end:"/app/f"`, `READWRITE key:"/app/f" range_end:"/app0"`),
	addUserWithRole("outsider", `READWRITE key:"/tail/" range_end:"\0"`, `READWRITE key:"/single"`),
	[]string{"Auth.AuthEnable"},
)

// fixture is a server after setup. It has a TLS listener that requires a certificate, and a plaintext listener.
type fixture struct {
	*harness.Server
	t         *testing.T
	plainURL  string
	anonymous client
	admin     client // root by certificate, which neither expires nor becomes stale
	expired   client // caches a token for whose expiry the test has waited
}

func newFixture(t *testing.T, kind harness.Kind, flags ...string) *fixture {
	t.Helper()
	f := &fixture{Server: prepare(t, harness.Options{Kind: kind, TLS: harness.MutualTLS(t), Flags: flags}), t: t, plainURL: freeURL(t, "http")}
	f.Flags = append(f.Flags, "--listen-client-urls="+f.ClientURL+","+f.plainURL)
	f.start()
	f.anonymous.run(setup...)
	return f
}

func (f *fixture) start() {
	f.t.Helper()
	harness.Must(f.t, f.Start())
	f.anonymous, f.admin = dial(f.t, f.plainURL, nil), f.certificate("root")
}

func (f *fixture) certificate(commonName string) client {
	files, err := f.TLS.ForUser(commonName)
	harness.Must(f.t, err)
	return dial(f.t, f.ClientURL, files)
}

func (f *fixture) login(user string) client {
	f.t.Helper()
	return f.anonymous.login(user)
}

// memberOptions has a long election timeout, which keeps the leader in place on a loaded machine.
func memberOptions(flags ...string) harness.Options {
	return harness.Options{Kind: harness.Native, Flags: append(flags, "--bcrypt-cost=4", "--election-timeout=3000")}
}

// prepare returns a server that is not started yet.
func prepare(t *testing.T, options harness.Options) *harness.Server {
	t.Helper()
	options.Dir = t.TempDir()
	flags := []string{"--bcrypt-cost=4"}
	if options.Kind == harness.Etcd {
		flags = append(flags, "--unsafe-no-fsync", "--heartbeat-interval=20", "--election-timeout=200")
	}
	options.Flags = append(flags, options.Flags...)
	return harness.PrepareForTest(t, options)
}

// start returns an empty server without authentication, and a client of it.
func start(t *testing.T, options harness.Options) (*harness.Server, client) {
	t.Helper()
	server := prepare(t, options)
	harness.Must(t, server.Start())
	return server, dial(t, server.ClientURL, server.TLS)
}

// forEach runs one parallel subtest per kind of server.
func forEach(t *testing.T, kinds []harness.Kind, test func(*testing.T, harness.Kind)) {
	t.Parallel()
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, kind)
		})
	}
}

// tokenType is "simple" or "jwt".
type tokenType string

const hmacKey = "canary-key-that-signs-the-tokens-of-these-tests"

func forEachTokenType(t *testing.T, test func(*testing.T, tokenType)) {
	t.Parallel()
	for _, tokens := range []tokenType{"simple", "jwt"} {
		t.Run(string(tokens), func(t *testing.T) { test(t, tokens) })
	}
}

func (tokens tokenType) flag(t *testing.T, ttl time.Duration) string {
	if tokens == "simple" {
		return fmt.Sprintf("--auth-token-ttl=%.0f", ttl.Seconds())
	}
	return fmt.Sprintf("--auth-token=jwt,sign-method=HS256,priv-key=%s,ttl=%s", harness.TempFile(t, "key", hmacKey), ttl)
}

func freeURL(t *testing.T, scheme string) string { return scheme + "://" + harness.FreeAddress(t) }

func timeoutContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func expectEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %#v, want %#v", what, got, want)
	}
}

func expectText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%q is missing from %.1000q", want, got)
	}
}
