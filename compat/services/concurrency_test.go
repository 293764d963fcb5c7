package services

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"

	"keelson/compat/harness"
)

func TestLocksAndElectionsMatchEtcd(t *testing.T) {
	t.Parallel()
	scenarios := map[string]func(*testing.T, client){
		"order": lockOrder, "leases": lockLeases, "cancel": cancelledWaiters, "errors": requestErrors,
		"election": election, "etcdctl": withEtcdctl,
	}
	for _, kind := range harness.EtcdAndBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			server := harness.Start(t, harness.Options{Kind: kind})
			for name, scenario := range scenarios {
				t.Run(name, func(t *testing.T) { scenario(t, connect(t, server)) })
			}
		})
	}
}

func lockOrder(t *testing.T, c client) {
	last, middle, first := c.lease(), c.lease(), c.lease() // the order of the keys must not matter
	held := try(c.Lock(c.ctx, "order", first)).ok(t)
	equal(t, string(held.Key), fmt.Sprintf("order/%x", first))
	stored := try(c.etcd.Get(c.ctx, string(held.Key))).ok(t)
	equal(t, held.Header.String(), stored.Header.String())
	equal(t, stored.Kvs[0].Lease, first)
	second, third := c.lockLater(c.ctx, "order", middle), c.lockLater(c.ctx, "order", last)
	equal(t, string(try(c.Lock(c.ctx, "order", first)).ok(t).Key), string(held.Key))

	released := try(c.Unlock(c.ctx, held.Key)).ok(t).Header.Revision
	equal(t, (<-second).ok(t).Header.Revision, released)
	c.revoke(middle)
	equal(t, (<-third).ok(t).Header.Revision, released+1)
	equal(t, try(c.Unlock(c.ctx, held.Key)).ok(t).Header.Revision, released+1)
}

func lockLeases(t *testing.T, c client) {
	held := try(c.Lock(c.ctx, "leases", 0)).ok(t)
	granted := try(c.etcd.Get(c.ctx, string(held.Key))).ok(t).Kvs[0].Lease
	equal(t, try(c.etcd.TimeToLive(c.ctx, clientv3.LeaseID(granted))).ok(t).GrantedTTL, 60)

	lost := c.lease()
	waiter := c.lockLater(c.ctx, "leases", lost)
	c.revoke(lost)
	try(c.Unlock(c.ctx, held.Key)).ok(t)
	(<-waiter).fails(t, codes.Unknown, "mutex: session is expired")

	try(pb.NewLeaseClient(c.Conn).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: -255, TTL: 600})).ok(t)
	equal(t, string(try(c.Lock(c.ctx, "", -255)).ok(t).Key), "/-ff")
}

func cancelledWaiters(t *testing.T, c client) {
	held := try(c.Lock(c.ctx, "cancel", c.lease())).ok(t)
	ctx, cancel := context.WithCancel(c.ctx)
	c.lockLater(ctx, "cancel", c.lease())
	c.campaignLater(ctx, "cancel", c.lease(), "value")
	last := c.lockLater(c.ctx, "cancel", c.lease())
	c.awaitMetric("etcd_debugging_mvcc_watcher_total [3-9]") // etcd leaves the key of a call that is cancelled earlier
	cancel()
	c.awaitQueue("cancel", 2)
	released := try(c.Unlock(c.ctx, held.Key)).ok(t)
	equal(t, (<-last).ok(t).Header.Revision, released.Header.Revision)
}

func requestErrors(t *testing.T, c client) {
	const noLease, noKey = "etcdserver: requested lease not found", "etcdserver: key is not provided"
	try(c.Lock(c.ctx, "errors", 12345)).fails(t, codes.Unknown, noLease)
	try(c.Campaign(c.ctx, "errors", 12345, "")).fails(t, codes.Unknown, noLease)
	try(c.Campaign(c.ctx, "errors", c.lease(), strings.Repeat("x", 1600<<10))).fails(t, codes.Unknown, "etcdserver: request is too large")
	try(c.Unlock(c.ctx, nil)).fails(t, codes.Unknown, noKey)
	try(c.Leader(c.ctx, "errors")).fails(t, codes.Unknown, "election: no leader")
	try(c.Proclaim(c.ctx, nil, "")).fails(t, codes.Unknown, `"leader" field must be provided`)
	try(c.Resign(c.ctx, nil)).fails(t, codes.Unknown, `"leader" field must be provided`)
	try(c.Proclaim(c.ctx, &harness.LeaderKey{}, "")).fails(t, codes.Unknown, noKey)
	try(c.Resign(c.ctx, &harness.LeaderKey{})).fails(t, codes.Unknown, noKey)
	equal(t, c.queueLength("errors"), 0)
}

