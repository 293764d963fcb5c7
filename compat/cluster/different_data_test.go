package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

const (
	differs        = "has different data"
	allAgree       = "all peers have the same data"
	differingPeers = "keelson_peers_with_different_data"
)

var bumpFlags = []string{"--bump-revision=1000000000", "--mark-compacted"}

// snapshot saves one of the first member, which has applied every write of f.put.
func (f *fleet) snapshot() string {
	f.t.Helper()
	file := filepath.Join(f.t.TempDir(), "snapshot.db")
	harness.Execute(f.t, harness.MustValue(harness.Tool("etcdctl"))(f.t), "--endpoints="+f.members[0].ClientURL,
		"snapshot", "save", file)
	return file
}

// restore replaces a stopped member's directory, under the cluster's old token.
func (f *fleet) restore(m *member, snapshot string, flags ...string) {
	f.t.Helper()
	harness.Must(f.t, os.RemoveAll(m.DataDir))
	harness.Execute(f.t, append([]string{harness.MustValue(harness.Tool("etcdutl"))(f.t), "snapshot", "restore", snapshot,
		"--name=" + m.Name, "--data-dir=" + m.DataDir, "--initial-cluster=" + f.initialCluster(),
		"--initial-advertise-peer-urls=" + m.PeerURL}, flags...)...)
}

func (f *fleet) killAll() {
	for _, m := range f.members {
		m.Kill()
	}
}

// doctorOfCluster returns the report, whatever its exit code: a test cluster always has some warning.
func (m *member) doctorOfCluster() string {
	output, _ := exec.Command(m.Binary, "doctor", "--cluster", "--endpoints="+m.ClientURL).CombinedOutput()
	return string(output)
}

func (m *member) awaitDifferingPeers(t *testing.T, want float64) {
	t.Helper()
	harness.Eventually(t, func() error {
		got, err := m.Metric(differingPeers)
		return harness.Expect(err == nil && got == want, "%s of %s is %v, not %v: %v", differingPeers, m.Name, got, want, err)
	})
}

// TestOneRestoredMemberIsRefused restores one member under the old token. Raft replayed the cluster's log on its snapshot,
// and it served other revisions than its peers.
func TestOneRestoredMemberIsRefused(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"bumped": bumpFlags, "as it was": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, harness.Native, 3)
			restored := f.members[2]
			f.put("key", "old")
			snapshot := f.snapshot()
			f.put("key", "new")
			f.sameHash()
			f.killAll()
			f.restore(restored, snapshot, flags...)
			harness.Must(t, harness.StartAll(serversOf(f.others(restored))...))
			restored.expectRefusal(t, "was restored from a snapshot", differs)
			restored.expectRefusal(t, "was restored from a snapshot", differs)
			f.put("key", "newer")
		})
	}
}

// TestDifferentSnapshotsAreRefused restores members from two snapshots that have the same revision. The odd one must not get
// its data into the backup either.
func TestDifferentSnapshotsAreRefused(t *testing.T) {
	t.Parallel()
	f, other := newFleet(t, harness.Native, 3), newFleet(t, harness.Native, 2)
	f.put("key", "one")
	other.put("key", "two")
	snapshots := []string{f.snapshot(), other.snapshot()}
	f.killAll()
	for i, m := range f.members {
		f.restore(m, snapshots[i/2], bumpFlags...)
	}
	odd, backups := f.members[2], t.TempDir()
	odd.Flags = append(odd.Flags, "--backup-url="+backups, "--backup-archive-interval=100ms")
	harness.Must(t, harness.StartAll(serversOf(f.members[:2])...))
	odd.expectRefusal(t, "was restored from a snapshot", "its hash at revision")
	if files := harness.MustValue(os.ReadDir(backups))(t); len(files) != 0 {
		t.Errorf("it has written a backup: %v", files)
	}

	f.killAll()
	for _, m := range f.members {
		f.restore(m, snapshots[0], bumpFlags...)
	}
	harness.Must(t, harness.StartAll(f.Servers()...))
	odd.expectValue(t, "key", "one")
}

