package adopt

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// TestOneOfSeveral moves a cluster in place: one member after the other is stopped, and Keelson started on its
// directory with the same flags; then etcd again on one.
func TestOneOfSeveral(t *testing.T) {
	first := harness.Seed(t)
	for i := range max(2, seeds()/10) {
		seed := first + uint64(i)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			inPlace(t, seed, []string{"etcd", "etcd-3.6"}[seed%2])
		})
	}
}

func inPlace(t *testing.T, seed uint64, tool string) {
	s := newStory(seed)
	servers := threeMembers(t, tool)
	var endpoints []string
	for _, server := range servers {
		endpoints = append(endpoints, server.ClientURL)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: limit})
	harness.Must(t, err)
	defer client.Close()
	harness.Must(t, s.load(client, 60))
	order := s.random.Perm(len(servers))
	for turn, i := range append(order, order[0]) {
		kind := harness.Native
		if turn == len(order) {
			kind = harness.Etcd
			awaitVersionCheck(t, servers) // it must not lock etcd 3.6 out
		}
		server := servers[i]
		server.Env = []string{"ETCD_LOG_LEVEL=debug"}
		if s.random.IntN(2) == 0 {
			server.Kill()
		} else {
			harness.Must(t, server.Stop())
		}
		harness.Must(t, s.persist(client, 20)) // the others go on
		program(t, server, kind, tool)
		harness.Must(t, server.Start())
		harness.Must(t, s.persist(client, 20))
		harness.Must(t, s.agree(servers))
	}
	harness.Must(t, s.check(servers[order[0]], client))
}

// awaitVersionCheck waits until a leader has compared the members' versions from start to end.
func awaitVersionCheck(t *testing.T, servers []*harness.Server) {
	checks := func() (count int) {
		for _, server := range servers {
			count += strings.Count(server.Log(), "the cluster version needs no update")
		}
		return count
	}
	before := checks()
	harness.Await(t, "two checks of the cluster version", func() bool { return checks() >= before+2 })
}

// TestForceNewCluster goes on with one member of three, first by Keelson, then by etcd.
func TestForceNewCluster(t *testing.T) {
	t.Parallel()
	seed := harness.Seed(t)
	s := newStory(seed)
	servers := threeMembers(t, "etcd")
	last := servers[s.random.IntN(len(servers))]
	client := harness.Connect(t, last)
	harness.Must(t, s.load(client, 60))
	harness.Must(t, s.agree(servers))
	for _, server := range servers {
		harness.Must(t, server.Stop())
	}
	flags := last.Flags
	last.Flags = append(append([]string{}, flags...), "--force-new-cluster")
	for _, kind := range []harness.Kind{harness.Native, harness.Etcd, harness.Native} {
		program(t, last, kind, "etcd")
		harness.Must(t, last.Start())
		last.Flags = flags
		harness.Must(t, s.check(last, client))
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		members, err := client.MemberList(ctx)
		cancel()
		harness.Must(t, err)
		if len(members.Members) != 1 || members.Members[0].Name != last.Name {
			t.Fatalf("the members are %v", members.Members)
		}
		harness.Must(t, s.persist(client, 10))
		harness.Must(t, s.rest(last))
		last.Kill()
	}
}

func threeMembers(t *testing.T, tool string) []*harness.Server {
	t.Helper()
	return harness.StartCluster(t, harness.Options{Kind: harness.Etcd, Binary: harness.MustValue(harness.Tool(tool))(t),
		Flags: []string{"--unsafe-no-fsync", "--snapshot-count=50"}}, 3)
}

// persist writes so often, and asks again while the cluster has no leader. What was not acknowledged may be there.
func (s *story) persist(client *clientv3.Client, writes int) (err error) {
	for ; writes > 0 && err == nil; writes-- {
		err = harness.Poll(harness.Timeout, func() error { return s.put(client) })
	}
	return err
}

// agree waits until all members have the same state.
func (s *story) agree(servers []*harness.Server) error {
	return harness.Poll(harness.Timeout, func() (err error) {
		found := map[fingerprint]bool{}
		for _, server := range servers {
			if s.whole, err = take(server, 0); err != nil {
				return err
			}
			found[s.whole] = true
		}
		return harness.Expect(len(found) == 1, "the members have %v", found)
	})
}
