package metrics

import (
	"fmt"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// awaitSeries reads a member's page until the series is there with a value that `want` accepts.
func awaitSeries(t *testing.T, member *harness.Server, series string, want func(float64) bool) {
	t.Helper()
	harness.Eventually(t, func() error {
		got := ""
		for name, text := range read(t, member.ClientURL).series {
			if sortedLabels(name) == series {
				got = text
			}
		}
		value, err := strconv.ParseFloat(got, 64)
		return harness.Expect(err == nil && want(value), "%s: %s is %q", member.Kind, series, got)
	})
}

func connect(t *testing.T, member *harness.Server) (*clientv3.Client, uint64) {
	t.Helper()
	client := harness.Connect(t, member)
	status, err := client.Status(t.Context(), client.Endpoints()[0])
	harness.Must(t, err)
	return client, status.Header.MemberId
}

// loseAndRecoverFollower stops a follower until it needs a snapshot. It expects the same series of etcd and of
// Keelson at each step, and returns the shape of every family that the leader or the follower shows at the end.
func loseAndRecoverFollower(t *testing.T, kind harness.Kind) map[string]string {
	// The long election timeout keeps the leader in place on a busy machine.
	members := harness.StartCluster(t, harness.Options{Kind: kind, Flags: []string{
		"--snapshot-count=10", "--snapshot-catchup-entries=10", "--election-timeout=4000"}}, 3)
	leader, follower := members[0], members[1]
	client, leaderID := connect(t, leader)
	_, followerID := connect(t, follower)
	to, from := fmt.Sprintf(`{To="%x"}`, followerID), fmt.Sprintf(`{From="%x"}`, leaderID)
	pair := fmt.Sprintf(`{Local="%x",Remote="%x"}`, leaderID, followerID)
	zero := func(value float64) bool { return value == 0 }
	one := func(value float64) bool { return value == 1 }
	positive := func(value float64) bool { return value > 0 }

	awaitSeries(t, leader, "etcd_network_active_peers"+pair, one)
	awaitSeries(t, leader, "etcd_network_peer_sent_bytes_total"+to, positive)
	awaitSeries(t, follower, "etcd_network_peer_received_bytes_total"+from, positive)
	if _, err := client.MemberPromote(t.Context(), followerID); err == nil {
		t.Error("a voter was promoted")
	}

	follower.Kill()
	awaitSeries(t, leader, "etcd_network_active_peers"+pair, zero)
	awaitSeries(t, leader, "etcd_network_disconnected_peers_total"+pair, positive)
	awaitSeries(t, leader, "etcd_network_peer_sent_failures_total"+to, positive)
	for range 300 {
		_, err := client.Put(t.Context(), "key", "value")
		harness.Must(t, err)
	}

	harness.Must(t, follower.Start())
	awaitSeries(t, leader, "etcd_network_active_peers"+pair, one)
	awaitSeries(t, leader, "etcd_network_snapshot_send_success"+to, positive)
	awaitSeries(t, leader, "etcd_network_snapshot_send_total_duration_seconds_count"+to, positive)
	awaitSeries(t, leader, "etcd_network_snapshot_send_inflights_total"+to, zero)
	awaitSeries(t, follower, "etcd_network_snapshot_receive_success"+from, positive)
	awaitSeries(t, follower, "etcd_network_snapshot_receive_total_duration_seconds_count"+from, positive)
	awaitSeries(t, follower, "etcd_network_snapshot_receive_inflights_total"+from, zero)
	awaitSeries(t, follower, "etcd_snap_db_fsync_duration_seconds_count", positive)
	awaitSeries(t, follower, "etcd_snap_db_save_total_duration_seconds_count", positive)
	awaitSeries(t, follower, "etcd_server_snapshot_apply_in_progress_total", zero)
	awaitSeries(t, leader, "etcd_network_peer_round_trip_time_seconds_count"+to, positive)

	shapes := map[string]string{}
	for _, member := range members[:2] {
		for name, family := range read(t, member.ClientURL).families {
			shapes[name] = shape(family)
		}
	}
	return shapes
}

func TestPeerMetricsAreEtcds(t *testing.T) {
	t.Parallel()
	theirs, ours := loseAndRecoverFollower(t, harness.Etcd), loseAndRecoverFollower(t, harness.Native)
	for name := range etcdFamilies(t) {
		entry, excused := reasonFor(name)
		if excused && (absent[entry] == clusterOnly) != (ours[name] != "") {
			t.Errorf("%s is %q in a cluster, but its reason is %q", name, ours[name], absent[entry])
		}
		// etcd shows a failure counter only after the first failure.
		if ours[name] != "" && theirs[name] != "" && ours[name] != theirs[name] {
			t.Errorf("%s:\nhere %s\netcd %s", name, ours[name], theirs[name])
		}
	}
}
