package console

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
	"keelson/compat/upstream/netns"
)

func prepareRoutes(t *testing.T, client *clientv3.Client) {
	put(t, client, "a", "the value")
	harness.MustValue(pb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(t.Context(), &pb.LeaseGrantRequest{ID: 7, TTL: 3600}))(t)
}

func (v visitor) expectAll(status int) {
	v.t.Helper()
	for _, route := range dataRoutes {
		v.expect(status, "GET", "/api/"+route, "")
	}
	if granted := get[struct{ Granted bool }](v, "session").Granted; granted != (status == 200) {
		v.t.Fatalf("the session has granted=%v, but the routes respond with %d", granted, status)
	}
}

// enableAuth adds root and admin, who have the root role, and reader, who may read everything. Each password is the
// user's name and "-password".
func enableAuth(t *testing.T, client *clientv3.Client) {
	ctx := t.Context()
	harness.MustValue(client.RoleAdd(ctx, "root"))(t)
	harness.MustValue(client.RoleAdd(ctx, "reader"))(t)
	harness.MustValue(client.RoleGrantPermission(ctx, "reader", "\x00", "\x00", clientv3.PermissionType(clientv3.PermRead)))(t)
	for user, role := range map[string]string{"root": "root", "admin": "root", "reader": "reader"} {
		harness.MustValue(client.UserAdd(ctx, user, user+"-password"))(t)
		harness.MustValue(client.UserGrantRole(ctx, user, role))(t)
	}
	harness.MustValue(client.AuthEnable(ctx))(t)
}

func (v visitor) tryLogin(status int, user, password string) response {
	v.t.Helper()
	body := harness.MustValue(json.Marshal(map[string]string{"user": user, "password": password}))(v.t)
	return v.with("Content-Type", "application/json").expect(status, "POST", "/api/login", string(body))
}

func (v visitor) logIn(user string) visitor {
	v.t.Helper()
	var session struct{ Token string }
	harness.Must(v.t, json.Unmarshal([]byte(v.tryLogin(200, user, user+"-password").body), &session))
	return v.with("Authorization", "Bearer "+session.Token)
}

// withCertificate presents a certificate of this common name, or none for "".
func (v visitor) withCertificate(files *harness.TLS, name string) visitor {
	var config *tls.Config
	if name == "" {
		config = harness.MustValue(files.ClientConfig(false))(v.t)
	} else {
		config = harness.MustValue(harness.MustValue(files.ForUser(name))(v.t).ClientConfig(true))(v.t)
	}
	config.ServerName = "localhost"
	v.client = &http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}, Timeout: timeout}
	v.t.Cleanup(v.client.CloseIdleConnections)
	return v
}

func TestOffByDefault(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Memory})
	for _, path := range []string{"/", "/app.js", "/api/status"} {
		newVisitor(t, server.ClientURL).expect(404, "GET", path, "")
	}
	if strings.Contains(server.Log(), "serving the console") {
		t.Error("a console is served without the flag")
	}
}

func TestHostHeader(t *testing.T) {
	t.Parallel()
	_, v := start(t, harness.Options{Kind: harness.Memory,
		Flags: []string{"--host-whitelist=*,console.example", "--advertise-client-urls=http://member.example:2379"}})
	for _, host := range []string{"localhost", "LOCALHOST:1", "127.0.0.1:8080", "[::1]:80", "console.example:443", "member.example"} {
		v.with("Host", host).expect(200, "GET", "/api/status", "")
	}
	for _, host := range []string{"other.example", "127.0.0.1.example", "localhost.example:80", "x.console.example", "*", "0.0.0.0"} {
		for _, path := range []string{"/", "/api/status", "/api/session"} {
			v.with("Host", host).expect(421, "GET", path, "")
		}
	}
}

