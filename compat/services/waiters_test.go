package services

// Cases in which Keelson promises more than etcd.

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

func TestCampaignFailsWhenItsLeaseEnds(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Memory)
	try(c.Campaign(c.ctx, "job", c.lease(), "")).ok(t)
	lease := c.lease()
	waiter := c.campaignLater(c.ctx, "job", lease, "")
	c.revoke(lease)
	(<-waiter).fails(t, codes.Unknown, "election: not leader")
}

// The cleanup of a cancelled call must not delete the key that its retry uses.
func TestRetryWithTheSameLease(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Native)
	holder, lease := c.lease(), c.lease()
	for range 30 {
		held := try(c.Lock(c.ctx, "job", holder)).ok(t)
		ctx, cancel := context.WithCancel(c.ctx)
		c.lockLater(ctx, "job", lease)
		unlocked := make(chan error)
		go func() {
			cancel()
			unlocked <- try(c.Unlock(c.ctx, held.Key)).err
		}()
		retried := try(c.Lock(c.ctx, "job", lease))
		harness.Must(t, <-unlocked)
		equal(t, try(c.etcd.Delete(c.ctx, string(retried.ok(t).Key))).ok(t).Deleted, 1)
	}
}

func TestWaitersSurviveCompactions(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Memory)
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	stopped := make(chan error, 1)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			var put *clientv3.PutResponse
			if put, err = c.etcd.Put(c.ctx, "other", ""); err == nil {
				_, err = c.etcd.Compact(c.ctx, put.Header.Revision)
			}
		}
		stopped <- err
	}()
	contend(t, c.server, c.server, c.server)
	cancel()
	harness.Must(t, <-stopped)
}

func TestThousandsOfWaiters(t *testing.T) {
	t.Parallel()
	const locks, each = 10, 300
	c := start(t, harness.Memory)
	threads := func() int { return len(try(os.ReadDir(fmt.Sprintf("/proc/%d/task", c.server.Pid()))).ok(t)) }
	before, holder := threads(), c.lease()
	for i := range locks {
		try(c.Lock(c.ctx, fmt.Sprint("job/", i), holder)).ok(t)
	}
	vanishing := harness.MustDial(t, c.server)
	done := make(chan error, locks*each/2)
	for range each / 2 {
		stays, leaves := c.lease(), c.lease()
		for i := range locks {
			name := fmt.Sprint("job/", i)
			go func() { _, _ = harness.Concurrency{Conn: vanishing}.Lock(c.ctx, name, leaves) }()
			go func() {
				held, err := c.Lock(c.ctx, name, stays)
				if err == nil {
					_, err = c.Unlock(c.ctx, held.Key)
				}
				done <- err
			}()
		}
	}
	c.awaitQueue("job", locks+locks*each)
	if now := threads(); now > before+10 {
		t.Errorf("the waiters raised the number of threads from %d to %d", before, now)
	}
	harness.Must(t, vanishing.Close())
	c.awaitQueue("job", locks+locks*each/2)
	equal(t, len(done), 0)
	c.revoke(holder)
	for range cap(done) {
		harness.Must(t, <-done)
	}
	equal(t, c.queueLength("job"), 0)
	c.awaitMetric("etcd_debugging_mvcc_watcher_total 0")
}

func TestSlowObserverSkipsToTheLatestValue(t *testing.T) {
	t.Parallel()
	const updates = 100
	c := start(t, harness.Memory)
	leader := try(c.Campaign(c.ctx, "job", c.lease(), "")).ok(t).Leader
	conn := try(c.server.Dial(grpc.WithStaticStreamWindowSize(1 << 16))).ok(t)
	defer conn.Close()
	observer := try(harness.Concurrency{Conn: conn}.Observe(c.ctx, "job")).ok(t)
	seen, latest := try(observer.Recv()).ok(t).Kv.ModRevision, int64(0)
	for range updates {
		latest = try(c.Proclaim(c.ctx, leader, strings.Repeat("x", 100<<10))).ok(t).Header.Revision
	}
	c.awaitMetric("etcd_debugging_mvcc_watcher_total 0")
	try(c.etcd.Compact(c.ctx, latest)).ok(t)
	for received := 0; seen < latest; received++ {
		next := try(observer.Recv()).ok(t).Kv.ModRevision
		if next <= seen || received > updates/2 {
			t.Fatalf("response %d has revision %d, after %d", received, next, seen)
		}
		seen = next
	}
	try(c.Proclaim(c.ctx, leader, "live")).ok(t)
	equal(t, string(try(observer.Recv()).ok(t).Kv.Value), "live")
}

