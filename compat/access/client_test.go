package access

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"keelson/compat/harness"
)

const timeout = time.Minute

// Values of result.err.
const (
	success      = ""
	userEmpty    = "InvalidArgument: etcdserver: user name is empty"
	denied       = "PermissionDenied: etcdserver: permission denied"
	invalidToken = "Unauthenticated: etcdserver: invalid auth token"
	oldRevision  = "InvalidArgument: etcdserver: revision of auth store is old"
	userNotFound = "FailedPrecondition: etcdserver: user name not found"
	loginFailed  = "InvalidArgument: etcdserver: authentication failed, invalid user ID or password"
	noResponse   = "the stream ended without a response"
)

// result is the response to a request, or the first response of a stream.
type result struct {
	err        string // "Code: message"; also set for a rejected watch
	response   *dynamicpb.Message
	httpStatus int
}

// field returns the value at a path such as "header.revision".
func (r result) field(path string) protoreflect.Value {
	value := protoreflect.ValueOfMessage(r.response)
	for name := range strings.SplitSeq(path, ".") {
		message := value.Message()
		value = message.Get(message.Descriptor().Fields().ByName(protoreflect.Name(name)))
	}
	return value
}

var cancelReason = strings.NewReplacer("rpc error: code = ", "", " desc = ", ": ")

func newResult(response *dynamicpb.Message, err error) result {
	if errors.Is(err, io.EOF) {
		return result{err: noResponse}
	}
	if err != nil {
		return result{err: fmt.Sprintf("%s: %s", status.Code(err), status.Convert(err).Message())}
	}
	r := result{response: response}
	if response.Descriptor().Name() == "WatchResponse" {
		r.err = cancelReason.Replace(r.field("cancel_reason").String())
	}
	return r
}

// client sends commands with fixed credentials. Unlike etcd's client, it neither retries nor renews its token.
type client struct {
	t     *testing.T
	url   string
	conn  *grpc.ClientConn
	http  *http.Client
	token string
}

// dial connects with the client certificate of `files`, or in plaintext if that is nil.
func dial(t *testing.T, url string, files *harness.TLS) client {
	t.Helper()
	security := insecure.NewCredentials()
	var config *tls.Config
	if files != nil {
		var err error
		config, err = files.ClientConfig(true)
		harness.Must(t, err)
		security = credentials.NewTLS(config)
	}
	conn, err := grpc.NewClient("passthrough:///"+hostPort(url), grpc.WithTransportCredentials(security))
	harness.Must(t, err)
	web := &http.Client{Timeout: timeout, Transport: &http.Transport{TLSClientConfig: config}}
	t.Cleanup(func() {
		_ = conn.Close()
		web.CloseIdleConnections()
	})
	return client{t: t, url: url, conn: conn, http: web}
}

func hostPort(url string) string {
	_, address, _ := strings.Cut(url, "://")
	return address
}

func (c client) withToken(token string) client {
	c.token = token
	return c
}

func passwordOf(user string) string { return "canary-password-" + user }

func loginCommand(user, password string) string {
	return fmt.Sprintf("Auth.Authenticate name:%q password:%q", user, password)
}

func (c client) login(user string) client {
	c.t.Helper()
	return c.withToken(c.run(loginCommand(user, passwordOf(user))).field("token").String())
}

// stream is an RPC of any kind that is in progress.
type stream struct {
	grpc   grpc.ClientStream
	output protoreflect.MessageDescriptor
	err    error // of opening it
}

// open starts an RPC and sends its first request.
func (c client) open(ctx context.Context, command string) stream {
	method := methods[methodName(command)]
	if c.token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", c.token)
	}
	kind := &grpc.StreamDesc{ClientStreams: method.IsStreamingClient(), ServerStreams: method.IsStreamingServer()}
	s := stream{output: method.Output()}
	s.grpc, s.err = c.conn.NewStream(ctx, kind, fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name()))
	return s.send(command)
}

