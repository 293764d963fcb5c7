package metrics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"keelson/compat/harness"
)

// mixinFamilies are all that the alerts and dashboards in etcd's contrib/mixin read, apart from Prometheus' own `up`.
// The labels they select or show are To, le, grpc_code, grpc_method, grpc_service and grpc_type.
var mixinFamilies = []string{
	"etcd_disk_backend_commit_duration_seconds",
	"etcd_disk_wal_fsync_duration_seconds",
	"etcd_mvcc_db_total_size_in_bytes",
	"etcd_mvcc_db_total_size_in_use_in_bytes",
	"etcd_network_client_grpc_received_bytes_total",
	"etcd_network_client_grpc_sent_bytes_total",
	"etcd_network_peer_received_bytes_total",
	"etcd_network_peer_round_trip_time_seconds",
	"etcd_network_peer_sent_bytes_total",
	"etcd_network_peer_sent_failures_total",
	"etcd_server_has_leader",
	"etcd_server_leader_changes_seen_total",
	"etcd_server_proposals_applied_total",
	"etcd_server_proposals_committed_total",
	"etcd_server_proposals_failed_total",
	"etcd_server_proposals_pending",
	"etcd_server_quota_backend_bytes",
	"grpc_server_handled_total",
	"grpc_server_handling_seconds",
	"grpc_server_started_total",
	"process_resident_memory_bytes",
}

// mixinMember is a member with a connection that never retries, so that each call counts once.
type mixinMember struct {
	*harness.Server
	conn *grpc.ClientConn
	id   uint64
}

// sum adds the series of that name which have all the labels, each given as `name="value"`.
func (m mixinMember) sum(t *testing.T, name string, labels ...string) float64 {
	t.Helper()
	page, err := m.Metrics() // read() is too slow to poll with
	harness.Must(t, err)
	total := 0.0
	for line := range strings.SplitSeq(page, "\n") {
		series, text, _ := strings.Cut(line, " ")
		lacks := func(label string) bool { return !strings.Contains(series, label) }
		if family, _, _ := strings.Cut(series, "{"); family == name && !slices.ContainsFunc(labels, lacks) {
			value, err := strconv.ParseFloat(text, 64)
			harness.Must(t, err)
			total += value
		}
	}
	return total
}

func (m mixinMember) awaitValue(t *testing.T, want float64, name string, labels ...string) {
	t.Helper()
	harness.Await(t, fmt.Sprint(name, labels, " is ", want), func() bool { return m.sum(t, name, labels...) == want })
}

func (m mixinMember) awaitAbove(t *testing.T, floor float64, name string, labels ...string) {
	t.Helper()
	harness.Await(t, fmt.Sprint(name, labels, " exceeds ", floor), func() bool { return m.sum(t, name, labels...) > floor })
}

func (m mixinMember) status(t *testing.T) *pb.StatusResponse {
	t.Helper()
	status, err := pb.NewMaintenanceClient(m.conn).Status(t.Context(), &pb.StatusRequest{}, grpc.WaitForReady(true))
	harness.Must(t, err)
	return status
}

func (m mixinMember) put(ctx context.Context, value []byte) error {
	_, err := pb.NewKVClient(m.conn).Put(ctx, &pb.PutRequest{Key: []byte("key"), Value: value})
	return err
}

func (m mixinMember) watch(ctx context.Context, t *testing.T) pb.Watch_WatchClient {
	t.Helper()
	stream, err := pb.NewWatchClient(m.conn).Watch(ctx)
	harness.Must(t, err)
	watchStream{stream, t}.create(&pb.WatchCreateRequest{Key: []byte("quiet")})
	return stream
}

// mixinRun takes one cluster through load and failures. What must hold is checked on the way, and what must be
// equal in etcd and Keelson is collected in `seen`.
type mixinRun struct {
	members []mixinMember
	seen    map[string]string
}

// leaderFirst waits for the first `running` members to agree on a leader, and moves it to the front.
func (r *mixinRun) leaderFirst(t *testing.T, running int) {
	t.Helper()
	var servers []*harness.Server
	for _, m := range r.members[:running] {
		servers = append(servers, m.Server)
	}
	leader, err := harness.AwaitLeader(servers, harness.Timeout)
	harness.Must(t, err)
	r.members[0], r.members[leader] = r.members[leader], r.members[0]
}