func TestShutdownRemovesWaitersAndKeepsHolders(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Native)
	held := try(c.Lock(c.ctx, "job", c.lease())).ok(t)
	locker, campaigner := c.lockLater(c.ctx, "job", c.lease()), c.campaignLater(c.ctx, "job", c.lease(), "")
	observer := try(c.Observe(c.ctx, "job")).ok(t)
	try(observer.Recv()).ok(t)
	harness.Must(t, c.server.Restart())
	(<-locker).fails(t, codes.Unavailable, "etcdserver: server stopped")
	(<-campaigner).fails(t, codes.Unavailable, "etcdserver: server stopped")
	try(observer.Recv()).fails(t, codes.Unavailable, "etcdserver: server stopped")
	c = connect(t, c.server)
	equal(t, c.queueLength("job"), 1)
	equal(t, string(try(c.Leader(c.ctx, "job")).ok(t).Kv.Key), string(held.Key))
}

const password = "secret-password"

// enableAuth adds root, and the user "app" with access to job/. It returns their contexts.
func (c client) enableAuth() (root, app context.Context) {
	for _, name := range []string{"root", "app"} {
		try(c.etcd.UserAdd(c.ctx, name, password)).ok(c.t)
		try(c.etcd.RoleAdd(c.ctx, name)).ok(c.t)
		try(c.etcd.UserGrantRole(c.ctx, name, name)).ok(c.t)
	}
	try(c.etcd.RoleGrantPermission(c.ctx, "app", "job/", "job0", clientv3.PermissionType(clientv3.PermReadWrite))).ok(c.t)
	try(c.etcd.AuthEnable(c.ctx)).ok(c.t)
	login := func(name string) context.Context {
		response := try(pb.NewAuthClient(c.Conn).Authenticate(c.ctx, &pb.AuthenticateRequest{Name: name, Password: password})).ok(c.t)
		return metadata.AppendToOutgoingContext(c.ctx, "token", response.Token)
	}
	return login("root"), login("app")
}

func TestWaitOutlivesTheTokenButNotThePermission(t *testing.T) {
	t.Parallel()
	const denied = "etcdserver: permission denied"
	c := start(t, harness.Native, "--bcrypt-cost=4")
	root, app := c.enableAuth()
	try(c.Lock(c.ctx, "job", 0)).fails(t, codes.Unknown, "etcdserver: user name is empty")
	c.ctx = root
	try(c.Lock(app, "other", c.lease())).fails(t, codes.Unknown, denied)
	try(c.Campaign(root, "other", c.lease(), "hidden")).ok(t)
	equal(t, try(try(c.Observe(app, "other")).ok(t).Recv()).err, io.EOF)

	held := try(c.Lock(app, "job", c.lease())).ok(t)
	cancelled, cancel := context.WithCancel(app)
	c.lockLater(cancelled, "job", c.lease())
	second, third := c.lockLater(app, "job", c.lease()), c.lockLater(app, "job", c.lease())
	c.awaitMetric("etcd_debugging_mvcc_watcher_total 6")
	try(c.etcd.UserChangePassword(root, "app", "new")).ok(t)
	try(c.Unlock(app, held.Key)).fails(t, codes.Unknown, "etcdserver: invalid auth token")
	cancel()
	c.awaitQueue("job", 3)
	try(c.Unlock(root, held.Key)).ok(t)
	held = (<-second).ok(t)

	try(c.etcd.UserRevokeRole(root, "app", "app")).ok(t)
	try(c.Unlock(root, held.Key)).ok(t)
	(<-third).fails(t, codes.Unknown, denied)
	equal(t, try(pb.NewKVClient(c.Conn).Range(root, &pb.RangeRequest{Key: []byte("job/"), RangeEnd: []byte("job0")})).ok(t).Count, 0)
}
