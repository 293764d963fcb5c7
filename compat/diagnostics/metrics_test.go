package diagnostics

import (
	"fmt"
	"maps"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// awaitGauges waits until the nonzero gauges are those of the report.
func awaitGauges(t *testing.T, server *harness.Server, report spaceReport) {
	t.Helper()
	for family, field := range map[string]func(group) int64{
		"keelson_resource_keys":  func(g group) int64 { return g.Keys },
		"keelson_resource_bytes": func(g group) int64 { return g.Bytes },
	} {
		want := map[string]int64{}
		for _, resource := range report.Resources {
			if resource.Keys > 0 {
				want[resourceLabel(resource.Name)] = field(resource)
			}
		}
		harness.Eventually(t, func() error {
			got := scrape(t, server, family)
			maps.DeleteFunc(got, func(_ string, value int64) bool { return value == 0 })
			if !maps.Equal(got, want) {
				return fmt.Errorf("%s of %s is %v, want %v", family, server.Name, got, want)
			}
			return nil
		})
	}
}

func TestResourceMetricsFollowWritesAndRestarts(t *testing.T) {
	forEachBackend(t, func(t *testing.T, server *harness.Server) {
		s := connect(t, server)
		writeKnownData(s)
		lease, err := s.Grant(s.ctx, 3600)
		harness.Must(t, err)
		s.commit(clientv3.OpPut("/registry/events/shop/leased", "v", clientv3.WithLease(lease.ID)))
		_, err = s.Revoke(s.ctx, lease.ID)
		harness.Must(t, err)
		awaitGauges(t, server, knownReport())
		expectEqual(t, "writes", scrape(t, server, "keelson_resource_writes_total"), map[string]int64{
			`resource="pods"`: 4, `resource="events"`: 4, `resource="nodes"`: 1, `resource="leases"`: 6,
			`resource="issuers.cert-manager.io"`: 2, `resource="/app/"`: 1, `resource="other"`: 0,
		})
		if server.Kind == harness.Memory {
			return
		}
		server.Kill()
		harness.Must(t, server.Start())
		awaitGauges(t, server, knownReport())
		connect(t, server).commit(put(webPod, 1), clientv3.OpDelete(nodeKey), put("/quote\"and\\\xff/k", 1))
		awaitGauges(t, server, inspect(t, endpoint(server)))
		expectEqual(t, "writes since the restart", scrape(t, server, "keelson_resource_writes_total")[`resource="pods"`], int64(1))
	})
}

func TestResourceMetricsAfterASnapshotInstall(t *testing.T) {
	t.Parallel()
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native,
		Flags: []string{"--snapshot-count=10", "--snapshot-catchup-entries=5", "--election-timeout=5000"}}, 3)
	s, follower := connect(t, members[0]), members[2]
	writeKnownData(s)
	awaitGauges(t, follower, knownReport())
	harness.Must(t, follower.Stop())
	s.commit(clientv3.OpDelete(nodeKey))
	for i := range 200 {
		s.commit(put(fmt.Sprint("/registry/configmaps/shop/", i), i))
	}
	harness.Must(t, follower.Start())
	awaitGauges(t, follower, inspect(t, endpoint(members[0])))
	if writes := scrape(t, follower, "keelson_resource_writes_total")[`resource="configmaps"`]; writes == 200 {
		t.Error("the follower caught up from the log instead of a snapshot")
	}
}

func TestResourceMetricsCountOtherInstancesWrites(t *testing.T) {
	t.Parallel()
	first := harness.Start(t, harness.Options{Kind: harness.Postgres})
	second := harness.Start(t, harness.Options{Kind: harness.Postgres, Name: "second", Database: first.Database})
	writeKnownData(connect(t, first))
	awaitGauges(t, second, knownReport())
	awaitFinding(t, "instances", "ok", endpoint(second)).expect("instances", "ok", "2 instances")
}
