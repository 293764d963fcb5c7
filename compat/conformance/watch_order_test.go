package conformance

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"keelson/compat/harness"
)

// TestAWatchBeginsWhenItIsAskedFor asks for a watch, writes its key next on the same connection and then
// asks for progress, without waiting for the created answer, as jetcd and dotnet-etcd do. The event was lost
// where the hub had other work: other watches of a busy key give it that here. etcd loses one in some
// thousands, so it does not run.
func TestAWatchBeginsWhenItIsAskedFor(t *testing.T) {
	if *rewrite {
		return
	}
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			server := harness.Start(t, harness.Options{Kind: kind})
			conn := harness.MustDial(t, server)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			keepBusy(ctx, t, harness.MustDial(t, server))
			for i := range 300 {
				if err := watchThenPut(ctx, conn, fmt.Sprintf("key%d", i)); err != nil {
					t.Fatalf("watch %d: %v", i, err)
				}
			}
		})
	}
}

// keepBusy has fifty watches hear of one key, which is written until the context ends.
func keepBusy(ctx context.Context, t *testing.T, conn *grpc.ClientConn) {
	t.Helper()
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	harness.Must(t, err)
	for range 50 {
		harness.Must(t, stream.Send(createRequest("busy")))
	}
	go func() {
		for {
			if _, err := stream.Recv(); err != nil {
				return
			}
		}
	}()
	go func() {
		for {
			put := &pb.PutRequest{Key: []byte("busy"), Value: []byte("v")}
			if _, err := pb.NewKVClient(conn).Put(ctx, put); err != nil {
				return
			}
		}
	}()
}

func createRequest(key string) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(key)}}}
}

// watchThenPut wants: created below the write, its event, then progress that holds it.
func watchThenPut(ctx context.Context, conn *grpc.ClientConn, key string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	if err := stream.Send(createRequest(key)); err != nil {
		return err
	}
	put, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte("v")})
	if err != nil {
		return err
	}
	progress := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
		ProgressRequest: &pb.WatchProgressRequest{}}}
	if err := stream.Send(progress); err != nil {
		return err
	}
	written := put.Header.Revision
	right := []func(*pb.WatchResponse) bool{
		func(r *pb.WatchResponse) bool { return r.Created && r.Header.Revision < written },
		func(r *pb.WatchResponse) bool { return len(r.Events) == 1 && r.Events[0].Kv.ModRevision == written },
		func(r *pb.WatchResponse) bool {
			return len(r.Events) == 0 && r.WatchId == -1 && r.Header.Revision >= written
		},
	}
	for i, holds := range right {
		answer, err := stream.Recv()
		if err != nil {
			return err
		}
		if !holds(answer) {
			return fmt.Errorf("answer %d is %v after a write at %d", i+1, answer, written)
		}
	}
	return nil
}