// A write that finds no leader in time ends as DeadlineExceeded in etcd and as Unavailable here. The mixin adds the
// two codes up.
var timeouts = strings.NewReplacer(`"DeadlineExceeded"`, `"Unavailable"`)

// record notes how the counters of calls and of failed proposals change on a member during `action`.
func (r *mixinRun) record(t *testing.T, step string, m mixinMember, action func()) {
	t.Helper()
	before := read(t, m.ClientURL).series
	action()
	harness.Await(t, "all calls have ended", func() bool {
		return m.sum(t, "grpc_server_started_total") == m.sum(t, "grpc_server_handled_total")
	})
	m.awaitValue(t, 0, "etcd_server_proposals_pending")
	for series, text := range read(t, m.ClientURL).series {
		switch name, _, _ := strings.Cut(series, "{"); name {
		case "grpc_server_started_total", "grpc_server_handled_total", "grpc_server_handling_seconds_count",
			"etcd_server_proposals_failed_total", "etcd_network_client_grpc_received_bytes_total":
			now, _ := strconv.ParseFloat(text, 64)
			old, _ := strconv.ParseFloat(before[series], 64) // 0 if the series is new
			if now != old {
				r.seen[step+": "+sortedLabels(timeouts.Replace(series))] = fmt.Sprint(now - old)
			}
		}
	}
}

func (r *mixinRun) healthy(t *testing.T) {
	follower := r.members[1]
	r.record(t, "writes", follower, func() {
		for range 20 {
			harness.Must(t, follower.put(t.Context(), make([]byte, 50_000)))
		}
	})
	r.record(t, "streams", follower, func() {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		follower.watch(ctx, t)
		_, err := pb.NewLeaseClient(follower.conn).LeaseKeepAlive(ctx)
		harness.Must(t, err)
		// The dashboard shows open streams as started minus handled.
		for _, service := range []string{`grpc_service="etcdserverpb.Watch"`, `grpc_service="etcdserverpb.Lease"`} {
			follower.awaitValue(t, 1, "grpc_server_started_total", service, `grpc_type="bidi_stream"`)
			follower.awaitValue(t, 0, "grpc_server_handled_total", service, `grpc_type="bidi_stream"`)
		}
	})
	follower.awaitAbove(t, 0, "etcd_network_client_grpc_sent_bytes_total")
	for _, m := range r.members {
		_, err := pb.NewMaintenanceClient(m.conn).Defragment(t.Context(), &pb.DefragmentRequest{})
		harness.Must(t, err)
		m.awaitValue(t, 1, "etcd_server_has_leader")
		m.awaitValue(t, 1<<30, "etcd_server_quota_backend_bytes")
		for _, name := range []string{"etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes",
			"etcd_network_peer_sent_bytes_total", "etcd_network_peer_received_bytes_total", "process_resident_memory_bytes"} {
			floor := 1e6 // the bytes written
			if strings.HasPrefix(name, "etcd_network") && m != follower {
				floor = 0
			}
			m.awaitAbove(t, floor, name)
		}
		for _, name := range []string{"etcd_disk_wal_fsync_duration_seconds_count",
			"etcd_disk_backend_commit_duration_seconds_count", "etcd_server_leader_changes_seen_total"} {
			m.awaitAbove(t, 0, name)
		}
		for _, peer := range r.members {
			if peer != m {
				m.awaitAbove(t, 0, "etcd_network_peer_round_trip_time_seconds_count", fmt.Sprintf(`To="%x"`, peer.id))
			}
		}
		harness.Await(t, "the proposal gauges are the Raft index", func() bool {
			index := float64(m.status(t).RaftIndex)
			return m.sum(t, "etcd_server_proposals_committed_total") == index && m.sum(t, "etcd_server_proposals_applied_total") == index
		})
	}
}

// expectSendFailures checks that the leader keeps counting failures towards a dead member on an idle cluster, and
// towards no other. etcdMembersDown needs that where the member's scrape target has disappeared.
func expectSendFailures(t *testing.T, leader, alive, dead mixinMember) {
	const failures = "etcd_network_peer_sent_failures_total"
	toAlive, toDead := fmt.Sprintf(`To="%x"`, alive.id), fmt.Sprintf(`To="%x"`, dead.id)
	before := leader.sum(t, failures, toAlive)
	leader.awaitAbove(t, leader.sum(t, failures, toDead)+20, failures, toDead)
	if after := leader.sum(t, failures, toAlive); after != before {
		t.Errorf("%v failures towards a running member", after-before)
	}
	leader.awaitValue(t, 1, "etcd_server_has_leader")
	alive.awaitValue(t, 1, "etcd_server_has_leader")
}

