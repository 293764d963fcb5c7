package kubernetes

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"
)

const tunnelSocket = "store.sock"

// egressConfig makes kube-apiserver reach the store through the tunnel. TLS stays end to end.
const egressConfig = `apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
- name: etcd
  connection: {proxyProtocol: HTTPConnect, transport: {uds: {udsName: %q}}}
`

// startTunnel serves HTTP CONNECT to the given addresses, and no others, on a Unix socket. A socket in the file
// system can be reached from any network namespace.
func startTunnel(socket string, addresses []string) (io.Closer, error) {
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return nil, fmt.Errorf("cannot open the tunnel to the store: %w", err)
	}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if request.Method != http.MethodConnect || !slices.Contains(addresses, request.Host) {
			http.Error(w, "not an endpoint of the store", http.StatusForbidden)
			return
		}
		forward(w, request.Host)
	}))
	return listener, nil
}

// forward copies bytes in both directions until either side closes its connection.
func forward(w http.ResponseWriter, address string) {
	store, err := net.DialTimeout("tcp", address, 30*time.Second)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer store.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer client.Close()
	if _, err := io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		return
	}
	// kube-apiserver rejects data that arrives with the response, and a plaintext HTTP/2 server sends first.
	if _, err := buffered.Peek(1); err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(store, buffered)
		_ = store.Close()
	}()
	_, _ = io.Copy(client, store)
}
