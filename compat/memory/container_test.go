package memory

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const containerMiB = 256

func largeKey(i int) string { return fmt.Sprintf("/large/%03d", i) }

// fillIndex writes long keys until the index has this share of the memory limit.
func fillIndex(t *testing.T, s *harness.Server, share float64) {
	c, padding := harness.Connect(t, s), strings.Repeat("k", 2000)
	for next := 0; ; next += 1000 {
		text := harness.MustValue(s.Metrics())(t)
		if field(t, text, "keelson_memory_data_bytes ") > share*containerMiB*mib*0.7 {
			return
		}
		harness.Must(t, apply(t, c, 1000, func(i int) clientv3.Op { return clientv3.OpPut(key(next+i)+padding, "") }))
	}
}

// watchUnread starts watches that differ, so that they share no events, and never reads them.
func watchUnread(ctx context.Context, t *testing.T, s *harness.Server, count int) {
	client := pb.NewWatchClient(harness.MustDial(t, s))
	for i := range count {
		create := &pb.WatchCreateRequest{Key: []byte("/large/"), RangeEnd: fmt.Appendf(nil, "/large0%d", i), PrevKv: true}
		stream := harness.MustValue(client.Watch(ctx))(t)
		harness.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	}
}

// The worst that valid requests can do to a small container: every buffer fills at the same time.
func TestEverythingAtOnceFitsTheContainer(t *testing.T) {
	share := 0.85 // beyond the doctor's warning
	if harness.Proving() {
		share = 0.95 // the rest is for the puts
	}
	t.Run("full index", func(t *testing.T) { everythingAtOnce(t, share) })
	t.Run("small index", func(t *testing.T) { everythingAtOnce(t, 0.2) })
}

func everythingAtOnce(t *testing.T, indexShare float64) {
	const largeKeys = 40
	flags := []string{fmt.Sprint("--memory-limit-bytes=", containerMiB*mib*7/10), "--election-timeout=5000",
		fmt.Sprint("--memory-start-limit-bytes=", containerMiB*mib*9/10), "--backup-url=" + t.TempDir()}
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native, Flags: flags}, 3)
	fillIndex(t, members[0], indexShare)

	large := strings.Repeat("v", mib)
	requests := map[string]func() clientv3.Op{
		"put with prev_kv": func() clientv3.Op {
			return clientv3.OpPut(largeKey(rand.IntN(largeKeys)), large, clientv3.WithPrevKV())
		},
		"get": func() clientv3.Op { return clientv3.OpGet(largeKey(rand.IntN(largeKeys))) },
		"list": func() clientv3.Op {
			return clientv3.OpGet("/large/", clientv3.WithPrefix(), clientv3.WithLimit(1+rand.Int64N(largeKeys)))
		},
		"list of keys": func() clientv3.Op {
			return clientv3.OpGet("/pods/", clientv3.WithPrefix(), clientv3.WithLimit(1<<rand.IntN(20)))
		},
	}
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	served := map[string]*atomic.Int64{}
	for name, request := range requests {
		count := new(atomic.Int64)
		served[name] = count
		for _, m := range members {
			c := harness.Connect(t, m)
			for range 30 {
				group.Go(func() {
					for ctx.Err() == nil {
						if _, err := c.Do(ctx, request()); err == nil {
							count.Add(1)
						} else {
							time.Sleep(200 * time.Millisecond)
						}
					}
				})
			}
		}
	}
	for _, m := range members {
		watchUnread(ctx, t, m, 30)
	}

	peaks := make([]float64, len(members))
	for began := time.Now(); time.Since(began) < 10*time.Second; time.Sleep(10 * time.Millisecond) {
		for i, m := range members {
			peaks[i] = max(peaks[i], statusMiB(t, m, "RssAnon"))
		}
	}
	for name, count := range served {
		t.Logf("%s: %d served", name, count.Load())
		if count.Load() == 0 {
			t.Errorf("no %s was served", name)
		}
	}
	for i, peak := range peaks {
		if t.Logf("%s: %.0f MiB of anonymous memory", members[i].Name, peak); peak > containerMiB {
			t.Errorf("%s exceeds its container of %d MiB", members[i].Name, containerMiB)
		}
	}
}