func (s stream) send(command string) stream {
	if _, request := parse(command); s.err == nil {
		_ = s.grpc.SendMsg(request) // receive reports the cause
	}
	return s
}

func (s stream) receive() result {
	if s.err != nil {
		return newResult(nil, s.err)
	}
	response := dynamicpb.NewMessage(s.output)
	return newResult(response, s.grpc.RecvMsg(response))
}

// call sends a command over gRPC.
func (c client) call(command string) result {
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	return c.open(ctx, command).receive()
}

// expect ends the test unless every command fails with `want`. It returns the last result.
func (c client) expect(want string, commands ...string) (last result) {
	c.t.Helper()
	for _, command := range commands {
		if last = c.call(command); last.err != want {
			c.t.Fatalf("%.300s: got the error %q, want %q", command, last.err, want)
		}
	}
	return last
}

func (c client) run(commands ...string) result {
	c.t.Helper()
	return c.expect(success, commands...)
}

// await repeats a command until it fails with `want`.
func (c client) await(want, command string) {
	c.t.Helper()
	harness.Await(c.t, fmt.Sprintf("%s returns %q", command, want), func() bool { return c.call(command).err == want })
}

// awaitExpiry waits ever longer between attempts, because each use of a simple token extends its life.
func (c client) awaitExpiry() client {
	c.t.Helper()
	for pause := 2100 * time.Millisecond; c.call(getKey).err != invalidToken; pause *= 2 {
		if pause > timeout {
			c.t.Fatal("the token does not expire")
		}
		time.Sleep(pause)
	}
	return c
}

func (c client) httpRequest(verb, path string, body []byte) *http.Request {
	request, err := http.NewRequestWithContext(c.t.Context(), verb, c.url+path, bytes.NewReader(body))
	harness.Must(c.t, err)
	if c.token != "" {
		request.Header.Set("Authorization", c.token)
	}
	return request
}

// fetch returns the status and body of an HTTP response, or 0 and the error.
func (c client) fetch(request *http.Request) (int, string) {
	response, err := c.http.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(body)
}

func (c client) expectStatus(want int, request *http.Request) string {
	c.t.Helper()
	code, body := c.fetch(request)
	if code != want {
		c.t.Errorf("%s %s: got %d %.200s, want %d", request.Method, request.URL, code, body, want)
	}
	return body
}

// post sends a command to a route of the JSON gateway.
func (c client) post(route, command string) result {
	c.t.Helper()
	method, message := parse(command)
	body, err := protojson.Marshal(message)
	harness.Must(c.t, err)
	request := c.httpRequest("POST", "/v3/"+route, body)
	request.Header.Set("Accept", "*/*") // see TestGatewayIgnoresServerCertificate
	request.Close = method.IsStreamingServer()
	response, err := c.http.Do(request)
	harness.Must(c.t, err)
	defer response.Body.Close()
	line, _ := bufio.NewReader(response.Body).ReadBytes('\n') // a truncated body does not decode
	decoded := dynamicpb.NewMessage(method.Output())
	r := newResult(decoded, decodeGatewayBody(line, decoded))
	r.httpStatus = response.StatusCode
	return r
}

func decodeGatewayBody(line []byte, response *dynamicpb.Message) error {
	type rpcStatus struct {
		Code    codes.Code
		Message string
	}
	var body struct {
		rpcStatus
		Error  rpcStatus       // of a stream
		Result json.RawMessage // of a stream
	}
	if len(line) == 0 {
		return io.EOF
	}
	if json.Unmarshal(line, &body) != nil {
		return errors.New(string(bytes.TrimSpace(line)))
	}
	if failure := cmp.Or(body.rpcStatus, body.Error); failure.Code != codes.OK {
		return status.Error(failure.Code, failure.Message)
	}
	if body.Result != nil {
		line = body.Result
	}
	return protojson.Unmarshal(line, response)
}
