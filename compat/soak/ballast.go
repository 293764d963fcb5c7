package soak

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// The ballast is the bulk of the data. Actions delete from its lower half, and a trickle of updates goes to the upper.
const (
	ballast      = "/soak/ballast/"
	scratch      = "/soak/scratch/" // what an action writes and deletes again
	ballastValue = 96 << 10
	batch        = 8 // ballast values in one transaction
	canary       = "plaintext-canary-of-the-soak"
)

func keyOf(prefix string, i int) []byte { return fmt.Appendf(nil, "%s%06d", prefix, i) }

func keysOf(prefix string, from, to int) (keys [][]byte) {
	for i := from; i < to; i++ {
		keys = append(keys, keyOf(prefix, i))
	}
	return keys
}

func checksum(key, content []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, content)
}

// newValue has a checksum that ties it to its key, the canary, and bytes that do not compress.
func newValue(key []byte, size int) []byte {
	value := make([]byte, size)
	for at := 0; at+8 <= size; at += 8 {
		binary.LittleEndian.PutUint64(value[at:], rand.Uint64())
	}
	copy(value[4:], canary)
	binary.LittleEndian.PutUint32(value, checksum(key, value[4:]))
	return value
}

// verify fails the round unless these are values of newValue.
func (r *round) verify(m *member, kvs ...*mvccpb.KeyValue) {
	for _, kv := range kvs {
		if v := kv.GetValue(); len(v) < 4 || binary.LittleEndian.Uint32(v) != checksum(kv.Key, v[4:]) {
			r.failf("%s returns a wrong value of %d bytes for %q at revision %d", m.Name, len(v), kv.GetKey(), kv.GetModRevision())
			return
		}
	}
}

func (m *member) put(ctx context.Context, size int, keys ...[]byte) (revision int64, err error) {
	request := &pb.TxnRequest{}
	for _, key := range keys {
		request.Success = append(request.Success,
			&pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: newValue(key, size)}}})
	}
	response, err := m.KV.Txn(ctx, request)
	return response.GetHeader().GetRevision(), err
}

func noSpace(err error) bool { return errors.Is(err, rpctypes.ErrGRPCNoSpace) }

// unless drops an error that only says that an earlier attempt has taken effect.
func unless(err, done error) error {
	if errors.Is(err, done) {
		return nil
	}
	return err
}

// mustWrite retries a write. NOSPACE is allowed only on a small volume, and making room must end it.
func (r *round) mustWrite(what string, write func(context.Context) error) {
	r.t.Helper()
	full := false
	r.retry(what, func(ctx context.Context) error {
		err := write(ctx)
		if full = r.tightVolume && noSpace(err); full {
			return nil
		}
		return err
	})
	if full {
		r.makeRoom()
		r.retry(what+" after a delete and a compaction", write)
	}
}

func (r *round) putThrough(m *member, key string) {
	r.mustWrite(m.Name+" accepts a write", func(ctx context.Context) error {
		_, err := m.put(ctx, 64, []byte(key))
		return err
	})
}

func (r *round) write(keys [][]byte, size, each int) {
	m := r.anyone()
	for some := range slices.Chunk(keys, each) {
		r.mustWrite(m.Name+" accepts writes", func(ctx context.Context) error {
			_, err := m.put(ctx, size, some...)
			return err
		})
	}
}

// replenish writes what has been deleted from the ballast.
func (r *round) replenish() {
	keys := keysOf(ballast, 0, r.missing)
	r.missing = 0
	r.write(keys, ballastValue, batch)
}

func (r *round) trickle(ctx context.Context) {
	for half := r.ballastKeys() / 2; sleep(ctx, 200*time.Millisecond); {
		_, _ = r.members[rand.IntN(r.size)].put(ctx, ballastValue, keyOf(ballast, half+rand.IntN(half)))
	}
}

// remove deletes the keys below a number, in parts that fit any memory budget.
func (r *round) remove(prefix string, count int) {
	const part = 100
	for from := 0; from < count; from += part {
		r.retry("a delete succeeds", func(ctx context.Context) error {
			request := &pb.DeleteRangeRequest{Key: keyOf(prefix, from), RangeEnd: keyOf(prefix, min(from+part, count))}
			_, err := r.anyone().KV.DeleteRange(ctx, request)
			return err
		})
	}
}

// makeRoom is what an operator does about NOSPACE.
func (r *round) makeRoom() {
	r.logf("  NOSPACE: deleting and compacting")
	if r.trial == nil {
		r.must(errors.New("the ballast does not fit on the volume"))
	}
	r.missing = r.ballastKeys() / 2
	r.remove(ballast, r.missing)
	r.compact()
}

func (r *round) revision() (revision int64) {
	r.retry("a linearizable read succeeds", func(ctx context.Context) error {
		response, err := r.anyone().KV.Range(ctx, &pb.RangeRequest{Key: []byte("/soak/none")})
		revision = response.GetHeader().GetRevision()
		return err
	})
	return revision
}

func (r *round) compactTo(ctx context.Context, m *member, revision int64) error {
	r.noteStatus(ctx, m) // the data is at its peak
	_, err := m.KV.Compact(ctx, &pb.CompactionRequest{Revision: revision, Physical: true})
	return unless(err, rpctypes.ErrGRPCCompacted)
}

// compact removes all history, once the watches that check it have seen it.
func (r *round) compact() {
	revision := r.revision()
	r.retry("the watches catch up and a compaction succeeds", func(ctx context.Context) error {
		if watched := r.trial.Watched(); watched < revision {
			return fmt.Errorf("a watch is at revision %d of %d", watched, revision)
		}
		return r.compactTo(ctx, r.anyone(), revision)
	})
}

// compactSteadily keeps the last second or two of history.
func (r *round) compactSteadily(ctx context.Context) {
	for revision := r.trial.Watched(); sleep(ctx, time.Second); revision = r.trial.Watched() {
		if !r.keepHistory.Load() {
			_ = r.compactTo(ctx, r.members[rand.IntN(r.size)], revision)
		}
	}
}

// scan reads a range in pages, at one revision; 0 is the newest for each page.
func scan(ctx context.Context, kv pb.KVClient, request *pb.RangeRequest, visit func(...*mvccpb.KeyValue)) error {
	for request.Limit = 50; ; {
		page, err := kv.Range(ctx, request)
		if err != nil {
			return err
		}
		if visit(page.Kvs...); !page.More {
			return nil
		}
		request.Key = append(bytes.Clone(page.Kvs[len(page.Kvs)-1].Key), 0)
	}
}

func (r *round) readBallast(ctx context.Context, m *member) error {
	return scan(ctx, m.KV, &pb.RangeRequest{Key: []byte(ballast), RangeEnd: end(ballast)},
		func(kvs ...*mvccpb.KeyValue) { r.verify(m, kvs...) })
}

func (r *round) mustReadBallast(m *member) {
	r.retry(m.Name+" serves all values", func(ctx context.Context) error { return r.readBallast(ctx, m) })
}
