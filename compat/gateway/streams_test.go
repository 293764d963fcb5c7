package gateway

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"keelson/compat/harness"
)

const watchA = `{"create_request":{"key":"YQ=="}}`

func checkSnapshot(t *testing.T, c *client) {
	var file []byte
	for stream := c.stream("/v3/maintenance/snapshot", ""); stream.More(); {
		var message struct{ Result struct{ Blob []byte } }
		harness.Must(t, stream.Decode(&message))
		file = append(file, message.Result.Blob...)
	}
	end := len(file) - sha256.Size
	if end <= 0 || sha256.Sum256(file[:end]) != [sha256.Size]byte(file[end:]) {
		t.Errorf("the snapshot of %d bytes does not end with its checksum", len(file))
	}
}

// watchSocket opens a WebSocket, requests a watch, and returns the first response.
func (c *client) watchSocket(cookie string, protocols ...string) (*websocket.Conn, any) {
	config, err := websocket.NewConfig("ws"+strings.TrimPrefix(c.url, "http")+"/v3/watch", c.url)
	harness.Must(c.t, err)
	config.Protocol = protocols
	config.Header.Set("Cookie", cookie)
	if c.server.TLS != nil {
		config.TlsConfig, err = c.server.TLS.ClientConfig(true)
		harness.Must(c.t, err)
	}
	socket, err := websocket.DialConfig(config)
	harness.Must(c.t, err)
	c.t.Cleanup(func() { _ = socket.Close() })
	harness.Must(c.t, socket.SetDeadline(time.Now().Add(timeout)))
	harness.Must(c.t, websocket.Message.Send(socket, watchA))
	return socket, receive(c.t, socket)
}

func receive(t *testing.T, socket *websocket.Conn) (message any) {
	t.Helper()
	harness.Must(t, websocket.JSON.Receive(socket, &message))
	return message
}

func TestWebSocket(t *testing.T) {
	onBoth(t, harness.Options{}, func(t *testing.T, c *client) {
		socket, created := c.watchSocket("")
		equal(t, "created", field(created, "result.created"), "true")
		value := strings.Repeat("v", 100_000)
		c.put("a", value)
		equal(t, "event", field(receive(t, socket), "result.events.0.kv.value"), encode(value))
		harness.Must(t, websocket.Message.Send(socket, []byte(`{"cancel_request":{}}`)))
		equal(t, "canceled", field(receive(t, socket), "result.canceled"), "true")

		token := c.enableAuth()
		_, created = c.watchSocket("")
		equal(t, "without a token", field(created, "result.canceled"), "true")
		byProtocol, _ := c.watchSocket("", "Bearer", token)
		byCookie, _ := c.watchSocket("other=1; token="+token, "Bearer", "wrong")
		c.call("/v3/kv/put", `{"key":"YQ=="}`, "Authorization: "+token)
		equal(t, "by subprotocol", field(receive(t, byProtocol), "result.events.0.kv.version"), "2")
		equal(t, "by cookie", field(receive(t, byCookie), "result.events.0.kv.version"), "2")

		upgrade := []string{"Connection: keep-alive, Upgrade", "Upgrade: WebSocket"}
		equal(t, "upgrade without a key", c.open("GET", "/v3/watch", nil, upgrade...).StatusCode, 400)
		equal(t, "upgrade by POST", c.post("/v3/watch", "", upgrade...).StatusCode, 405)
	})
}

func TestLargeMessages(t *testing.T) {
	onBoth(t, harness.Options{}, func(t *testing.T, c *client) {
		watch := c.stream("/v3/watch", `{"create_request":{"key":"AA==","range_end":"AA=="}}`)
		next(t, watch)
		// Nearly the largest value, in its longest usual form: PHP and Lua escape every slash.
		value := encode(strings.Repeat("\xff", 1536<<10-100))
		for _, key := range []string{"YQ==", "Yg=="} {
			c.call("/v3/kv/put", `{"key":"`+key+`","value":"`+strings.ReplaceAll(value, "/", `\/`)+`"}`)
			equal(t, "event", field(next(t, watch), "result.events.0.kv.value"), value)
		}
		equal(t, "range", field(c.call("/v3/kv/range", `{"key":"AA==","range_end":"AA=="}`), "kvs.1.value"), value)
		checkSnapshot(t, c)
		for size, want := range map[int]string{1536 << 10: "etcdserver: request is too large",
			2 << 20: "grpc: received message larger than max (2097160 vs. 2097152)"} {
			response := c.stream("/v3/kv/put", `{"key":"YQ==","value":"`+encode(strings.Repeat("v", size))+`"}`)
			equal(t, "error", field(next(t, response), "message"), want)
		}
	})
}