// TestSnapshotsWithOtherUsersAreRefused restores from two snapshots that have the same keys.
func TestSnapshotsWithOtherUsersAreRefused(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	f.put("key", "value")
	earlier := f.snapshot()
	harness.MustValue(f.members[0].client.RoleAdd(t.Context(), "reader"))(t)
	later := f.snapshot()
	f.killAll()
	for i, snapshot := range []string{later, later, earlier} {
		f.restore(f.members[i], snapshot)
	}
	harness.Must(t, harness.StartAll(serversOf(f.members[:2])...))
	f.members[2].expectRefusal(t, "was restored from a snapshot", "its authentication is")
}

// TestEqualMembersReportNothing restores a mixed cluster as the manual says, and restarts its members under writes and
// compactions.
func TestEqualMembersReportNothing(t *testing.T) {
	t.Parallel()
	f := newMixedFleet(t, []harness.Kind{harness.Etcd, harness.Native, harness.Native})
	f.put("key", "value")
	snapshot := f.snapshot()
	f.killAll()
	for _, m := range f.members {
		f.restore(m, snapshot, bumpFlags...)
	}
	// With only these two, the member's quorum needs etcd's hash.
	harness.Must(t, harness.StartAll(serversOf(f.members[:2])...))
	harness.Must(t, f.members[2].Start())
	f.expectAgreement()
}

// TestUpgradeFromEtcdReportsNothing replaces two members of etcd 3.6 in place.
func TestUpgradeFromEtcdReportsNothing(t *testing.T) {
	t.Parallel()
	f := newFleet(t, old, 3)
	f.put("key", "value")
	f.compact()
	for _, m := range f.members[1:] {
		harness.Must(t, m.Stop())
		m.Kind, m.Binary = harness.Native, harness.MustValue(harness.KeelsonBinary())(t)
		harness.Must(t, m.Start())
	}
	f.expectAgreement()
}

// expectAgreement restarts the members but the first, while a client writes, deletes and compacts.
func (f *fleet) expectAgreement() {
	f.t.Helper()
	var stop atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		client := f.members[0].client
		// Requests fail while the leader restarts, which does not matter here.
		for i := 0; !stop.Load(); i++ {
			ctx, cancel := context.WithTimeout(context.Background(), recovery)
			_, _ = client.Put(ctx, fmt.Sprint("busy/", i%7), "value")
			if deleted, err := client.Delete(ctx, fmt.Sprint("busy/", i%5)); err == nil && i%50 == 0 {
				_, _ = client.Compact(ctx, deleted.Header.Revision)
			}
			cancel()
		}
	}()
	defer func() { stop.Store(true); <-done }()
	for _, m := range f.members[1:] {
		harness.Must(f.t, m.Stop())
		agreed := strings.Count(m.Log(), allAgree)
		harness.Must(f.t, m.Start())
		harness.Await(f.t, "a comparison with all peers", func() bool { return strings.Count(m.Log(), allAgree) > agreed })
	}
	harness.Eventually(f.t, func() error {
		report := f.members[1].doctorOfCluster()
		if strings.Contains(report, differs) {
			return harness.Permanent(fmt.Errorf("doctor reports:\n%s", report))
		}
		return harness.Expect(strings.Contains(report, "The hash matches that of 2 peers"), "doctor reports:\n%s", report)
	})
	for _, m := range f.members[1:] {
		if strings.Contains(m.Log(), differs) {
			f.t.Errorf("%s reports a difference:\n%s", m.Name, m.LogTail(4000))
		}
	}
}

// TestDifferentDataIsReported starts a member with a changed value, which no restore explains. It is named, and the report
// ends with its removal.
func TestDifferentDataIsReported(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	healthy, spoiled := f.members[0], f.members[2]
	f.spoilMember(spoiled)
	spoiled.dropSum(t)
	harness.Must(t, spoiled.Start())
	harness.Must(t, healthy.Restart())
	spoiled.awaitDifferingPeers(t, 2)
	healthy.awaitDifferingPeers(t, 1)
	harness.Must(t, spoiled.AwaitLog("a peer "+differs, recovery))
	harness.Eventually(t, func() error {
		report := healthy.doctorOfCluster()
		return harness.Expect(strings.Contains(report, fmt.Sprintf("%s (%x) %s", spoiled.Name, spoiled.id, differs)), "%s", report)
	})
	f.remove(spoiled)
	healthy.awaitDifferingPeers(t, 0)
}

