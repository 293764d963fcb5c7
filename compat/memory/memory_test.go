// Package memory checks the anonymous memory of real servers against the size of their data.
package memory

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	mib     = 1 << 20
	podSize = 3300 // several records share a slab of the allocator
	batch   = 100
)

// field returns the number after `name` at the start of a line.
func field(t *testing.T, text, name string) (value float64) {
	t.Helper()
	_, rest, _ := strings.Cut(text, "\n"+name)
	_, err := fmt.Sscan(rest, &value)
	harness.Must(t, err)
	return value
}

func statusMiB(t *testing.T, s *harness.Server, name string) float64 {
	t.Helper()
	return harness.MustValue(harness.StatusMiB(s.Pid(), name))(t)
}

// dataMiB is the index and the value cache.
func dataMiB(t *testing.T, s *harness.Server) float64 {
	t.Helper()
	text, err := s.Metrics()
	harness.Must(t, err)
	return (field(t, text, "keelson_memory_data_bytes ") + field(t, text, "keelson_value_cache_bytes ")) / mib
}

func key(i int) string { return fmt.Sprintf("/pods/%07d", i) }

var value = strings.Repeat("v", podSize)

func put(i int) clientv3.Op { return clientv3.OpPut(key(i), value) }

// apply runs op(0) to op(count-1) in transactions.
func apply(t *testing.T, c *clientv3.Client, count int, op func(int) clientv3.Op) error {
	for first := 0; first < count; first += batch {
		var ops []clientv3.Op
		for i := first; i < min(first+batch, count); i++ {
			ops = append(ops, op(i))
		}
		if _, err := c.Txn(t.Context()).Then(ops...).Commit(); err != nil {
			return err
		}
	}
	return nil
}

func compact(t *testing.T, c *clientv3.Client) {
	t.Helper()
	now, err := c.Get(t.Context(), "none")
	harness.Must(t, err)
	_, err = c.Compact(t.Context(), now.Header.Revision, clientv3.WithCompactPhysical())
	harness.Must(t, err)
}

// Freed memory was never returned, and a few surviving records kept every page resident.
func TestMemoryFollowsTheData(t *testing.T) {
	// The short form has too little data for the documented 100 MiB to mean anything.
	keys, rounds, slack := 24_000, 1, 40.0
	if harness.Proving() {
		keys, rounds, slack = 160_000, 3, 100.0
	}
	s := harness.Start(t, harness.Options{Kind: harness.Native})
	harness.Must(t, apply(t, harness.Connect(t, s), keys, put))
	s.Kill()
	harness.Must(t, s.Start())
	c := harness.Connect(t, s)
	shrinks := func(after string) {
		compact(t, c)
		begun := time.Now()
		harness.Eventually(t, func() error {
			used, data := statusMiB(t, s, "RssAnon"), dataMiB(t, s)
			report := fmt.Sprintf("%v after %s: %.0f MiB for %.0f MiB of data", time.Since(begun), after, used, data)
			if used > 1.3*data+slack {
				return errors.New(report)
			}
			t.Log(report)
			return nil
		})
	}
	for range rounds {
		harness.Must(t, apply(t, c, keys, put))
		shrinks("updating all keys")
	}
	harness.Must(t, apply(t, c, keys/8, func(i int) clientv3.Op {
		return clientv3.OpDelete(key(8*i+1), clientv3.WithRange(key(8*i+8)))
	}))
	shrinks("deleting seven of every eight keys")
	left, err := c.Get(t.Context(), "/pods/", clientv3.WithPrefix())
	harness.Must(t, err)
	if len(left.Kvs) != keys/8 {
		t.Fatalf("%d keys are left, want %d", len(left.Kvs), keys/8)
	}
	for i, kv := range left.Kvs {
		if string(kv.Key) != key(8*i) || string(kv.Value) != value {
			t.Fatalf("%s has changed", key(8*i))
		}
	}
}

