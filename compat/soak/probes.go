package soak

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

const (
	abandoned     = "/soak/abandoned/"
	probeInterval = 200 * time.Millisecond
)

// openWatch returns once the watch is created.
func openWatch(ctx context.Context, conn *grpc.ClientConn, request *pb.WatchCreateRequest) (pb.Watch_WatchClient, error) {
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err == nil {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}})
	}
	if err != nil {
		return nil, err
	}
	created, err := stream.Recv()
	if created.GetCanceled() {
		err = errors.New(created.CancelReason)
	}
	return stream, err
}

// probe writes, reads and watches one small key on one member, as a leader election does.
func (r *round) probe(ctx context.Context, m *member) {
	for sleep(ctx, probeInterval) && !r.t.Failed() {
		r.probeOneWatch(ctx, m)
	}
}

func (r *round) probeOneWatch(ctx context.Context, m *member) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	key := []byte("/soak/probe/" + m.Name)
	stream, err := openWatch(ctx, m.link.Conn, &pb.WatchCreateRequest{Key: key})
	if err != nil {
		return
	}
	events := make(chan int64, 1<<12)
	go func() {
		defer cancel()
		for response, err := stream.Recv(); err == nil && !response.Canceled; response, err = stream.Recv() {
			for _, event := range response.Events {
				events <- event.Kv.ModRevision
			}
		}
	}()
	for sleep(ctx, probeInterval) {
		limited, release := context.WithTimeout(ctx, endless)
		revision, err := m.put(limited, 64, key)
		if err == nil && !r.awaitEvent(ctx, m, events, revision) {
			cancel()
		}
		_, readErr := m.KV.Range(limited, &pb.RangeRequest{Key: key})
		if limited.Err() == context.DeadlineExceeded {
			r.failf("time budget: %s has not responded to a request within %s", m.Name, endless)
		}
		if release(); readErr == nil && (err == nil || noSpace(err)) {
			m.probes.Add(1)
		}
	}
}

// awaitEvent counts ticks and not the time, so that a stall of the whole machine is not held against the server.
func (r *round) awaitEvent(ctx context.Context, m *member, events <-chan int64, revision int64) bool {
	const tick = 100 * time.Millisecond
	for waited := time.Duration(0); waited < watchLag; {
		select {
		case <-ctx.Done():
			return false
		case seen := <-events:
			if seen >= revision {
				return true
			}
		case <-time.After(tick):
			if !m.faulty.Load() {
				waited += tick
			}
		}
	}
	r.failf("time budget: %s has acknowledged revision %d, and not sent it to a live watcher within %s", m.Name, revision, watchLag)
	return false
}

// grant attaches a key to a new lease.
func (r *round) grant(ttl time.Duration, key string) (id int64) {
	m := r.anyone()
	r.mustWrite("a lease is granted", func(ctx context.Context) error {
		lease, err := pb.NewLeaseClient(m.link.Conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl.Seconds())})
		if id = lease.GetID(); err == nil {
			_, err = m.KV.Put(ctx, &pb.PutRequest{Key: []byte(key), Lease: id})
		}
		return err
	})
	return id
}

// abandonLease leaves a key that must be gone at the end of the round.
func (r *round) abandonLease() { r.grant(3*time.Second, abandoned+linear.Unique("lease")) }

// renew keeps a lease alive through one member. The other members get renewals too, so no fault excuses its expiry.
func (r *round) renew(ctx context.Context, m *member, id int64) {
	for sleep(ctx, probeInterval) {
		response, err := m.keepAlive(ctx, id)
		if err != nil {
			continue
		}
		if response.TTL <= 0 {
			r.failf("a lease of %s has expired while its owner was renewing it, says %s", leaseTTL, m.Name)
			return
		}
		m.renewals.Add(1)
	}
}

func (m *member) keepAlive(ctx context.Context, id int64) (*pb.LeaseKeepAliveResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, leaseTTL/5)
	defer cancel()
	stream, err := pb.NewLeaseClient(m.link.Conn).LeaseKeepAlive(ctx)
	if err == nil {
		err = stream.Send(&pb.LeaseKeepAliveRequest{ID: id})
	}
	if err != nil {
		return nil, err
	}
	return stream.Recv()
}

// awaitProgress requires so many further probes and renewals on each of these members.
func (r *round) awaitProgress(count int64, members ...*member) {
	r.t.Helper()
	for _, m := range members {
		probes, renewals := m.probes.Load(), m.renewals.Load()
		r.await(fmt.Sprintf("%s serves writes, reads, watches and lease renewals", m.Name), recovery, func() error {
			p, l := m.probes.Load()-probes, m.renewals.Load()-renewals
			return harness.Expect(min(p, l) >= count, "%d probes and %d renewals have succeeded", p, l)
		})
	}
}
