// Package console tests the web console: its HTTP routes directly, and its pages in Chromium.
package console

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const timeout = harness.Timeout

// dataRoutes are all routes that return data, with parameters that succeed after prepareRoutes.
var dataRoutes = []string{"status", "latency", "keys", "keys/deleted", "versions?key=a", "value?key=a", "watches", "leases", "lease?id=7",
	"backups", "encryption", "encryption/counts", "space", "doctor", "history"}

func TestMain(m *testing.M) { harness.Main(m) }

// visitor calls a console as a browser would.
type visitor struct {
	t      *testing.T
	url    string
	client *http.Client
	header http.Header
}

func newVisitor(t *testing.T, address string) visitor {
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	return visitor{t, address, &http.Client{Transport: transport, Timeout: timeout}, http.Header{}}
}

func freeURL(t *testing.T, scheme, host string) string {
	return fmt.Sprintf("%s://%s:%d", scheme, host, harness.MustValue(harness.FreePort())(t))
}

// start starts a server with a console on loopback.
func start(t *testing.T, options harness.Options) (*harness.Server, visitor) {
	address := freeURL(t, "http", "127.0.0.1")
	options.Flags = append([]string{"--listen-console-urls=" + address, "--bcrypt-cost=4"}, options.Flags...)
	return harness.Start(t, options), newVisitor(t, address)
}

// startWithConsole starts three members, of which the first has a console.
func startWithConsole(t *testing.T, flags ...string) ([]*harness.Server, visitor) {
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native, Flags: append(flags, "--bcrypt-cost=4")}, 3)
	address := freeURL(t, "http", "127.0.0.1")
	members[0].Flags = append(members[0].Flags, "--listen-console-urls="+address)
	harness.Must(t, members[0].Restart())
	return members, newVisitor(t, address)
}

func (v visitor) with(name, value string) visitor {
	v.header = v.header.Clone()
	v.header.Set(name, value)
	return v
}

type response struct {
	status int
	header http.Header
	body   string
}

func (v visitor) try(method, path, body string) (response, error) {
	request := harness.MustValue(http.NewRequest(method, v.url+path, strings.NewReader(body)))(v.t)
	request.Header = v.header
	request.Host = v.header.Get("Host")
	result, err := v.client.Do(request)
	if err != nil {
		return response{}, err
	}
	defer result.Body.Close()
	text, err := io.ReadAll(result.Body)
	return response{result.StatusCode, result.Header, string(text)}, err
}

// expect fails unless the response has this status.
func (v visitor) expect(status int, method, path, body string) response {
	v.t.Helper()
	result, err := v.try(method, path, body)
	if err != nil || result.status != status {
		v.t.Fatalf("%s %s with %v: got %d %.300s (%v), want %d", method, path, v.header, result.status, result.body, err, status)
	}
	return result
}

// get decodes the response of a route. `params` are names and values in turn.
func get[T any](v visitor, route string, params ...any) (out T) {
	v.t.Helper()
	query := url.Values{}
	for i := 0; i < len(params); i += 2 {
		query.Set(fmt.Sprint(params[i]), fmt.Sprint(params[i+1]))
	}
	harness.Must(v.t, json.Unmarshal([]byte(v.expect(200, "GET", "/api/"+route+"?"+query.Encode(), "").body), &out))
	return out
}

func put(t *testing.T, client *clientv3.Client, key, value string, options ...clientv3.OpOption) int64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	result, err := client.Put(ctx, key, value, options...)
	harness.Must(t, err)
	return result.Header.Revision
}

// putAll writes in transactions of `batch` keys.
func putAll(t *testing.T, client *clientv3.Client, count, batch int, entry func(i int) clientv3.Op) {
	t.Helper()
	for first := 0; first < count; first += batch {
		var ops []clientv3.Op
		for i := first; i < min(count, first+batch); i++ {
			ops = append(ops, entry(i))
		}
		harness.MustValue(client.Txn(t.Context()).Then(ops...).Commit())(t)
	}
}

// The responses, as far as the tests look at them.
type (
	version struct {
		Revision, Version, Bytes int64
		Deleted                  bool
	}
	value struct {
		version
		Hidden, Format, Text string
		Truncated            bool
		Changes              struct{ Rows []struct{ Kind, Text string } }
	}
	history struct {
		Versions []version
		Next     int64
	}
	changes struct {
		Source       string
		LastRevision int64 `json:"last_revision"`
		Changes      []struct{ Change, Object, Undo string }
	}
	listing struct {
		Keys    int64
		Next    string
		Entries []struct {
			Key     string
			Keys    int64
			Current *version
			Deleted int64 `json:"deleted_revision"`
		}
	}
	status struct {
		Problems    []string
		BackupError string `json:"backup_error"`
		Members     []struct {
			Role      string
			Connected bool
		}
	}
	leases struct {
		Count       int
		Next, Error string
		Leases      []struct {
			ID      string
			Granted int64 `json:"granted_seconds"`
		}
	}
)
