package cluster

import (
	"context"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// Members rejected each other's lease responses above 1 MiB, and entries above 64 MiB, which blocked all later writes.
func TestLargeMessagesThroughAFollower(t *testing.T) {
	f := newFleet(t, harness.Native, 3, "--max-request-bytes=104857600", "--heartbeat-interval=300", "--election-timeout=3000")
	follower := f.others(f.leader())[0]
	ctx, cancel := context.WithTimeout(t.Context(), recovery)
	defer cancel()
	lease, err := follower.client.Grant(ctx, 3600)
	harness.Must(t, err)
	const keys = 30
	for i := range keys {
		_, err := follower.client.Put(ctx, strconv.Itoa(i)+strings.Repeat("k", 100<<10), "", clientv3.WithLease(lease.ID))
		harness.Must(t, err)
	}
	info, err := follower.client.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	harness.Must(t, err)
	if len(info.Keys) != keys {
		t.Errorf("the lease has %d keys, want %d", len(info.Keys), keys)
	}

	kv := pb.NewKVClient(harness.MustDial(t, follower.Server))
	harness.Retry(t, func(ctx context.Context) error {
		_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("large"), Value: make([]byte, 70<<20)})
		return err
	})
	f.put("small", "value")
	follower.Kill()
	harness.Must(t, follower.Start())
	f.sameHash()
}
