// Package gateway tests the JSON gateway. Unless a test says otherwise, etcd has to pass it too.
package gateway

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"keelson/compat/harness"
)

const timeout = harness.Timeout

func TestMain(m *testing.M) { harness.Main(m) }

type client struct {
	t      *testing.T
	server *harness.Server
	url    string
	http   *http.Client
}

func start(t *testing.T, options harness.Options) *client {
	t.Helper()
	options.Flags = append([]string{"--bcrypt-cost=4"}, options.Flags...)
	server := harness.Start(t, options)
	harness.Must(t, server.AwaitSettled())
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	return &client{t, server, server.ClientURL, &http.Client{Transport: transport, Timeout: timeout}}
}

// onBoth runs a test on etcd and on Keelson.
func onBoth(t *testing.T, options harness.Options, test func(*testing.T, *client)) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Etcd, harness.Native} {
		options.Kind = kind
		t.Run(string(kind), func(t *testing.T) { test(t, start(t, options)) })
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %.2000s\nwant %.2000s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// open returns as soon as the response headers arrive. Each of headers is "Name: value".
func (c *client) open(method, path string, body io.Reader, headers ...string) *http.Response {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, body)
	harness.Must(c.t, err)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	request.Host = request.Header.Get("Host")
	response, err := c.http.Do(request)
	harness.Must(c.t, err)
	return response
}

func (c *client) post(path, body string, headers ...string) *http.Response {
	c.t.Helper()
	return c.open("POST", path, strings.NewReader(body), headers...)
}

func (c *client) stream(path, body string, headers ...string) *json.Decoder {
	c.t.Helper()
	return json.NewDecoder(c.post(path, body, headers...).Body)
}

// call returns the response to a request that must succeed.
func (c *client) call(path, body string, headers ...string) any {
	c.t.Helper()
	response := c.post(path, body, headers...)
	defer response.Body.Close()
	message := next(c.t, json.NewDecoder(response.Body))
	if response.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s: %v", path, response.Status, message)
	}
	return message
}

func (c *client) put(key, value string) {
	c.t.Helper()
	c.call("/v3/kv/put", fmt.Sprintf(`{"key":%q,"value":%q}`, encode(key), encode(value)))
}

// enableAuth returns a token of root.
func (c *client) enableAuth() string {
	c.t.Helper()
	c.call("/v3/auth/user/add", `{"name":"root","password":"secret"}`)
	c.call("/v3/auth/user/grant", `{"user":"root","role":"root"}`)
	c.call("/v3/auth/enable", "")
	return field(c.call("/v3/auth/authenticate", `{"name":"root","password":"secret"}`), "token")
}

func (c *client) awaitMetric(line string) {
	c.t.Helper()
	harness.Await(c.t, line, func() bool {
		metrics, err := c.server.Metrics()
		harness.Must(c.t, err)
		return strings.Contains(metrics, "\n"+line+"\n")
	})
}

func next(t *testing.T, stream *json.Decoder) (message any) {
	t.Helper()
	harness.Must(t, stream.Decode(&message))
	return message
}

// field returns the value at a path such as "kvs.0.key", or "" if there is none.
func field(value any, path string) string {
	for name := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		list, _ := value.([]any)
		value = object[name]
		if index, err := strconv.Atoi(name); err == nil && index < len(list) {
			value = list[index]
		}
	}
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}