// A follower held two states while it installed a snapshot, and ignored its own limit.
func TestFollower(t *testing.T) {
	const keys = 18_000
	// The bytes are in the keys, because values would be evicted.
	put := func(i int) clientv3.Op { return clientv3.OpPut(key(i)+value, "") }
	flags := []string{fmt.Sprint("--memory-limit-bytes=", 128*mib), "--election-timeout=3000"}
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native, Flags: flags}, 3)
	c, follower := harness.Connect(t, members[0]), members[1]
	harness.Must(t, apply(t, c, keys, put))
	_, err := harness.AwaitLeader(members, harness.Timeout)
	harness.Must(t, err)
	harness.Must(t, follower.Stop())
	// More than the leader keeps of its log at this memory limit, even just after a snapshot.
	harness.Must(t, apply(t, c, keys/2, put))
	compact(t, c)
	follower.Flags = append(follower.Flags, fmt.Sprint("--memory-limit-bytes=", 74*mib))
	harness.Must(t, follower.Start())
	harness.Must(t, follower.AwaitLog("received a snapshot", harness.Timeout))
	peak, data := statusMiB(t, follower, "VmHWM")-statusMiB(t, follower, "RssFile"), dataMiB(t, follower)
	t.Logf("peak of %.0f MiB for %.0f MiB of data", peak, data)
	if peak > 2*data {
		t.Error("the follower held two states")
	}

	harness.Must(t, ignoreNoSpace(apply(t, c, keys/4, put)))
	write := func(want error) func() error {
		return func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			if _, err := c.Put(ctx, "probe", ""); !errors.Is(err, want) {
				return fmt.Errorf("put: got %v, want %v", err, want)
			}
			return nil
		}
	}
	harness.Eventually(t, write(rpctypes.ErrNoSpace))
	compact(t, c)
	harness.Eventually(t, write(nil))
}

// The leader kept the entries after a snapshot in memory only, so a follower that was slow to load
// it got another one.
func TestOneSnapshotUnderLoad(t *testing.T) {
	// The missed writes fill three WAL segments.
	const keys, rounds, limitMiB = 3000, 20, 128
	flags := []string{fmt.Sprint("--memory-limit-bytes=", limitMiB*mib), "--election-timeout=3000",
		"--max-wals=1"}
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native, Flags: flags}, 3)
	leader, follower := members[0], members[1]
	c := harness.Connect(t, leader)
	overwrite := func() {
		harness.Must(t, apply(t, c, keys, put))
		compact(t, c)
	}
	harness.Must(t, follower.Stop())
	overwrite()
	overwrite()

	// The follower is paused while it loads the snapshot, or just after that.
	follower.ReadyTimeout = 5 * time.Minute
	started := make(chan error, 1)
	go func() { started <- follower.Start() }()
	const received = "received a snapshot"
	harness.Must(t, follower.AwaitLog(received, harness.Timeout))
	follower.Signal(syscall.SIGSTOP)
	for range rounds {
		overwrite()
	}
	follower.Signal(syscall.SIGCONT)
	for range rounds / 4 {
		overwrite()
	}
	harness.Must(t, <-started)

	harness.Eventually(t, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		want, err := c.HashKV(ctx, leader.Address(), 0)
		harness.Must(t, err)
		got, err := c.HashKV(ctx, follower.Address(), want.Header.Revision)
		if err == nil && got.Hash != want.Hash {
			err = fmt.Errorf("the follower's hash is %d, want %d", got.Hash, want.Hash)
		}
		return err
	})
	if got := strings.Count(follower.Log(), received); got != 1 {
		t.Errorf("the follower got %d snapshots, want 1:\n%s", got, leader.LogTail(8000))
	}
	written := float64(rounds*keys*podSize) / mib
	peak := statusMiB(t, leader, "VmHWM") - statusMiB(t, leader, "RssFile")
	t.Logf("the leader's peak was %.0f MiB; the follower missed %.0f MiB", peak, written)
	if peak > written*2/3 {
		t.Error("the leader kept the missed entries in memory")
	}
}

func ignoreNoSpace(err error) error {
	if errors.Is(err, rpctypes.ErrNoSpace) {
		return nil
	}
	return err
}