func election(t *testing.T, c client) {
	observer := try(c.Observe(c.ctx, "chief")).ok(t)
	expect := func(leader *harness.LeaderKey, value string) {
		t.Helper()
		seen := try(observer.Recv()).ok(t)
		equal(t, fmt.Sprintf("%s=%s", seen.Kv.Key, seen.Kv.Value), fmt.Sprintf("chief/%x=%s", leader.Lease, value))
		equal(t, seen.Kv.CreateRevision, leader.Rev)
		current := try(c.Leader(c.ctx, string(leader.Name))).ok(t)
		equal(t, seen.Kv.String(), current.Kv.String())
		equal(t, seen.Header.Revision, current.Header.Revision)
	}
	first := try(c.Campaign(c.ctx, "chief", c.lease(), "a1")).ok(t).Leader
	expect(first, "a1")
	waiter := c.campaignLater(c.ctx, "chief", c.lease(), "b")
	try(c.Proclaim(c.ctx, first, "a2")).ok(t)
	expect(first, "a2")
	equal(t, try(c.Campaign(c.ctx, "chief", first.Lease, "a3")).ok(t).Leader.Rev, first.Rev)
	expect(first, "a3")

	stale := &harness.LeaderKey{Key: first.Key, Rev: first.Rev + 1, Lease: first.Lease}
	try(c.Proclaim(c.ctx, stale, "x")).fails(t, codes.Unknown, "election: not leader")
	try(c.Resign(c.ctx, stale)).ok(t)
	equal(t, c.queueLength("chief"), 2)
	equal(t, len(waiter), 0)

	try(c.Resign(c.ctx, first)).ok(t)
	second := (<-waiter).ok(t)
	equal(t, second.Header.Revision, second.Leader.Rev)
	expect(second.Leader, "b")
	c.revoke(second.Leader.Lease)
	expect(try(c.Campaign(c.ctx, "chief", c.lease(), "c")).ok(t).Leader, "c")
}

// etcdctl locks and campaigns on the client side, with the KV and Watch services.
func withEtcdctl(t *testing.T, c client) {
	for _, arguments := range [][]string{{"lock", "--ttl=600", "shared"}, {"elect", "shared", "value"}} {
		held := try(c.Lock(c.ctx, "shared", c.lease())).ok(t)
		command := exec.CommandContext(c.ctx, try(harness.Tool("etcdctl")).ok(t),
			append(arguments, "--dial-timeout=1m", "--endpoints="+c.server.ClientURL)...)
		output := bufio.NewReader(try(command.StdoutPipe()).ok(t))
		harness.Must(t, command.Start())
		c.awaitQueue("shared", 2)
		waiter := c.campaignLater(c.ctx, "shared", c.lease(), "")
		try(c.Unlock(c.ctx, held.Key)).ok(t)
		equal(t, try(output.ReadString('\n')).ok(t), string(try(c.Leader(c.ctx, "shared")).ok(t).Kv.Key)+"\n")
		equal(t, len(waiter), 0)
		harness.Must(t, command.Process.Signal(os.Interrupt))
		harness.Must(t, command.Wait())
		try(c.Resign(c.ctx, (<-waiter).ok(t).Leader)).ok(t)
	}
}

// contend checks mutual exclusion among three clients per server.
func contend(t *testing.T, servers ...*harness.Server) {
	var holders atomic.Int32
	round := func(c client, lease int64) error {
		held, err := c.Lock(c.ctx, "contended", lease)
		if err != nil {
			return err
		}
		alone := holders.Add(1) == 1
		first, err := c.Leader(c.ctx, "contended")
		holders.Add(-1)
		if err != nil || !alone || first.Kv.Lease != lease {
			return errors.Join(fmt.Errorf("%s is not the only holder", held.Key), err)
		}
		_, err = c.Unlock(c.ctx, held.Key)
		return err
	}
	done := make(chan error, 3*len(servers))
	for i := range cap(done) {
		c := connect(t, servers[i/3])
		lease := c.lease()
		go func() {
			var err error
			for n := 0; n < 5 && err == nil; n++ {
				err = round(c, lease)
			}
			done <- err
		}()
	}
	for range cap(done) {
		harness.Must(t, <-done)
	}
}

func TestLockAcrossInstances(t *testing.T) {
	t.Parallel()
	first := harness.Start(t, harness.Options{Kind: harness.Postgres, Name: "a"})
	contend(t, first, harness.Start(t, harness.Options{Kind: harness.Postgres, Name: "b", Database: first.Database}))
}

func TestLockAcrossKeelsonAndEtcdMembers(t *testing.T) {
	t.Parallel()
	// An election on a busy machine would fail requests.
	contend(t, harness.StartCluster(t, harness.Options{Flags: []string{"--election-timeout=4000"}}, 3,
		harness.WithKinds(harness.Native, harness.Native, harness.Etcd))...)
}