func (r *mixinRun) followerDies(t *testing.T) {
	r.leaderFirst(t, 3)
	r.members[2].Kill()
	expectSendFailures(t, r.members[0], r.members[1], r.members[2])
	for name, family := range read(t, r.members[0].ClientURL).families {
		if slices.Contains(mixinFamilies, name) {
			r.seen["shape: "+name] = shape(family)
		}
	}
	harness.Must(t, r.members[2].Start())
}

func (r *mixinRun) leaderDies(t *testing.T) {
	const changes = "etcd_server_leader_changes_seen_total"
	r.leaderFirst(t, 3)
	survivor := r.members[1]
	termBefore, changesBefore := survivor.status(t).RaftTerm, survivor.sum(t, changes)
	r.members[0].Kill()
	r.members[0], r.members[2] = r.members[2], r.members[0]
	survivor.awaitAbove(t, changesBefore, changes)
	r.leaderFirst(t, 2)
	// Losing the leader is not a change. A term has at most one leader.
	if count, terms := survivor.sum(t, changes)-changesBefore, survivor.status(t).RaftTerm-termBefore; count > float64(terms) {
		t.Errorf("%v leader changes in %d terms", count, terms)
	}
	expectSendFailures(t, r.members[0], r.members[1], r.members[2])
}

func (r *mixinRun) quorumIsLost(t *testing.T) {
	last := r.members[0]
	requireLeader := clientv3.WithRequireLeader(t.Context())
	fails := func(err error) {
		if err == nil {
			t.Error("a call succeeded without a quorum")
		}
	}
	r.record(t, "quorum loss", last, func() {
		stream := last.watch(requireLeader, t)
		r.members[1].Kill()
		last.awaitValue(t, 0, "etcd_server_has_leader")
		_, err := stream.Recv()
		fails(err)
	})
	r.record(t, "write that requires a leader", last, func() { fails(last.put(requireLeader, nil)) })
	r.record(t, "write and read without a quorum", last, func() {
		written := make(chan error)
		go func() { written <- last.put(t.Context(), nil) }()
		_, err := pb.NewKVClient(last.conn).Range(t.Context(), &pb.RangeRequest{Key: []byte("key")})
		fails(err)
		fails(<-written)
	})
	harness.Must(t, r.members[1].Start())
	last.awaitValue(t, 1, "etcd_server_has_leader")
}

func runMixinSteps(t *testing.T, kind harness.Kind, seen map[string]string) {
	servers := harness.StartCluster(t, harness.Options{Kind: kind, Flags: []string{
		"--metrics=extensive", "--quota-backend-bytes=1073741824", "--election-timeout=3000"}}, 3)
	r := &mixinRun{seen: seen}
	for _, server := range servers {
		m := mixinMember{Server: server, conn: harness.MustDial(t, server)}
		m.id = m.status(t).Header.MemberId
		r.members = append(r.members, m)
	}
	for i, step := range []func(*testing.T){r.healthy, r.followerDies, r.leaderDies, r.quorumIsLost} {
		started := time.Now()
		step(t)
		t.Logf("step %d took %s", i+1, time.Since(started).Round(time.Second))
	}
}

func TestMixinMetricsAreEtcds(t *testing.T) {
	t.Parallel()
	theirs, ours := map[string]string{}, map[string]string{}
	if !t.Run("cluster", func(t *testing.T) {
		for kind, seen := range map[harness.Kind]map[string]string{harness.Etcd: theirs, harness.Native: ours} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				runMixinSteps(t, kind, seen)
			})
		}
	}) {
		return
	}
	for _, name := range mixinFamilies {
		if theirs["shape: "+name] == "" {
			t.Errorf("etcd has no %s", name)
		}
	}
	all := maps.Clone(theirs)
	maps.Copy(all, ours)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if ours[key] != theirs[key] {
			t.Errorf("%s\nhere %s\netcd %s", key, ours[key], theirs[key])
		}
	}
}