// TestAMemberOutsideItsQuorumServesOnlyInspection has a member with a changed value. It logged the difference, and went on
// giving that value to linearizable reads.
func TestAMemberOutsideItsQuorumServesOnlyInspection(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	healthy, spoiled := f.members[0], f.members[2]
	f.spoilMember(spoiled)
	spoiled.dropSum(t)
	harness.Must(t, spoiled.Start())
	harness.Must(t, spoiled.AwaitLog("a quorum agrees on other data", recovery))
	expectOnlyInspection := func() {
		kv := pb.NewKVClient(harness.MustDial(t, spoiled.Server))
		_, err := kv.Range(t.Context(), &pb.RangeRequest{Key: []byte("key")})
		expectRefusal(t, err, "other data than a quorum")
		_, err = kv.Put(t.Context(), &pb.PutRequest{Key: []byte("other")})
		expectRefusal(t, err, "other data than a quorum")
		own := harness.MustValue(kv.Range(t.Context(), &pb.RangeRequest{Key: []byte("key"), Serializable: true}))(t)
		harness.Must(t, harness.Expect(string(own.Kvs[0].Value) == "the wrong value", "it has %v", own.Kvs))
		ready := harness.MustValue(http.Get(spoiled.ClientURL + "/readyz"))(t)
		defer ready.Body.Close()
		harness.Must(t, harness.Expect(ready.StatusCode == http.StatusServiceUnavailable, "/readyz: %s", ready.Status))
	}
	expectOnlyInspection()

	// The healthy members must not take the difference for their own, and the odd one must not lead them.
	harness.Must(t, healthy.Restart())
	healthy.awaitDifferingPeers(t, 1)
	healthy.expectValue(t, "key", "the right value")
	harness.Retry(t, func(ctx context.Context) error {
		_, err := f.leader().client.MoveLeader(ctx, spoiled.id)
		return err
	})
	harness.Await(t, "another leader", func() bool { return f.leader() != spoiled })

	// With one peer down, nothing can be compared with a quorum, and the restart must not end the exclusion.
	healthy.Kill()
	harness.Must(t, spoiled.Restart())
	expectOnlyInspection()

	// The operator may still decide for its data.
	f.killAll()
	spoiled.Flags = append(spoiled.Flags, "--force-new-cluster")
	harness.Must(t, spoiled.Start())
	spoiled.expectValue(t, "key", "the wrong value")
}

// TestTwoMembersThatDifferGoOn has no quorum that could say which of them is right.
func TestTwoMembersThatDifferGoOn(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 2)
	spoiled := f.members[1]
	f.spoilMember(spoiled)
	spoiled.dropSum(t)
	harness.Must(t, spoiled.Start())
	spoiled.awaitDifferingPeers(t, 1)
	spoiled.expectValue(t, "key", "the wrong value")
}

// TestMembersSetBackToDifferentMoments starts two older copies first. The third has committed other entries at the indexes
// that they go on with. It neither served nor ended, and acknowledged those indexes.
func TestMembersSetBackToDifferentMoments(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	newest, copies := f.members[2], t.TempDir()
	f.put("key", "early")
	f.sameHash()
	f.killAll()
	for _, m := range f.others(newest) {
		copyDirectory(t, m.DataDir, filepath.Join(copies, m.Name))
	}
	f.startAll()
	for i := range 50 {
		f.put("key", fmt.Sprint(i))
	}
	f.sameHash()
	lostTerm := harness.MustValue(newest.status())(t).RaftTerm
	harness.Must(t, newest.Stop())
	f.killAll()
	for _, m := range f.others(newest) {
		copyDirectory(t, filepath.Join(copies, m.Name), m.DataDir)
	}
	// Each start begins a term. Within the same term, only the comparison of hashes would show the conflict.
	for term := uint64(0); term <= lostTerm+1; term = harness.MustValue(f.members[0].status())(t).RaftTerm {
		f.killAll()
		harness.Must(t, harness.StartAll(serversOf(f.others(newest))...))
	}
	newest.expectRefusal(t, "histories have diverged", "keep its data directory")
}
