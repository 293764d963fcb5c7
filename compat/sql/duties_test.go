package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// names gives the names in an instance's member list.
func (i *instance) names(t *testing.T) string {
	t.Helper()
	answer, err := pb.NewClusterClient(i.Conn).MemberList(t.Context(), &pb.MemberListRequest{})
	harness.Must(t, err)
	var out []string
	for _, member := range answer.Members {
		out = append(out, member.Name)
		if len(member.ClientURLs) != 1 || len(member.PeerURLs) != 1 || member.ID == 0 {
			t.Errorf("a member is %v", member)
		}
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// member gives an instance's own id.
func (i *instance) member(t *testing.T) uint64 {
	t.Helper()
	status, err := pb.NewMaintenanceClient(i.Conn).Status(t.Context(), &pb.StatusRequest{})
	harness.Must(t, err)
	return status.Header.MemberId
}

// TestTheLiveProcessesAreTheMembers: a process that is killed is forgotten, one that leaves at once.
func TestTheLiveProcessesAreTheMembers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	see := func(want string) {
		t.Helper()
		harness.Await(t, "the members are "+want, func() bool { return c.instances[0].names(t) == want })
	}
	see("i0 i1 i2")
	before := c.instances[2].member(t)
	harness.Must(t, c.instances[2].Process.Stop())
	if rows := c.ask("SELECT count(*) FROM keelson.instances WHERE name = 'i2'"); rows != "0" {
		t.Error("a stopped instance left its row to expire")
	}
	see("i0 i1")
	harness.Must(t, c.instances[2].Process.Start())
	_, err := c.instances[2].Await(recovery)
	harness.Must(t, err)
	if after := c.instances[2].member(t); after != before {
		t.Errorf("member %x is %x after a start", before, after)
	}
	harness.Must(t, c.instances[2].Process.Stop())
	see("i0 i1")
	c.instances[1].Process.Kill()
	see("i0")
	harness.Must(t, c.instances[1].Process.Start())
	see("i0 i1")
	for _, one := range c.instances[:2] {
		_, err := one.Await(recovery)
		harness.Must(t, err)
		status, err := pb.NewMaintenanceClient(one.Conn).Status(t.Context(), &pb.StatusRequest{})
		harness.Must(t, err)
		if status.Leader != status.Header.MemberId || status.RaftTerm != 1 || status.RaftIndex == 0 || status.DbSize == 0 {
			t.Errorf("instance %d: %v", one.Index, status)
		}
	}
}

// keep renews a lease once, through an instance.
func (i *instance) keep(ctx context.Context, lease int64) (ttl int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	stream, err := pb.NewLeaseClient(i.Conn).LeaseKeepAlive(ctx)
	if err != nil {
		return 0, err
	}
	if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}); err != nil {
		return 0, err
	}
	answer, err := stream.Recv()
	return answer.GetTTL(), err
}

// TestALeaseLivesWhoeverKeepsIt: granted through one, kept through others, also while the first is gone;
// then it ends, once, and not too early.
//
//keelson:ci
func TestALeaseLivesWhoeverKeepsIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	h := linear.NewTruth()
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	var followers []*linear.Follower
	for _, one := range c.instances {
		followers = append(followers, linear.Follow(ctx, &group, one.Server, h))
	}
	const ttl = 6
	granted, err := pb.NewLeaseClient(c.instances[0].Conn).LeaseGrant(t.Context(), &pb.LeaseGrantRequest{TTL: ttl})
	harness.Must(t, err)
	for i := range 20 {
		_, err := c.instances[1].KV.Put(t.Context(), &pb.PutRequest{Key: fmt.Appendf(nil, "leased/%02d", i),
			Value: []byte(linear.Unique("v")), Lease: granted.ID})
		harness.Must(t, err)
	}
	alive := func(one *instance) int64 {
		t.Helper()
		answer, err := one.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("leased/"), RangeEnd: []byte("leased0"), CountOnly: true})
		harness.Must(t, err)
		return answer.Count
	}
	var last time.Time
	for i := range 16 { // 8 s
		switch i {
		case 4:
			c.instances[0].Process.Kill()
		case 10:
			harness.Must(t, c.instances[0].Process.Start())
		}
		last = time.Now()
		got, err := c.instances[1+i%2].keep(t.Context(), granted.ID)
		if err != nil || got != ttl {
			t.Fatalf("renewal %d: %d %v", i, got, err)
		}
		time.Sleep(500 * time.Millisecond)
	}
	if n := alive(c.instances[2]); n != 20 {
		t.Fatalf("%d keys live while the lease is kept", n)
	}
	harness.Await(t, "the keys end with the lease", func() bool { return alive(c.instances[1]) == 0 })
	if lived := time.Since(last); lived < ttl*time.Second {
		t.Errorf("they ended %s after the last renewal was asked for", lived)
	}
	if got, err := c.instances[2].keep(t.Context(), granted.ID); err != nil || got != 0 {
		t.Errorf("renewed after its end: %d %v", got, err)
	}
	end, err := c.awaitAll()
	harness.Must(t, err)
	for _, f := range followers {
		harness.Must(t, f.Await(end, recovery))
	}
	harness.Must(t, h.Err())
	harness.Must(t, c.equalHashes(end))
	if n := h.Deletions("leased/"); n != 20 {
		t.Errorf("the watches tell of %d deletions", n)
	}
}

// TestLeasesAfterAPause: while nobody is there no lease ends; when they are back all have their full time.
func TestLeasesAfterAPause(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	granted, err := pb.NewLeaseClient(c.instances[0].Conn).LeaseGrant(t.Context(), &pb.LeaseGrantRequest{TTL: 4})
	harness.Must(t, err)
	_, err = c.instances[0].KV.Put(t.Context(), &pb.PutRequest{Key: []byte("leased"), Value: []byte(linear.Unique("v")), Lease: granted.ID})
	harness.Must(t, err)
	c.postgres.Kill()
	time.Sleep(6 * time.Second)
	harness.Must(t, c.postgres.Start())
	_, err = c.awaitAll()
	harness.Must(t, err)
	back := time.Now()
	answer, err := c.instances[1].KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("leased")})
	harness.Must(t, err)
	if len(answer.Kvs) != 1 {
		t.Fatal("the lease ended while nobody could renew it")
	}
	harness.Await(t, "the lease ends", func() bool {
		answer, err := c.instances[1].KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("leased")})
		return err == nil && len(answer.Kvs) == 0
	})
	if lived := time.Since(back); lived < 2*time.Second {
		t.Errorf("it ended %s after the database was back", lived)
	}
}
