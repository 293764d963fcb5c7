package kubernetes

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

func TestTunnelReachesOnlyTheStore(t *testing.T) {
	store, other := httptest.NewServer(http.NotFoundHandler()), httptest.NewServer(http.NotFoundHandler())
	defer store.Close()
	defer other.Close()
	socket := filepath.Join(t.TempDir(), tunnelSocket)
	tunnel, err := startTunnel(socket, []string{store.Listener.Addr().String()})
	harness.Must(t, err)
	defer tunnel.Close()

	expect := func(connection net.Conn, request string, status int) {
		_, err := fmt.Fprintf(connection, "%s HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", request)
		harness.Must(t, err)
		response, err := http.ReadResponse(bufio.NewReader(connection), nil)
		harness.Must(t, err)
		if response.StatusCode != status {
			t.Fatalf("%s: got %s, want %d", request, response.Status, status)
		}
	}
	for server, status := range map[*httptest.Server]int{store: http.StatusOK, other: http.StatusForbidden} {
		connection, err := net.Dial("unix", socket)
		harness.Must(t, err)
		expect(connection, "CONNECT "+server.Listener.Addr().String(), status)
		if server == store {
			expect(connection, "GET /", http.StatusNotFound)
		}
		harness.Must(t, connection.Close())
	}
}