func TestHeadersAndMethods(t *testing.T) {
	t.Parallel()
	_, v := start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--cors=*"}})
	v = v.with("Origin", "http://other.example")
	for _, result := range []response{
		v.expect(200, "GET", "/", ""), v.expect(200, "GET", "/app.js", ""), v.expect(200, "GET", "/api/status", ""),
		v.expect(404, "GET", "/../CMakeLists.txt", ""), v.expect(404, "GET", "/api/missing", ""),
		v.expect(404, "GET", "/metrics", ""), v.expect(405, "POST", "/v3/kv/put", `{"key":"YQ=="}`),
		v.expect(405, "OPTIONS", "/api/status", ""), v.expect(405, "PUT", "/api/value?key=a", "x"),
		v.expect(405, "DELETE", "/api/value?key=a", ""), v.expect(405, "GET", "/api/login", ""),
		v.expect(400, "POST", "/api/login", `{"user":"root","password":""}`), // as a form of another site would send it
		v.with("Sec-Fetch-Site", "cross-site").expect(403, "GET", "/api/status", ""),
		v.with("Sec-Fetch-Site", "same-site").expect(403, "GET", "/api/status", ""),
		v.with("Host", "other.example").expect(421, "GET", "/", ""),
	} {
		policy := result.header.Get("Content-Security-Policy")
		if !strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'none'") ||
			strings.Contains(policy, "unsafe") || result.header.Get("X-Content-Type-Options") != "nosniff" ||
			result.header.Get("Cache-Control") != "no-store" || result.header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("a response with status %d has the headers %v", result.status, result.header)
		}
	}
	for _, route := range []string{"value", `value?key=%5Cq`, `keys?prefix=%5Cx1`, "value?key=a&revision=-1", "versions?key=a&revision=x",
		"latency?minutes=99999999999999999999", "lease?id=xyz"} {
		v.expect(400, "GET", "/api/"+route, "")
	}
	for _, body := range []string{"", "[]", `{"user":1,"password":"x"}`, `{"user":"root"}`} {
		v.with("Content-Type", "application/json").expect(400, "POST", "/api/login", body)
	}
}

func TestAuthOnLoopback(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			server, v := start(t, harness.Options{Kind: kind})
			client := harness.Connect(t, server)
			prepareRoutes(t, client)
			v.expectAll(200)

			enableAuth(t, client)
			v.expectAll(401)
			v.with("Authorization", "Bearer console-00").expectAll(401)
			v.with("Authorization", "").expectAll(401)
			v.tryLogin(401, "root", "wrong")
			v.tryLogin(401, "nobody", "")
			v.tryLogin(403, "reader", "reader-password")
			root, admin := v.logIn("root"), v.logIn("admin")
			admin.expectAll(200)

			token := func(user string) string {
				return harness.MustValue(client.Authenticate(t.Context(), user, user+"-password"))(t).Token
			}
			v.with("Authorization", token("reader")).expectAll(403)
			v.with("Authorization", token("root")).expectAll(200)
			session := strings.TrimPrefix(root.header.Get("Authorization"), "Bearer ")
			_, err := pb.NewKVClient(harness.MustDial(t, server)).Put(
				metadata.AppendToOutgoingContext(t.Context(), "token", session), &pb.PutRequest{Key: []byte("a")})
			if err == nil || !strings.Contains(err.Error(), "invalid auth token") {
				t.Errorf("a put with the console's token: %v", err)
			}

			asRoot := metadata.AppendToOutgoingContext(t.Context(), "token", token("root"))
			harness.MustValue(client.UserRevokeRole(asRoot, "admin", "root"))(t)
			admin.expectAll(403)
			harness.MustValue(client.UserGrantRole(asRoot, "admin", "root"))(t)
			harness.MustValue(client.UserChangePassword(asRoot, "admin", "another"))(t)
			admin.expectAll(401)
			root.expect(200, "GET", "/api/status", "")
			root.expect(200, "POST", "/api/logout", "")
			root.expectAll(401)
			harness.MustValue(client.AuthDisable(asRoot))(t)
			root.expect(200, "GET", "/api/status", "")
			if log := server.Log(); strings.Contains(log, session) || strings.Contains(log, "-password\"") {
				t.Error("the log has a token or a password")
			}
			harness.Must(t, server.Stop())
		})
	}
}

