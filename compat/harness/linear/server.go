package linear

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"keelson/compat/harness"
)

// Server is one of several that serve the same store.
type Server struct {
	Index   int // its name in what is reported
	Process *harness.Server
	Conn    *grpc.ClientConn
	KV      pb.KVClient
}

// Dial opens a connection that soon tries again; it closes with the test.
func Dial(t testing.TB, index int, process *harness.Server) *Server {
	t.Helper()
	conn, err := process.Dial(grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Second,
		Backoff: backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1.5, MaxDelay: 200 * time.Millisecond}}))
	harness.Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &Server{index, process, conn, pb.NewKVClient(conn)}
}

// Await waits until it serves linearizable reads and writes, and gives the revision of its write.
func (s *Server) Await(limit time.Duration) (revision int64, err error) {
	err = harness.Poll(limit, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		answer, err := s.KV.Put(ctx, &pb.PutRequest{Key: []byte("await"), Value: []byte(Unique("await"))})
		if err == nil {
			revision = answer.Header.Revision
			_, err = s.KV.Range(ctx, &pb.RangeRequest{Key: []byte("await")})
		}
		return err
	})
	return revision, err
}

// AwaitAll waits until every server serves linearizable reads and writes, and gives a revision that
// holds all that was acknowledged before.
func AwaitAll(servers []*Server, limit time.Duration) (int64, error) {
	var highest int64
	for _, one := range servers {
		select {
		case <-one.Process.Exited():
			return 0, fmt.Errorf("server %d ended by itself: %s\n%s", one.Index, one.Process.Ending(), one.Process.LogTail(3000))
		default:
		}
		revision, err := one.Await(limit)
		if err != nil {
			return 0, fmt.Errorf("server %d does not recover: %w\n%s", one.Index, err, one.Process.LogTail(3000))
		}
		highest = max(highest, revision)
	}
	return highest, nil
}

// hashAt is HashKV after a linearizable read, which brings the server up to the revision. Calls that a busy machine
// loses are made again.
func (s *Server) hashAt(revision int64) (answer *pb.HashKVResponse, err error) {
	for range 5 {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		if _, err = s.KV.Range(ctx, &pb.RangeRequest{Key: []byte("await")}); err == nil {
			answer, err = pb.NewMaintenanceClient(s.Conn).HashKV(ctx, &pb.HashKVRequest{Revision: revision})
		}
		cancel()
		if err == nil {
			break
		}
	}
	return answer, err
}

// EqualHashes compares the whole history since the last compaction, at one revision, on all servers.
func EqualHashes(servers []*Server, revision int64) error {
	var first *pb.HashKVResponse
	for _, one := range servers {
		answer, err := one.hashAt(revision)
		if err != nil {
			return fmt.Errorf("HashKV of server %d: %w", one.Index, err)
		}
		if first == nil {
			first = answer
		}
		if answer.Hash != first.Hash || answer.CompactRevision != first.CompactRevision {
			return fmt.Errorf("HashKV at %d differs: server %d has %d (compacted %d), server %d has %d (compacted %d)", revision,
				servers[0].Index, first.Hash, first.CompactRevision, one.Index, answer.Hash, answer.CompactRevision)
		}
	}
	return nil
}
