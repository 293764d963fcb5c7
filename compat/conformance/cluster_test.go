package conformance

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// clusterOf is a cluster of real servers that grows by one at a time.
type clusterOf struct {
	t       *testing.T
	kind    harness.Kind
	named   []string // name=url of each
	clients []*clientv3.Client
}

// start adds a server; one that joins has been added to the cluster as `url` before.
func (c *clusterOf) start(server *harness.Server) {
	c.t.Helper()
	c.named = append(c.named, server.Name+"="+server.PeerURL)
	server.Flags = append(server.Flags, "--initial-cluster="+strings.Join(c.named, ","))
	if len(c.named) > 1 {
		server.Flags = append(server.Flags, "--initial-cluster-state=existing")
	}
	harness.Must(c.t, server.Start())
	c.t.Cleanup(server.Kill)
	c.clients = append(c.clients, harness.Connect(c.t, server))
}

// grow adds a learner by way of the first member, starts it, and has it promoted by the member `by`.
func (c *clusterOf) grow(by int) uint64 {
	c.t.Helper()
	server, err := harness.Prepare(harness.Options{
		Kind: c.kind, Dir: c.t.TempDir(), Name: fmt.Sprintf("m%d", len(c.named)+1)})
	harness.Must(c.t, err)
	var id uint64
	harness.Retry(c.t, func(ctx context.Context) error {
		added, err := c.clients[0].MemberAddAsLearner(ctx, []string{server.PeerURL})
		if err == nil {
			id = added.Member.ID
		}
		return err
	})
	c.start(server)
	harness.Retry(c.t, func(ctx context.Context) error {
		_, err := c.clients[by].MemberPromote(ctx, id)
		return err
	})
	return id
}

// TestMembersComeAndGo grows a cluster from one server to three, moves its leadership and shrinks it,
// on etcd and on Keelson.
func TestMembersComeAndGo(t *testing.T) {
	if *rewrite {
		return
	}
	for _, kind := range []harness.Kind{harness.Etcd, harness.Native} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			c := &clusterOf{t: t, kind: kind}
			first, err := harness.Prepare(harness.Options{Kind: kind, Dir: t.TempDir(), Name: "m1"})
			harness.Must(t, err)
			c.start(first)
			second := c.grow(0)
			third := c.grow(1) // does not lead, so it asks the leader
			harness.Retry(c.t, func(ctx context.Context) error {
				_, err := c.clients[0].MoveLeader(ctx, second)
				return err
			})
			// MoveLeader does not wait for the third member to learn of the election.
			harness.Retry(c.t, func(ctx context.Context) error {
				status, err := c.clients[2].Status(ctx, c.clients[2].Endpoints()[0])
				return harness.Expect(err == nil && status.Leader == second && !status.IsLearner,
					"the third member says %v, %v; want leader %d", status, err, second)
			})
			_, err = c.clients[0].MoveLeader(context.Background(), third)
			if err == nil || !strings.Contains(err.Error(), "not leader") {
				t.Errorf("a member that leads no more moved leadership: %v", err)
			}
			harness.Retry(c.t, func(ctx context.Context) error {
				removed, err := c.clients[1].MemberRemove(ctx, third)
				if err == nil && len(removed.Members) != 2 {
					t.Errorf("%d members are left, want 2", len(removed.Members))
				}
				return err
			})
			harness.Retry(c.t, func(ctx context.Context) error {
				_, err := c.clients[0].Put(ctx, "a", "1")
				return err
			})
		})
	}
}