func TestJWT(t *testing.T) {
	t.Parallel()
	key := harness.TempFile(t, "key", strings.Repeat("k", 32))
	server, v := start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--auth-token=jwt,sign-method=HS256,priv-key=" + key}})
	client := harness.Connect(t, server)
	enableAuth(t, client)
	for user, want := range map[string]int{"root": 200, "reader": 403} {
		token := harness.MustValue(client.Authenticate(t.Context(), user, user+"-password"))(t).Token
		v.with("Authorization", "Bearer "+token).expect(want, "GET", "/api/keys", "")
		v.with("Authorization", "Bearer "+token+"x").expect(401, "GET", "/api/keys", "")
	}
}

func TestUnixSocket(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "console")
	client := harness.Connect(t, harness.Start(t, harness.Options{Kind: harness.Memory,
		Flags: []string{"--listen-console-urls=unix://" + socket, "--bcrypt-cost=4"}}))
	v := newVisitor(t, "http://localhost")
	v.client.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", socket)
	}
	v.expect(200, "GET", "/api/keys", "")
	enableAuth(t, client)
	v.expect(401, "GET", "/api/keys", "")
	v.logIn("root").expect(200, "GET", "/api/keys", "")
}

func TestLoginsWaitInABoundedQueueOfTheirOwn(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--bcrypt-cost=11"}})
	enableAuth(t, harness.Connect(t, server))
	root := v.logIn("root")
	// With HTTP/1.1, the limit on connections would apply first.
	many := newVisitor(t, v.url).with("Content-Type", "application/json")
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	many.client.Transport.(*http.Transport).Protocols = protocols
	many.expect(200, "GET", "/api/session", "")
	var refused atomic.Bool
	var logins sync.WaitGroup
	for range 80 {
		logins.Go(func() {
			for t.Context().Err() == nil && !refused.Load() {
				if result, _ := many.try("POST", "/api/login", `{"user":"root","password":"wrong"}`); result.status == 429 {
					refused.Store(true)
				}
			}
		})
	}
	harness.Await(t, "a login is refused", refused.Load)
	root.expect(200, "GET", "/api/keys", "")
	harness.Must(t, server.Stop())
	logins.Wait()
}

