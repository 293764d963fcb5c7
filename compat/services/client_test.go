// Package services tests the Lock, Election and reflection services, tracing and the slow-request log.
// Expectations that also hold for etcd are checked against it.
package services

import (
	"context"
	"fmt"
	"regexp"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// client has every kind of connection to one server.
type client struct {
	harness.Concurrency
	t      *testing.T
	ctx    context.Context
	server *harness.Server
	etcd   *clientv3.Client
}

func connect(t *testing.T, server *harness.Server) client {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	etcd := harness.Connect(t, server)
	t.Cleanup(cancel)
	return client{harness.Concurrency{Conn: harness.MustDial(t, server)}, t, ctx, server, etcd}
}

func start(t *testing.T, kind harness.Kind, flags ...string) client {
	return connect(t, harness.Start(t, harness.Options{Kind: kind, Flags: flags}))
}

// result lets a call and its check share a line: try(call()).ok(t).
type result[T any] struct {
	value T
	err   error
}

func try[T any](value T, err error) result[T] { return result[T]{value, err} }

func (r result[T]) ok(t *testing.T) T {
	t.Helper()
	harness.Must(t, r.err)
	return r.value
}

func (r result[T]) fails(t *testing.T, code codes.Code, message string) {
	t.Helper()
	equal(t, fmt.Sprint(r.err), status.Error(code, message).Error())
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got:\n%v\nwant:\n%v", got, want)
	}
}

// awaitMetric waits for a line that matches the pattern.
func (c client) awaitMetric(pattern string) {
	c.t.Helper()
	line := regexp.MustCompile("(?m)^" + pattern + "$")
	harness.Await(c.t, pattern, func() bool { return line.MatchString(try(c.server.Metrics()).ok(c.t)) })
}

func (c client) lease() int64 {
	return try(pb.NewLeaseClient(c.Conn).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 600})).ok(c.t).ID
}

func (c client) revoke(lease int64) { try(c.etcd.Revoke(c.ctx, clientv3.LeaseID(lease))).ok(c.t) }

func (c client) queueLength(name string) int64 {
	return try(c.etcd.Get(c.ctx, name+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())).ok(c.t).Count
}

func (c client) awaitQueue(name string, length int64) {
	c.t.Helper()
	harness.Await(c.t, fmt.Sprintf("%d keys in %s", length, name), func() bool { return c.queueLength(name) == length })
}

// enqueue starts a call, and returns once that has added a key to the queue.
func enqueue[T any](c client, name string, call func() (T, error)) <-chan result[T] {
	c.t.Helper()
	before, done := c.queueLength(name), make(chan result[T], 1)
	go func() { done <- try(call()) }()
	c.awaitQueue(name, before+1)
	return done
}

func (c client) lockLater(ctx context.Context, name string, lease int64) <-chan result[*harness.LockResponse] {
	return enqueue(c, name, func() (*harness.LockResponse, error) { return c.Lock(ctx, name, lease) })
}

func (c client) campaignLater(ctx context.Context, name string, lease int64, value string) <-chan result[*harness.CampaignResponse] {
	return enqueue(c, name, func() (*harness.CampaignResponse, error) { return c.Campaign(ctx, name, lease, value) })
}
