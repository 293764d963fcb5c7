package cluster

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// addSilentURL gives a member a first peer URL that accepts connections and never responds.
func addSilentURL(t *testing.T, s *harness.Server) {
	silent := harness.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { _ = silent.Close() })
	// Peer URLs are tried in sorted order.
	working := strings.Replace(s.PeerURL, "127.0.0.1", "127.0.0.2", 1)
	s.PeerURL = fmt.Sprintf("http://%s,%s", silent.Addr(), working)
	s.Flags = append(s.Flags, "--listen-peer-urls="+working)
}

func initialClusterOfAllURLs(members []*harness.Server) string {
	var pairs []string
	for _, m := range members {
		for url := range strings.SplitSeq(m.PeerURL, ",") {
			pairs = append(pairs, m.Name+"="+url)
		}
	}
	return "--initial-cluster=" + strings.Join(pairs, ",")
}

// Talos advertises every address of a node, also those of a network that is filtered.
func TestASilentFirstPeerURL(t *testing.T) {
	t.Parallel()
	var members []*harness.Server
	for i := range 2 {
		members = append(members, harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Name: fmt.Sprint("m", i)}))
		addSilentURL(t, members[i])
		members[i].Flags = append(members[i].Flags, initialClusterOfAllURLs(members))
	}
	harness.Must(t, members[0].Start())
	first := harness.Connect(t, members[0])
	added := harness.MustValue(first.MemberAddAsLearner(t.Context(), strings.Split(members[1].PeerURL, ",")))(t)
	members[1].Flags = append(members[1].Flags, "--initial-cluster-state=existing")
	harness.Must(t, members[1].Start())
	harness.Retry(t, func(ctx context.Context) error {
		_, err := first.MemberPromote(ctx, added.Member.ID)
		return err
	})

	follower := harness.Connect(t, members[1-harness.MustValue(harness.AwaitLeader(members, harness.Timeout))(t)])
	lease := harness.MustValue(follower.Grant(t.Context(), 600))(t).ID
	harness.Eventually(t, func() error {
		// Less than the 5 s that a request to the silent URL takes.
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		_, err := follower.KeepAliveOnce(ctx, lease)
		return err
	})
}
