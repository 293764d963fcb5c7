package sql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// TestAListOutlastsARestartOfTheDatabase: kube-apiserver lists through RangeStream, says hasleader=true where
// a watch follows, and answers 500 at the first one that ends with Unavailable. While the database was away
// those were refused at once.
func TestAListOutlastsARestartOfTheDatabase(t *testing.T) {
	t.Parallel()
	// A request may take 5 s and two election timeouts: time for a slow start.
	c := newCluster(t, 1, "--election-timeout=20000", "--heartbeat-interval=2000")
	one := c.instances[0]
	for i := range 3 {
		_, err := one.put(t.Context(), fmt.Sprintf("list/%d", i), linear.Unique("v"))
		harness.Must(t, err)
	}
	harness.Must(t, c.postgres.Stop())
	harness.Await(t, "/readyz fails without a database", func() bool { return one.readyz() == 503 })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	lists := map[string]pb.KV_RangeStreamClient{}
	for name, ctx := range map[string]context.Context{
		"list": ctx, "list before a watch": metadata.AppendToOutgoingContext(ctx, "hasleader", "true"),
	} {
		stream, err := one.KV.RangeStream(ctx, &pb.RangeRequest{Key: []byte("list/"), RangeEnd: []byte("list0")})
		harness.Must(t, err)
		lists[name] = stream
	}
	// They are with the server before the database is back.
	if _, err := one.KV.Range(ctx, &pb.RangeRequest{Key: []byte("list/0"), Serializable: true}); err != nil {
		t.Fatal(err)
	}
	harness.Must(t, c.postgres.Start())
	for name, stream := range lists {
		keys, last, err := 0, &pb.RangeResponse{}, error(nil)
		for {
			var answer *pb.RangeStreamResponse
			if answer, err = stream.Recv(); err != nil {
				break
			}
			last = answer.GetRangeResponse()
			keys += len(last.GetKvs())
		}
		if !errors.Is(err, io.EOF) || keys != 3 || last.GetCount() != 3 || last.GetHeader().GetRevision() == 0 {
			t.Errorf("%s: %d keys, the last message %v, the end %v", name, keys, last, err)
		}
	}
}
