package gateway

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

const status = "/v3/maintenance/status"

func (c *client) useTLS(http2 bool) {
	config, err := c.server.TLS.ClientConfig(true)
	harness.Must(c.t, err)
	c.http = &http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: http2}, Timeout: timeout}
}

func TestHTTP2AndClientCertificates(t *testing.T) {
	onBoth(t, harness.Options{TLS: harness.MutualTLS(t)}, func(t *testing.T, c *client) {
		c.useTLS(true)
		reader, writer := io.Pipe()
		defer writer.Close()
		response := c.open("POST", "/v3/watch", io.MultiReader(strings.NewReader(watchA), reader), "Grpc-Metadata-x-bin: /w")
		equal(t, "protocol", response.Proto, "HTTP/2.0")
		watch := json.NewDecoder(response.Body)
		next(t, watch)
		value := strings.Repeat("v", 1<<20)
		c.put("a", value)
		equal(t, "event", field(next(t, watch), "result.events.0.kv.value"), encode(value))
		_, err := io.WriteString(writer, `{"cancel_request":{}}`)
		harness.Must(t, err)
		equal(t, "canceled", field(next(t, watch), "result.canceled"), "true")
		equal(t, "timeout", c.post("/v3/watch", "", "Grpc-Timeout: 50m").StatusCode, 504)

		c.call("/v3/auth/user/add", `{"name":"root","password":"secret"}`)
		c.call("/v3/auth/user/grant", `{"user":"root","role":"root"}`)
		c.call("/v3/auth/enable", "")
		for _, path := range []string{"/v3/kv/range", "/v3beta/kv/range"} {
			response = c.post(path, `{"key":"YQ=="}`)
			body, err := io.ReadAll(response.Body)
			harness.Must(t, err)
			equal(t, path, fmt.Sprintf("%d %s", response.StatusCode, body),
				"400 CommonName of client sending a request against gateway will be ignored and not used as expected\n")
		}
	})
}

func TestHTTP10(t *testing.T) {
	onBoth(t, harness.Options{}, func(t *testing.T, c *client) {
		for path, id := range map[string]string{"timetolive": "ID", "keepalive": "result.ID"} {
			conn, err := net.Dial("tcp", c.server.Address())
			harness.Must(t, err)
			harness.Must(t, conn.SetDeadline(time.Now().Add(timeout)))
			_, err = fmt.Fprintf(conn, "POST /v3/lease/%s HTTP/1.0\r\nContent-Length: 8\r\n\r\n{\"ID\":5}", path)
			harness.Must(t, err)
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			harness.Must(t, err)
			equal(t, "transfer encodings", len(response.TransferEncoding), 0)
			stream := json.NewDecoder(response.Body)
			equal(t, path, field(next(t, stream), id), "5")
			equal(t, "end", stream.Decode(new(any)), io.EOF)
			harness.Must(t, conn.Close())
		}
	})
}

func TestSeparateListenerWithCORSAndHostWhitelist(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Etcd, harness.Native} {
		t.Run(string(kind), func(t *testing.T) {
			url := "http://" + harness.FreeAddress(t)
			c := start(t, harness.Options{Kind: kind, Flags: []string{"--listen-client-http-urls=" + url,
				"--cors=http://good.test:80", "--host-whitelist=127.0.0.1"}})
			if _, err := c.http.Post(c.url+status, "", nil); err == nil {
				t.Error("the gRPC listener served HTTP")
			}
			c.url = url
			c.call(status, "")
			equal(t, "other host", c.post(status, "", "Host: bad.test").StatusCode, 421)
			for origin, want := range map[string]string{"http://good.test:80": "http://good.test:80", "http://bad.test": ""} {
				equal(t, origin, c.post(status, "", "Origin: "+origin).Header.Get("Access-Control-Allow-Origin"), want)
			}
		})
	}
}

func TestDisabled(t *testing.T) {
	onBoth(t, harness.Options{Flags: []string{"--enable-grpc-gateway=false"}}, func(t *testing.T, c *client) {
		equal(t, "status", c.post(status, "").StatusCode, 404)
	})
}
