package released

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// Write gives a new store a history with something of everything: versions, deletes, transactions, leases,
// bytes that are no text, and a compaction. With `saved` its first half is in a checkpoint, not in the log.
func Write(s *harness.Server, saved bool) error {
	before, err := s.Metrics()
	if err != nil {
		return err
	}
	if err := Append(s, "a"); err != nil {
		return err
	}
	if saved {
		if err := awaitCheckpoint(s, checkpointCount.FindString(before)); err != nil {
			return err
		}
	}
	return Append(s, "b")
}

// Append writes below a prefix of its own, one letter, and compacts in the middle.
func Append(s *harness.Server, prefix string) error {
	client, err := s.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	w := &writer{ctx: ctx, client: client}
	name := func(i int) string { return fmt.Sprintf("/%s/key-%02d", prefix, i) }
	lease := int64(prefix[0]) * 100
	for i := range int64(3) {
		w.grant(lease+i, 3600+i)
	}
	for i := range 12 {
		w.put(name(i), "first")
	}
	compacted := w.put(name(1), "with a lease", clientv3.WithLease(clientv3.LeaseID(lease)))
	w.put(name(2), "with a lease", clientv3.WithLease(clientv3.LeaseID(lease)))
	w.put(name(3), "gone with its lease", clientv3.WithLease(clientv3.LeaseID(lease+1)))
	w.do(client.Revoke(ctx, clientv3.LeaseID(lease+1)))
	w.do(client.Delete(ctx, name(4)))
	w.put(name(5), "second")
	w.put(name(4), "there again")
	w.do(client.Delete(ctx, name(6), clientv3.WithRange(name(9))))
	w.do(client.Txn(ctx).If(clientv3.Compare(clientv3.Version(name(5)), "=", 2)).
		Then(clientv3.OpPut(name(5), "third"), clientv3.OpPut(name(10), ""), clientv3.OpDelete(name(11)),
			clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut(name(12), "nested")}, nil)).Commit())
	w.put("/"+prefix+"/\x00\xff\n", "\x00\xfe\xff")
	w.put("/"+prefix+"/long", strings.Repeat("long value ", 10000))
	w.do(client.Compact(ctx, compacted, clientv3.WithCompactPhysical()))
	w.put(name(0), "behind the compaction")
	return w.err
}

// writer keeps the first error.
type writer struct {
	ctx    context.Context
	client *clientv3.Client
	err    error
}

func (w *writer) do(_ any, err error) {
	if w.err == nil {
		w.err = err
	}
}

func (w *writer) put(key, value string, options ...clientv3.OpOption) int64 {
	answer, err := w.client.Put(w.ctx, key, value, options...)
	w.do(answer, err)
	if err != nil {
		return 0
	}
	return answer.Header.Revision
}

// grant takes the number of the lease, which the client's own function does not.
func (w *writer) grant(id, seconds int64) {
	answer, err := pb.NewLeaseClient(w.client.ActiveConnection()).LeaseGrant(w.ctx, &pb.LeaseGrantRequest{ID: id, TTL: seconds})
	w.do(answer, err)
}

var checkpointCount = regexp.MustCompile(`(?m)^etcd_disk_backend_commit_duration_seconds_count .*$`)

// awaitCheckpoint waits until the state was saved again; the native store does that when its log has grown.
func awaitCheckpoint(s *harness.Server, countBefore string) error {
	client, err := s.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	for {
		page, err := s.Metrics()
		if err != nil {
			return err
		}
		if checkpointCount.FindString(page) != countBefore {
			return nil
		}
		if s.Kind != harness.Native {
			time.Sleep(time.Second)
		} else if _, err = client.Put(ctx, "/large", strings.Repeat("x", 1<<20)); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}