func TestWithoutLeader(t *testing.T) {
	t.Parallel()
	members, v := startWithConsole(t)
	client := harness.Connect(t, members[0])
	prepareRoutes(t, client)
	enableAuth(t, client)
	earlier := v.logIn("root")
	members[1].Kill()
	members[2].Kill()
	// The others may have changed the password, so a new login gets only the status. It used to read values.
	verify := func() {
		v.expectAll(401)
		root := v.logIn("root")
		harness.Await(t, "the lost leader and peers show", func() bool {
			now, connected := get[status](root, "status"), 0
			for _, member := range now.Members {
				if member.Connected {
					connected++
				}
			}
			return strings.Contains(fmt.Sprint(now.Problems), "no leader") && len(now.Members) == 3 && connected == 1
		})
		for _, route := range dataRoutes {
			name, _, _ := strings.Cut(route, "?")
			if slices.Contains([]string{"status", "latency", "backups", "encryption", "doctor"}, name) {
				root.expect(200, "GET", "/api/"+route, "")
			} else {
				root.expect(503, "GET", "/api/"+route, "")
			}
		}
	}
	verify()
	if text := get[value](earlier, "value", "key", "a").Text; text != "the value" {
		t.Errorf("read %q", text)
	}
	if page := get[leases](earlier, "leases"); len(page.Leases) != 1 || !strings.Contains(page.Error, "no leader") {
		t.Errorf("leases: %+v", page)
	}
	for _, route := range dataRoutes {
		if route != "lease?id=7" {
			earlier.expect(200, "GET", "/api/"+route, "")
		}
	}

	// A member that restarts alone never becomes ready, so the harness cannot start it.
	arguments := strings.Split(strings.TrimSuffix(string(harness.MustValue(os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", members[0].Pid())))(t)), "\x00"), "\x00")
	harness.Must(t, members[0].Stop())
	t.Cleanup(harness.MustValue(harness.StartDaemon(arguments, members[0].LogFile))(t).Kill)
	harness.Await(t, "the member has recovered", func() bool {
		result, err := v.try("GET", "/api/keys", "")
		if err == nil && result.status != 503 && result.status != 401 {
			t.Fatalf("an anonymous request during the start got %d", result.status)
		}
		return result.status == 401
	})
	verify()
}

// Listeners that are not on loopback are tested in a network namespace, where nobody else can reach them.
func TestRemoteListeners(t *testing.T) {
	t.Parallel()
	const inside = "KEELSON_CONSOLE_IN_NAMESPACE"
	if os.Getenv(inside) == "" {
		var output strings.Builder
		command := netns.Command(t.Context(), harness.MustValue(os.Executable())(t), "-test.run=^TestRemoteListeners$", "-test.v")
		command.Env, command.Stdout, command.Stderr = append(os.Environ(), inside+"=1"), &output, &output
		if err := netns.Run(command); err != nil || strings.Count(output.String(), "--- PASS") != 4 {
			t.Fatalf("%v\n%s", err, &output)
		}
		return
	}
	t.Run("plaintext", testRemotePlaintext)
	t.Run("certificates", testRemoteCertificates)
	t.Run("passwords", testRemotePasswords)
}

func testRemotePlaintext(t *testing.T) {
	for _, host := range []string{"0.0.0.0", netns.Address} {
		server := harness.PrepareForTest(t, harness.Options{Kind: harness.Memory,
			Flags: []string{"--listen-console-urls=" + freeURL(t, "http", "127.0.0.1") + "," + freeURL(t, "http", host)}})
		if err := server.Start(); err == nil || !strings.Contains(server.Log(), "bind it to 127.0.0.1") {
			t.Errorf("a plaintext console on %s: %v", host, err)
		}
	}
}

func startRemote(t *testing.T, files *harness.TLS) (client *clientv3.Client, remote, local visitor) {
	remote, local = newVisitor(t, freeURL(t, "https", netns.Address)), newVisitor(t, freeURL(t, "https", "127.0.0.1"))
	client = harness.Connect(t, harness.Start(t, harness.Options{Kind: harness.Memory, TLS: files,
		Flags: []string{"--listen-console-urls=" + remote.url + "," + local.url, "--bcrypt-cost=4"}}))
	prepareRoutes(t, client)
	return client, remote, local
}

func testRemoteCertificates(t *testing.T) {
	files := harness.MutualTLS(t)
	client, remote, local := startRemote(t, files)
	if result, err := remote.withCertificate(files, "").try("GET", "/api/status", ""); err == nil {
		t.Errorf("without a certificate: %d", result.status)
	}
	remote.withCertificate(files, "anybody").expectAll(200)
	remote.withCertificate(files, "anybody").with("Host", "other.example").expect(421, "GET", "/api/status", "")
	if result, err := local.withCertificate(files, "").try("GET", "/api/status", ""); err == nil {
		t.Errorf("on loopback without a certificate: %d", result.status)
	}
	local.withCertificate(files, "anybody").expectAll(200)

	enableAuth(t, client)
	remote.withCertificate(files, "anybody").expectAll(403)
	remote.withCertificate(files, "reader").expectAll(403)
	remote.withCertificate(files, "admin").expectAll(200)
	remote.withCertificate(files, "reader").logIn("root").expectAll(200)
	local.withCertificate(files, "anybody").expectAll(403)
}

func testRemotePasswords(t *testing.T) {
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	client, remote, local := startRemote(t, files)
	remote = remote.withCertificate(files, "root") // which this server does not verify
	remote.expectAll(403)
	remote.with("Host", "localhost").expectAll(403)
	local.withCertificate(files, "").expectAll(200)

	enableAuth(t, client)
	remote.expectAll(401)
	root := remote.logIn("root")
	root.expectAll(200)
	token := harness.MustValue(client.Authenticate(t.Context(), "root", "root-password"))(t).Token
	harness.MustValue(client.AuthDisable(metadata.AppendToOutgoingContext(t.Context(), "token", token)))(t)
	root.expectAll(403)
}
