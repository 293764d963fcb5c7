package cluster

import (
	"context"
	"sync"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// abandonedWrite is a write, and a way to see whether it was applied.
type abandonedWrite struct {
	write   func(ctx context.Context) error
	applied func() bool
}

// writesOfEachService prepares a write for each path on which a client's request reaches the log.
func writesOfEachService(t *testing.T, m *member) map[string]abandonedWrite {
	ctx := t.Context()
	harness.MustValue(m.client.Put(ctx, "key", "value"))(t)
	harness.MustValue(m.client.RoleAdd(ctx, "reader"))(t)
	elections := harness.Concurrency{Conn: harness.MustDial(t, m.Server)}
	won := harness.MustValue(elections.Campaign(ctx, "job", 0, "first"))(t).Leader
	maintenance := pb.NewMaintenanceClient(elections.Conn)
	return map[string]abandonedWrite{
		"delete": {
			func(ctx context.Context) error { _, err := m.client.Delete(ctx, "key"); return err },
			func() bool { return harness.MustValue(m.client.Get(ctx, "key"))(t).Count == 0 },
		},
		"role add": {
			func(ctx context.Context) error { _, err := m.client.RoleAdd(ctx, "role"); return err },
			func() bool { return len(harness.MustValue(m.client.RoleList(ctx))(t).Roles) > 1 },
		},
		// This one waits for a read barrier before it is proposed at all.
		"grant": {
			func(ctx context.Context) error {
				_, err := m.client.RoleGrantPermission(ctx, "reader", "key", "", clientv3.PermissionType(clientv3.PermRead))
				return err
			},
			func() bool { return len(harness.MustValue(m.client.RoleGet(ctx, "reader"))(t).Perm) > 0 },
		},
		"proclaim": {
			func(ctx context.Context) error { _, err := elections.Proclaim(ctx, won, "second"); return err },
			func() bool { return string(harness.MustValue(elections.Leader(ctx, "job"))(t).Kv.Value) == "second" },
		},
		"alarm": {
			func(ctx context.Context) error {
				_, err := maintenance.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE})
				return err
			},
			func() bool { return len(harness.MustValue(m.client.AlarmList(ctx))(t).Alarms) > 0 },
		},
		"downgrade": {
			func(ctx context.Context) error {
				_, err := m.client.Downgrade(ctx, clientv3.DowngradeEnable, "3.6")
				return err
			},
			func() bool { return harness.MustValue(m.status())(t).DowngradeInfo.GetEnabled() },
		},
	}
}

// loseLeader runs `meanwhile` while the leader hangs, and returns once the follower serves under another.
func (f *fleet) loseLeader(leader, follower *member, meanwhile func()) {
	f.t.Helper()
	term := f.term(follower)
	leader.Signal(syscall.SIGSTOP)
	meanwhile()
	leader.Kill()
	harness.Await(f.t, "an election", func() bool { return f.term(follower) > term })
	f.serve(follower)
}

// The follower proposed such writes again, and so undid what their clients wrote next.
func TestAnAbandonedWriteIsNotProposedAgain(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	leader := f.leader()
	follower := f.others(leader)[0]
	f.awaitVersion("3.7.0") // or a downgrade is refused before it is proposed
	writes := writesOfEachService(t, follower)
	// Only these count, since a paused test may find the next leader before it asks.
	var failed sync.Map
	f.loseLeader(leader, follower, func() {
		// The signal takes effect a moment after it is sent.
		harness.Await(t, "the leader hangs", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			_, err := leader.client.Get(ctx, "key", clientv3.WithSerializable())
			return err != nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		var group sync.WaitGroup
		for name, each := range writes {
			group.Go(func() {
				if err := each.write(ctx); err != nil {
					failed.Store(name, err)
				}
			})
		}
		group.Wait()
	})
	for name, each := range writes {
		if err, hasFailed := failed.Load(name); hasFailed && each.applied() {
			t.Errorf("%s failed with %v, and was applied later", name, err)
		}
	}
}

// The removal of the waiter's key is the one write that is still wanted after its client has gone.
func TestACancelledWaiterLeavesTheQueueUnderTheNextLeader(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	leader := f.leader()
	follower := f.others(leader)[0]
	locks := harness.Concurrency{Conn: harness.MustDial(t, follower.Server)}
	newLease := func() int64 { return int64(harness.MustValue(follower.client.Grant(t.Context(), 3600))(t).ID) }
	queueHas := func(length int64) func() bool {
		return func() bool {
			return harness.MustValue(follower.client.Get(t.Context(), "job/", clientv3.WithPrefix()))(t).Count == length
		}
	}
	harness.MustValue(locks.Lock(t.Context(), "job", newLease()))(t)
	waiting, cancel := context.WithCancel(t.Context())
	defer cancel()
	lease := newLease()
	go func() { _, _ = locks.Lock(waiting, "job", lease) }()
	harness.Await(t, "the waiter has joined", queueHas(2))
	f.loseLeader(leader, follower, func() {
		cancel()
		time.Sleep(100 * time.Millisecond) // for the follower to forward the removal
	})
	harness.Await(t, "the waiter has left", queueHas(1))
}
