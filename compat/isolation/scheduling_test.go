package isolation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const queuedWrites = `keelson_scheduler_queued_requests{class="write"}`

// startWithSlowDisk gives a server whose syncs take `delay`, after it has seen fast ones.
func startWithSlowDisk(t *testing.T, delay time.Duration, flags ...string) *harness.Server {
	s := harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Flags: append(flags, "--election-timeout=10000")})
	harness.Must(t, errors.Join(s.UseFaultyDisk(), s.Start()))
	c := harness.Connect(t, s)
	for range 50 {
		harness.Must(t, put(t, c, "fast", 10))
		time.Sleep(5 * time.Millisecond)
	}
	harness.Must(t, s.BreakDisk(harness.DiskFault{Call: "sync", Path: ".wal", Delay: delay}))
	return s
}

// repeat calls `request` from many goroutines until the test ends.
func repeat(t *testing.T, workers int, request func(ctx context.Context, worker int)) {
	group := harness.NewWorkers(t)
	for worker := range workers {
		group.Repeat(0, func(ctx context.Context, _ int) { request(ctx, worker) })
	}
}

// The flood has more bytes in flight than the server takes. Without scheduling, any write may be the one too many.
func TestOnlyTheFloodIsRejected(t *testing.T) {
	s := startWithSlowDisk(t, 100*time.Millisecond, "--memory-limit-bytes=192Mi")
	flooder, value := harness.Connect(t, s), strings.Repeat("v", 15<<10)
	var served, rejected atomic.Int64
	repeat(t, 1500, func(ctx context.Context, _ int) {
		switch _, err := flooder.Put(ctx, "/registry/things/a", value); {
		case err == nil:
			served.Add(1)
		case errors.Is(err, rpctypes.ErrTooManyRequests):
			rejected.Add(1)
			time.Sleep(500 * time.Millisecond)
		}
	})
	harness.Await(t, "the excess is rejected", func() bool { return rejected.Load() > 0 })
	other, before := harness.Connect(t, s), served.Load()
	for range 10 {
		harness.Must(t, errors.Join(put(t, other, "/registry/things/b", len(value)), put(t, flooder, "/registry/pods/a", len(value))))
	}
	harness.Await(t, "the flood is served too", func() bool { return served.Load() > before })
}

func TestWritesThatExpireInTheQueueAreDropped(t *testing.T) {
	const writes = 400
	s := startWithSlowDisk(t, 3*time.Second, "--memory-limit-bytes=192Mi")
	c := harness.Connect(t, s)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	// Each takes 17 seats, so the lifetime of seats lets only a part of them through in that time.
	reads := make([]clientv3.Op, 127)
	for i := range reads {
		reads[i] = clientv3.OpGet("a")
	}
	var group sync.WaitGroup
	for i := range writes {
		group.Go(func() { _, _ = c.Txn(ctx).Then(clientv3.OpPut(fmt.Sprint("/a/", i), "")).Else(reads...).Commit() })
	}
	group.Wait()
	s.HealDisk()
	awaitMetric(t, s, queuedWrites, 0)
	harness.Must(t, put(t, c, "after them", 10))
	if applied := harness.MustValue(c.Get(t.Context(), "/a/", clientv3.WithPrefix()))(t).Count; applied == 0 || applied > writes*3/4 {
		t.Errorf("%d of %d writes were applied", applied, writes)
	}
}

// Slow syncs used to be blamed on the busiest caller, and on large transfers.
func TestASlowDiskQueuesNobody(t *testing.T) {
	s := startWithSlowDisk(t, 30*time.Millisecond)
	var writes atomic.Int64
	for _, workers := range []int{1, 32} {
		c := harness.Connect(t, s)
		repeat(t, workers, func(ctx context.Context, _ int) {
			if errorOf(c.Put(ctx, "key", "")) == nil {
				writes.Add(1)
			}
		})
	}
	harness.Await(t, "a thousand writes", func() bool { return writes.Load() > 1000 })
	awaitMetric(t, s, `keelson_scheduler_wait_duration_seconds_count{class="write"}`, 0)
}

// Lists used to hold their seats while they waited for the leader.
func TestSerializableListsNeedNoQuorum(t *testing.T) {
	t.Parallel()
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native}, 3)
	c := harness.Connect(t, members[0])
	for i := range 100 {
		harness.Retry(t, func(context.Context) error { return put(t, c, fmt.Sprint("/a/", i), 10) })
	}
	members[1].Kill()
	members[2].Kill()
	list := clientv3.OpGet("/a/", clientv3.WithPrefix())
	var failed atomic.Int64
	repeat(t, 20, func(ctx context.Context, i int) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := c.Do(ctx, []clientv3.Op{list, clientv3.OpTxn(nil, []clientv3.Op{list}, nil)}[i%2]); err == nil {
			t.Error("a linearizable list is served without a quorum")
		}
		failed.Add(1)
	})
	harness.Await(t, "linearizable lists fail", func() bool { return failed.Load() >= 20 })
	harness.Must(t, errorOf(c.Get(t.Context(), "/a/", clientv3.WithPrefix(), clientv3.WithSerializable())))
	awaitMetric(t, members[0], `keelson_scheduler_wait_duration_seconds_count{class="list"}`, 0)
}
