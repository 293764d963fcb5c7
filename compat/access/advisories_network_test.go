package access

// Regression tests for etcd's advisories on listeners. Each comment describes the flaw that etcd had.

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// startWithTLSListeners returns the URLs of a server's four kinds of listener, by name.
func startWithTLSListeners(t *testing.T, files *harness.TLS, flags ...string) map[string]string {
	server := prepare(t, harness.Options{Kind: harness.Native, TLS: files, Flags: flags})
	server.PeerURL = "https://" + hostPort(server.PeerURL)
	urls := map[string]string{"grpc": server.ClientURL, "peer": server.PeerURL,
		"http": freeURL(t, "https"), "metrics": freeURL(t, "https")}
	server.Flags = append(server.Flags, "--listen-client-http-urls="+urls["http"], "--listen-metrics-urls="+urls["metrics"])
	server.Flags = append(server.Flags, files.PeerFlags()...)
	harness.Must(t, server.Start())
	return urls
}

// serves reports whether a listener of this kind responds to the client.
func serves(listener string, c client) bool {
	if listener == "grpc" {
		return c.call(getKey).err == success
	}
	code, _ := c.fetch(c.httpRequest("GET", "/version", nil))
	return code != 0
}

// The gRPC listener ignored the revocation list if --listen-client-http-urls was set.
func TestGHSA_3wh4_j44w_pg92_RevokedCertificate(t *testing.T) {
	t.Parallel()
	valid, err := harness.MutualTLS(t).ForUser("server") // the name that peers must have
	harness.Must(t, err)
	revoked, err := valid.ForUser("server")
	harness.Must(t, err)
	crl := harness.TempFile(t, "crl", "")
	harness.Must(t, revoked.WriteCRL(crl))
	separate := startWithTLSListeners(t, valid, "--client-crl-file="+crl, "--peer-crl-file="+crl)
	shared, _ := start(t, harness.Options{Kind: harness.Native, TLS: valid, Flags: []string{"--client-crl-file=" + crl}})
	for _, urls := range []map[string]string{separate, {"grpc": shared.ClientURL, "http": shared.ClientURL}} {
		for listener, url := range urls {
			expectEqual(t, listener+" serves a valid certificate", serves(listener, dial(t, url, valid)), true)
			expectEqual(t, listener+" serves a revoked certificate", serves(listener, dial(t, url, revoked)), false)
		}
	}
}

// sendAndStall opens a connection that sends these bytes and nothing more.
func sendAndStall(t *testing.T, url, bytes string, limit time.Duration) net.Conn {
	conn, err := net.DialTimeout("tcp", hostPort(url), timeout)
	harness.Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	harness.Must(t, conn.SetDeadline(time.Now().Add(limit)))
	_, _ = io.WriteString(conn, bytes) // the server may close the connection before it has read everything
	return conn
}

func expectClosed(t *testing.T, name string, conn net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%s: the server keeps the connection open", name)
	}
}

// A TLS handshake could stay unfinished forever.
func TestGHSA_6vch_q96h_7gc3_StalledHandshake(t *testing.T) {
	t.Parallel()
	files, err := harness.MutualTLS(t).ForUser("server")
	harness.Must(t, err)
	stalled := map[string]net.Conn{}
	for listener, url := range startWithTLSListeners(t, files) {
		stalled[listener+", silent"] = sendAndStall(t, url, "", timeout)
		stalled[listener+", partial ClientHello"] = sendAndStall(t, url, "\x16\x03\x01\x02\x00\x01", timeout)
		expectEqual(t, listener+" serves others", serves(listener, dial(t, url, files)), true)
	}
	for name, conn := range stalled {
		expectClosed(t, name, conn)
	}
}

// An HTTP header could stay unfinished forever. Only the long form waits for the real timeout;
// Http1.SlowAndIdleClientsAreCut tests a short one.
func TestHardening_3_7_1_UnfinishedHeader(t *testing.T) {
	t.Parallel()
	const prefix = "GET /version HTTP/1.1\r\nHost: localhost\r\nUnfinished: "
	server, _ := start(t, harness.Options{Kind: harness.Native})
	stalled := map[string]net.Conn{}
	for listener, url := range map[string]string{"http": server.ClientURL, "peer": server.PeerURL} {
		stalled[listener] = sendAndStall(t, url, prefix, 5*time.Minute)
		expectClosed(t, listener+", endless header", sendAndStall(t, url, prefix+strings.Repeat("x", 2<<20), timeout))
		expectEqual(t, listener+" serves others", serves(listener, dial(t, url, nil)), true)
	}
	if harness.Proving() {
		for name, conn := range stalled {
			expectClosed(t, name, conn)
		}
	}
}

// DNS rebinding let a web page send requests to a plaintext listener on the browser's machine.
func TestCVE_2018_5702_DNSRebinding(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		_, c := start(t, harness.Options{Kind: kind, Flags: []string{"--host-whitelist=store.example"}})
		for host, want := range map[string]int{"store.example": http.StatusOK, "store.example:2379": http.StatusOK,
			"other.example": http.StatusMisdirectedRequest, "store.example.other.example": http.StatusMisdirectedRequest} {
			requests := []*http.Request{c.httpRequest("GET", "/version", nil),
				c.httpRequest("POST", "/v3/kv/put", []byte(`{"key":"YQ=="}`))}
			if want != http.StatusOK {
				upgrade := c.httpRequest("GET", "/v3/watch", nil)
				upgrade.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"},
					"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"AAAAAAAAAAAAAAAAAAAAAA=="}}
				requests = append(requests, upgrade, c.httpRequest("POST", "/v3/watch", []byte("{}")))
			}
			for _, request := range requests {
				request.Host = host
				c.expectStatus(want, request)
			}
		}
		expectEqual(t, "revision after two permitted puts", c.run(getKey).field("header.revision").Int(), 3)
	})
}

// expectNoProxy checks that Keelson rejects a command line of `etcd gateway`, the TCP proxy that it does not have.
func expectNoProxy(t *testing.T, flags ...string) {
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	command := exec.CommandContext(timeoutContext(t), binary, append([]string{"gateway", "start"}, flags...)...)
	command.Dir = t.TempDir()
	output, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() <= 0 {
		t.Errorf("got %v, want a usage error", err)
	}
	expectText(t, string(output), "gateway")
}

// `etcd gateway` with itself as an endpoint ran out of file descriptors.
func TestCVE_2020_15114_ProxyLoop(t *testing.T) {
	address := hostPort(freeURL(t, "http"))
	expectNoProxy(t, "--listen-addr="+address, "--endpoints="+address)
}

// `etcd gateway` accepted --trusted-ca-file, but did not verify the servers in --endpoints.
func TestCVE_2020_15136_ProxyTLS(t *testing.T) {
	server, _ := start(t, harness.Options{Kind: harness.Memory, TLS: harness.MutualTLS(t)})
	expectNoProxy(t, "--listen-addr="+hostPort(freeURL(t, "http")), "--endpoints="+server.ClientURL,
		"--trusted-ca-file="+harness.MutualTLS(t).CAFile)
}
