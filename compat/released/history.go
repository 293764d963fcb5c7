package released

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// Write gives a new store a history with something of everything: versions, deletes, transactions, leases,
// bytes that are no text, and a compaction.
func (s Store) Write(server *harness.Server) error {
	before, err := server.Metric(checkpointCount)
	if err == nil {
		err = Append(server, "a")
	}
	switch {
	case err != nil:
	case s.Saved:
		err = awaitCheckpoint(server, before)
	case s.Reused:
		err = withWriter(server, func(w *writer) { w.reusePages(server) })
	case s.Bumped:
		err = saveBump(server)
	}
	if err != nil {
		return err
	}
	return Append(server, "b")
}

// Append writes below a prefix of its own, one letter, and compacts in the middle.
func Append(s *harness.Server, prefix string) error {
	return withWriter(s, func(w *writer) { w.history(prefix) })
}

// withWriter returns the first error of `write`.
func withWriter(s *harness.Server, write func(*writer)) error {
	client, err := s.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	w := &writer{ctx: ctx, client: client}
	write(w)
	return w.err
}

func (w *writer) history(prefix string) {
	ctx, client := w.ctx, w.client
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

const checkpointCount = "etcd_disk_backend_commit_duration_seconds_count"

func awaitCheckpoint(s *harness.Server, countBefore float64) error {
	return harness.Poll(2*limit, func() error { return exceeds(s, checkpointCount, countBefore) })
}

func exceeds(s *harness.Server, series string, bound float64) error {
	value, err := s.Metric(series)
	return errors.Join(err, harness.Expect(value > bound, "%s is still %v", series, value))
}

// reusePages has compacted rows removed from the database file, and new ones saved without its growing.
func (w *writer) reusePages(s *harness.Server) {
	saved := func(write func()) int64 {
		before, err := s.Metric(checkpointCount)
		write()
		w.do(nil, errors.Join(err, awaitCheckpoint(s, before)))
		file, err := os.Stat(filepath.Join(s.DataDir, "member", "snap", "db"))
		if w.do(nil, err); err != nil {
			return 0
		}
		return file.Size()
	}
	var revision int64
	for w.err == nil && exceeds(s, "keelson_database_reclaimed_bytes_total", 0) != nil {
		saved(func() {
			for range 8 {
				revision = w.put("/large", strings.Repeat("x", 1<<20))
			}
		})
		w.do(w.client.Compact(w.ctx, revision, clientv3.WithCompactPhysical()))
	}
	before := saved(func() { w.put("/large", "") })
	after := saved(func() { w.put("/reused", strings.Repeat("y", 1<<20)) })
	w.do(nil, harness.Expect(after <= before, "the file grew from %d to %d bytes", before, after))
}

// saveBump has a revision bump saved in a checkpoint, along with a role whose name is stored in chunks.
func saveBump(s *harness.Server) error {
	err := withWriter(s, func(w *writer) { w.do(w.client.RoleAdd(w.ctx, strings.Repeat("r", maxRowKey+1))) })
	return errors.Join(err, Bump(s), s.Start(), awaitCheckpoint(s, 0))
}
