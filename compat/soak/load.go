package soak

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

// churn updates and compacts one and a half times the ballast, or what it can in half a minute.
func churn(r *round) {
	count, began := r.ballastKeys(), time.Now()
	keys := keysOf(ballast, 0, count)
	r.random.Shuffle(count, func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	for some := range slices.Chunk(slices.Concat(keys, keys[:count/2]), count/10) {
		if time.Since(began) < 30*time.Second {
			r.write(some, ballastValue, batch)
			r.compact()
		}
	}
}

// overfill adds data until the volume is full. Writes must then fail with NOSPACE, and return after a delete.
func overfill(r *round) {
	m, count := r.anyone(), 0
	for full := false; !full; count += batch {
		r.retry("a write succeeds or fails with NOSPACE", func(ctx context.Context) error {
			_, err := m.put(ctx, ballastValue, keysOf(scratch, count, count+batch)...)
			if full = noSpace(err); full {
				return nil
			}
			return err
		})
	}
	r.logf("  NOSPACE after %d MiB", count*ballastValue/mib)
	r.remove(scratch, count)
	r.compact()
	r.retry("writes return after a delete and a compaction", func(ctx context.Context) error {
		_, err := m.put(ctx, ballastValue, keysOf(ballast, 0, batch)...)
		return err
	})
}

func refused(err error) bool { return status.Code(err) == codes.ResourceExhausted }

// list reads the first keys of the ballast in one response, which the memory budget may refuse.
func (r *round) list(ctx context.Context, m *member, count int) error {
	response, err := m.KV.Range(ctx, &pb.RangeRequest{Key: keyOf(ballast, 0), RangeEnd: keyOf(ballast, count)})
	if r.verify(m, response.GetKvs()...); refused(err) && r.memoryLimit {
		return nil
	}
	return err
}

// listEverything lists the whole ballast, and at the same time parts of it that may each fit the budget.
func listEverything(r *round) {
	m := r.anyone()
	r.retry("lists without a limit are served or refused", func(ctx context.Context) error {
		return together(6, func(i int) error { return r.list(ctx, m, r.ballastKeys()/(i+1)) })
	})
}

// readHistory requires so many events, each with its previous value, unless the watch is cancelled with a reason.
func (r *round) readHistory(m *member, stream pb.Watch_WatchClient, count int) error {
	for count > 0 {
		response, err := stream.Recv()
		if err != nil {
			return fmt.Errorf("a watch on %s lacks %d events: %w", m.Name, count, err)
		}
		if response.Canceled {
			r.logf("  a watch is cancelled: %s", cmp.Or(response.CancelReason, "compacted"))
			return harness.Expect(response.CancelReason != "" || response.CompactRevision != 0, "%s cancels a watch without a reason", m.Name)
		}
		for _, event := range response.Events {
			if r.verify(m, event.PrevKv); event.Type == mvccpb.Event_PUT {
				r.verify(m, event.Kv)
			}
			count--
		}
	}
	return nil
}

// deleteUnderWatchers deletes a fifth of the ballast, of which six watchers want the previous values.
func deleteUnderWatchers(r *round) {
	r.keepHistory.Store(true)
	defer r.keepHistory.Store(false)
	ctx, cancel := context.WithTimeout(context.Background(), endless)
	defer cancel()
	m, count := r.anyone(), r.ballastKeys()/5
	from, to := keyOf(ballast, 0), keyOf(ballast, count)
	request := &pb.WatchCreateRequest{Key: from, RangeEnd: to, PrevKv: true, StartRevision: r.revision() + 1,
		Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}}
	var streams []pb.Watch_WatchClient
	for range 6 {
		streams = append(streams, harness.MustValue(openWatch(ctx, harness.MustDial(r.t, m.Server), request))(r.t))
	}
	r.missing = max(r.missing, count)
	response, err := m.KV.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: from, RangeEnd: to})
	if err != nil {
		r.logf("  the delete fails: %v", err)
	}
	r.awaitProgress(3, m) // watchers that do not read yet hold up no other client
	r.must(together(len(streams), func(i int) error { return r.readHistory(m, streams[i], int(response.GetDeleted())) }))
}

// watchColdHistory replays events whose previous values lie scattered on a slow disk. The member does not count as
// faulty, because its other clients need no disk.
func watchColdHistory(r *round) {
	const count, size, each = 2000, 400, 20
	r.keepHistory.Store(true)
	defer r.keepHistory.Store(false)
	keys := keysOf(scratch, 0, count)
	r.write(keys, size, each)
	request := &pb.WatchCreateRequest{Key: []byte(scratch), RangeEnd: end(scratch), PrevKv: true, StartRevision: r.revision() + 1}
	r.random.Shuffle(count, func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	r.write(keys, size, each)
	r.write(keysOf(ballast, 0, 4*batch), ballastValue, batch) // displaces them from the cache
	time.Sleep(3 * time.Second)                               // only what a checkpoint has saved is evicted

	m := r.anyone()
	defer m.HealDisk()
	r.must(m.BreakDisk(harness.DiskFault{Call: "read", Path: r.valueFile(), Delay: 20 * time.Millisecond}))
	ctx, cancel := context.WithTimeout(context.Background(), endless)
	defer cancel()
	stream := harness.MustValue(openWatch(ctx, harness.MustDial(r.t, m.Server), request))(r.t)
	r.awaitProgress(10, m)
	m.HealDisk()
	r.must(r.readHistory(m, stream, count))
	r.remove(scratch, count)
}

// chooseChore gives maintenance that runs beside an action, because most bugs lie between two features. The fault may
// make it fail.
func (r *round) chooseChore() job {
	m, delay := r.anyone(), time.Duration(r.random.Int64N(int64(time.Second)))
	chores := map[string]job{
		"a paged list": func(ctx context.Context) { _ = r.readBallast(ctx, m) },
		"a snapshot":   func(ctx context.Context) { _ = m.downloadSnapshot(ctx) },
		"a defrag":     func(ctx context.Context) { _, _ = m.maintenance.Defragment(ctx, &pb.DefragmentRequest{}) },
	}
	if r.backups {
		chores["a full backup"] = func(ctx context.Context) { _, _ = r.commandAt(ctx, m, "backup", "now") }
	}
	if r.reencrypts() {
		chores["a DEK rotation"] = func(ctx context.Context) { _, _ = r.commandAt(ctx, m, "encryption", "rotate", "--cluster=false") }
	}
	name := slices.Sorted(maps.Keys(chores))[r.random.IntN(len(chores))]
	return func(ctx context.Context) {
		if sleep(ctx, delay) {
			r.logf("  beside %s at %s", name, m.Name)
			chores[name](ctx)
		}
	}
}

func (m *member) downloadSnapshot(ctx context.Context) error {
	stream, err := m.maintenance.Snapshot(ctx, &pb.SnapshotRequest{})
	for err == nil {
		_, err = stream.Recv()
	}
	return unless(err, io.EOF)
}
