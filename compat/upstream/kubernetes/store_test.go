package kubernetes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/upstream/suite"
)

type testReporter struct{ *testing.T }

func (testReporter) Plan(suite.Plan)     {}
func (testReporter) Result(suite.Result) {}

func TestInterruptedRunDeletesOnlyItsOwnKeys(t *testing.T) {
	certs := harness.MutualTLS(t)
	server := harness.Start(t, harness.Options{Kind: harness.Memory, TLS: certs})
	client := harness.Connect(t, server)
	external := Store{Endpoints: []string{server.Address()}, CAFile: certs.CAFile, CertFile: certs.ClientCert, KeyFile: certs.ClientKey}
	harness.Must(t, external.Normalize())

	var others []string // sorted
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	err := withExternalStore(ctx, external, testReporter{t}, func(ctx context.Context, store Store) error {
		if !slices.Contains(store.apiServerFlags(), "--etcd-compaction-interval=0") {
			t.Errorf("compaction is on by default: %q", store.apiServerFlags())
		}
		others = []string{DefaultPrefix + "/0-another-run/a", store.Prefix + "0", "/registry/a"}
		keys := slices.Clone(others)
		for i := range deletePageSize + 1 {
			keys = append(keys, fmt.Sprintf("%s/%d", store.Prefix, i))
		}
		for _, key := range keys {
			_, err := client.Put(ctx, key, "value")
			harness.Must(t, err)
		}
		interrupt()
		return ctx.Err()
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the run's error", err)
	}
	response, err := client.Get(t.Context(), "", clientv3.WithPrefix())
	harness.Must(t, err)
	var remaining []string
	for _, kv := range response.Kvs {
		remaining = append(remaining, string(kv.Key))
	}
	if !slices.Equal(remaining, others) {
		t.Errorf("the store has %q, want %q", remaining, others)
	}
}

// frozenList is a faulty store that always lists the same keys.
type frozenList struct {
	clientv3.KV
	page *clientv3.GetResponse
}

func (f frozenList) Get(context.Context, string, ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	return f.page, nil
}

func TestCleanupStopsOnAFaultyStore(t *testing.T) {
	client := harness.Connect(t, harness.Start(t, harness.Options{Kind: harness.Memory}))
	_, err := client.Put(t.Context(), "/a/key", "value")
	harness.Must(t, err)
	page, err := client.Get(t.Context(), "/a/key")
	harness.Must(t, err)
	for prefix, want := range map[string]string{"/a/": "keeps listing", "/b/": "outside the prefix"} {
		if err := deletePrefix(frozenList{client, page}, prefix); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", prefix, err, want)
		}
	}
}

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