func TestManyRequestsInOneBody(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Options{Kind: harness.SQLite}) // etcd drops the rest of an HTTP/1.1 body once it responds
	c.call("/v3/lease/grant", `{"ID":1,"TTL":600}`)
	const count = 3000 // above the number at which the services pause a stream
	renewals := c.stream("/v3/lease/keepalive", strings.Repeat(`{"ID":1}`, count))
	watches := c.stream("/v3/watch", strings.Repeat(watchA, count))
	for range count {
		equal(t, "TTL", field(next(t, renewals), "result.TTL"), "600")
		equal(t, "created", field(next(t, watches), "result.created"), "true")
	}
	equal(t, "end of the renewals", renewals.Decode(new(any)), io.EOF)
}

func TestCallsEndWhenTheClientLeaves(t *testing.T) {
	onBoth(t, harness.Options{}, func(t *testing.T, c *client) {
		watch := c.post("/v3/watch", watchA)
		c.awaitMetric("etcd_debugging_mvcc_watcher_total 1")
		harness.Must(t, watch.Body.Close())
		c.awaitMetric("etcd_debugging_mvcc_watcher_total 0")

		c.call("/v3/lease/grant", `{"ID":1,"TTL":600}`)
		c.call("/v3/lease/grant", `{"ID":2,"TTL":600}`)
		c.call("/v3/lock/lock", `{"name":"bA==","lease":1}`)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, "POST", c.url+"/v3/lock/lock", strings.NewReader(`{"name":"bA==","lease":2}`))
		harness.Must(t, err)
		go func() { _, _ = c.http.Do(request) }()
		waits := func() bool { return field(c.call("/v3/kv/range", `{"key":"`+encode("l/2")+`"}`), "count") == "1" }
		harness.Await(t, "the second client waits", waits)
		// etcd leaves the key behind unless the waiter has begun to watch.
		if c.server.Kind == harness.Etcd {
			c.awaitMetric("etcd_debugging_mvcc_watcher_total 1")
		}
		cancel()
		harness.Await(t, "its key is deleted", func() bool { return !waits() })
	})
}

func TestMetricsCountGatewayCalls(t *testing.T) {
	onBoth(t, harness.Options{Flags: []string{"--metrics=extensive"}}, func(t *testing.T, c *client) {
		equal(t, "malformed JSON", c.post("/v3/kv/put", "{x}").StatusCode, 400) // never becomes a call
		equal(t, "no key", c.post("/v3/kv/put", "{}").StatusCode, 400)
		c.put("a", "1")
		for _, metric := range []string{"started_total{%s} 2", "msg_received_total{%s} 2", "handling_seconds_count{%s} 2",
			`handled_total{grpc_code="OK",%s} 1`, `handled_total{grpc_code="InvalidArgument",%s} 1`} {
			c.awaitMetric("grpc_server_" + fmt.Sprintf(metric, `grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"`))
		}
	})
}

// Only Keelson tells its clients: etcd breaks the connections.
func TestShutdownEndsStreams(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Options{Kind: harness.Native, TLS: harness.MutualTLS(t)})
	socket, _ := c.watchSocket("")
	streams := []*json.Decoder{json.NewDecoder(socket)}
	for _, http2 := range []bool{false, true} {
		c.useTLS(http2)
		stream := c.stream("/v3/watch", watchA)
		next(t, stream)
		streams = append(streams, stream)
	}
	harness.Must(t, c.server.Stop())
	for _, stream := range streams {
		equal(t, "last message", field(next(t, stream), "error.message"), "etcdserver: server stopped")
		equal(t, "end", stream.Decode(new(any)), io.EOF)
	}
}
