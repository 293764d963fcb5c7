package memory

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

// kube-apiserver reads 10,000 objects a page at its start, whatever their size.
func TestAListThatIsLargerThanTheMemory(t *testing.T) {
	const objects = 80
	value := func(i int) string { return strings.Repeat(fmt.Sprintf("%04d", i), 200_000) }
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			s := harness.Start(t, harness.Options{Kind: kind, Flags: []string{"--memory-limit-bytes=64Mi", "--memory-start-limit-bytes=90Mi"}})
			c, ctx := harness.Connect(t, s), t.Context()
			for i := range objects {
				harness.Retry(t, func(ctx context.Context) error {
					_, err := c.Put(ctx, largeKey(i), value(i))
					return err
				})
			}
			revision := harness.MustValue(c.Delete(ctx, largeKey(0)))(t).Header.Revision
			// A client that gives up leaves nothing behind.
			brief, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
			defer cancel()
			_, _ = c.Get(brief, "/large/", clientv3.WithPrefix())

			for _, limit := range []int{0, objects - 1} {
				list := harness.MustValue(c.Get(ctx, "/large/", clientv3.WithPrefix(), clientv3.WithRev(revision-1), clientv3.WithLimit(int64(limit))))(t)
				if list.Header.Revision != revision || list.Count != objects || list.More != (limit > 0) || len(list.Kvs) != objects-min(limit, 1) {
					t.Fatalf("limit %d: revision %d, %d of %d keys, more: %t", limit, list.Header.Revision, len(list.Kvs), list.Count, list.More)
				}
				for i, kv := range list.Kvs {
					harness.Must(t, harness.Expect(string(kv.Key) == largeKey(i) && string(kv.Value) == value(i), "key %d differs", i))
				}
			}
			_, err := c.Get(ctx, "/large/", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
			harness.Must(t, harness.Expect(strings.Contains(fmt.Sprint(err), "would not fit"), "a sorted list gives %v", err))
			harness.Await(t, "the memory is returned", func() bool {
				text := harness.MustValue(s.Metrics())(t)
				return field(t, text, "keelson_memory_reserved_bytes ")+field(t, text, "etcd_mvcc_db_open_read_transactions ") == 0
			})
		})
	}
}

func TestAListInPartsIsRefusedIfItsRevisionIsCompacted(t *testing.T) {
	s := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--memory-limit-bytes=64Mi", "--memory-start-limit-bytes=90Mi"}})
	c, ctx := harness.Connect(t, s), t.Context()
	for i := range 80 {
		harness.Retry(t, func(ctx context.Context) error {
			_, err := c.Put(ctx, largeKey(i), strings.Repeat("v", mib))
			return err
		})
	}
	unread := harness.MustValue(harness.MustDial(t, s).NewStream(ctx, &grpc.StreamDesc{}, pb.KV_Range_FullMethodName))(t)
	harness.Must(t, unread.SendMsg(&pb.RangeRequest{Key: []byte("/large/"), RangeEnd: []byte("/large0")}))
	harness.MustValue(unread.Header())(t)
	harness.MustValue(c.Compact(ctx, harness.MustValue(c.Put(ctx, "later", ""))(t).Header.Revision))(t)
	err := unread.RecvMsg(&pb.RangeResponse{})
	harness.Must(t, harness.Expect(status.Code(err) == codes.ResourceExhausted, "the list gives %v", err))
	harness.Await(t, "the log names the cause", func() bool { return strings.Contains(s.Log(), "has been compacted") })
}

func TestAListDoesNotWaitForOneThatIsUnread(t *testing.T) {
	s := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--memory-limit-bytes=64Mi", "--memory-start-limit-bytes=90Mi"}})
	c := harness.Connect(t, s)
	for i := range 20 {
		harness.MustValue(c.Put(t.Context(), largeKey(i), strings.Repeat("v", mib)))(t)
	}
	harness.Eventually(t, func() error { // until the values are saved, and can be evicted for it
		ctx, cancel := context.WithCancel(t.Context())
		unread := harness.MustValue(harness.MustDial(t, s).NewStream(ctx, &grpc.StreamDesc{}, pb.KV_Range_FullMethodName))(t)
		harness.Must(t, unread.SendMsg(&pb.RangeRequest{Key: []byte("/large/"), RangeEnd: []byte("/large0")}))
		harness.MustValue(unread.Header())(t)
		reserved := field(t, harness.MustValue(s.Metrics())(t), "keelson_memory_reserved_bytes ")
		if t.Cleanup(cancel); reserved < 20*mib {
			cancel()
		}
		return harness.Expect(reserved >= 20*mib, "%.0f bytes are reserved", reserved)
	})
	list := harness.MustValue(c.Get(t.Context(), "/large/", clientv3.WithPrefix()))(t)
	// A wait would have ended by the reset of the unread one.
	reserved := field(t, harness.MustValue(s.Metrics())(t), "keelson_memory_reserved_bytes ")
	harness.Must(t, harness.Expect(len(list.Kvs) == 20 && reserved >= 20*mib, "%d keys; %.0f bytes are reserved", len(list.Kvs), reserved))
}
