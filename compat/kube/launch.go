package kube

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"testing"

	"keelson/compat/harness"
)

// Token is the bearer token of the only user of an APIServer, who may do everything. It is new in each
// process, because other local users can reach the port, and the store may have the Secrets of a real cluster.
var Token = rand.Text()

// APIServer is a running kube-apiserver for the tests of other packages. No other component of a cluster runs.
type APIServer struct {
	server *apiServer
	client *client
}

// StartAPIServer returns once the server is ready, and kills it when the test ends. The flags name its store, as
// those of StoreFlags do.
func StartAPIServer(t testing.TB, flags ...string) *APIServer {
	t.Helper()
	a := harness.MustValue(LaunchAPIServer(context.Background(), t.TempDir(), flags...))(t)
	t.Cleanup(a.Kill)
	return a
}

// LaunchAPIServer is StartAPIServer outside a test. The server keeps its files in `folder`, and runs until Kill.
// Cancelling ctx ends only the start.
func LaunchAPIServer(ctx context.Context, folder string, flags ...string) (*APIServer, error) {
	of := newest
	of.flags = slices.Concat(of.flags, flags)
	server, err := newAPIServer(of, folder)
	if err != nil {
		return nil, err
	}
	a := &APIServer{server, newClient(server.url())}
	if err = server.start(); err == nil {
		defer context.AfterFunc(ctx, a.Kill)()
		err = server.awaitReady(a.client)
	}
	if err != nil {
		a.Kill()
		return nil, err
	}
	return a, nil
}

// Kill ends the server.
func (a *APIServer) Kill() { a.server.stop() }

// Pid is its process id.
func (a *APIServer) Pid() int { return a.server.daemon.Pid() }

// URL is where it serves, with a self-signed certificate.
func (a *APIServer) URL() string { return a.server.url() }

// Do sends one request, and returns the status code and the body of the response.
func (a *APIServer) Do(method, path, contentType string, body []byte) (int, []byte, error) {
	return a.client.do(method, path, contentType, body)
}

// Watch sends a GET request and returns the body of its response, which ends with the context.
func (a *APIServer) Watch(ctx context.Context, path string) (io.ReadCloser, error) {
	response, err := a.client.request(ctx, "GET", path, "", nil)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return nil, &apiError{response.StatusCode, string(body)}
	}
	return response.Body, nil
}

// Restart stops the server, starts it on the same store, and returns once it is ready.
func (a *APIServer) Restart() error { return a.server.restart(a.client) }

// Kubeconfig writes a configuration file for clients such as Helm, and returns its path.
func (a *APIServer) Kubeconfig() (string, error) {
	text := fmt.Sprintf(`apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: %q, insecure-skip-tls-verify: true}}]
users: [{name: test, user: {token: %s}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
`, a.URL(), Token)
	path := a.server.path("kubeconfig")
	return path, os.WriteFile(path, []byte(text), 0o600)
}
