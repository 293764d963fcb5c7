package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

const (
	bootstrapped = "has already been bootstrapped"
	upgradeFirst = "upgrade every member to etcd 3.6 first (by way of 3.5.20 or later), or move the data with `keelson migrate`"
)

func expectRefusal(t *testing.T, err error, reason string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		t.Fatalf("expected a refusal with %q, got: %v", reason, err)
	}
}

func (m *member) startInBackground() <-chan error {
	result := make(chan error, 1)
	go func() { result <- m.Start() }()
	return result
}

func (m *member) wipe(t *testing.T) {
	t.Helper()
	m.Kill()
	harness.Must(t, os.RemoveAll(m.DataDir))
}

// Two wiped members took their old IDs and formed an empty cluster beside the survivor.
func TestWipedMembersAreRefused(t *testing.T) {
	t.Parallel()
	for _, survivor := range []harness.Kind{harness.Native, harness.Etcd} {
		f := newMixedFleet(t, []harness.Kind{survivor, harness.Native, harness.Native})
		f.sameHash()
		a, b := f.members[1], f.members[2]
		a.wipe(t)
		b.wipe(t)
		for _, state := range []string{"new", "new", "existing"} {
			a.Flags = append(a.Flags, "--initial-cluster-state="+state)
			other := b.startInBackground()
			expectRefusal(t, a.Start(), bootstrapped)
			expectRefusal(t, <-other, bootstrapped)
		}
	}
}

// After a power cut the wiped member may be the first to start, when nobody can tell it who it was.
func TestAWipedMemberWaitsForItsPeers(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	f.sameHash()
	for _, m := range f.members {
		harness.Must(t, m.Stop())
	}
	wiped := f.members[0]
	wiped.wipe(t)
	harness.Must(t, os.Remove(wiped.LogFile))
	result := wiped.startInBackground()
	harness.Must(t, wiped.AwaitLog("1 of 3 initial members are up", recovery))
	second := f.members[1].startInBackground()
	expectRefusal(t, <-result, bootstrapped)
	harness.Must(t, f.members[2].Start())
	harness.Must(t, <-second)
}

// The first member of a kubeadm cluster names only itself in --initial-cluster.
func TestAWipedFirstMemberIsRefused(t *testing.T) {
	t.Parallel()
	f := &fleet{t: t}
	first := f.prepare(harness.Native)
	first.PeerURL = strings.Replace(first.PeerURL, "127.0.0.1", "127.0.0.2", 1)
	f.members = []*member{first}
	f.startAll()
	f.add(harness.Etcd)
	f.add(harness.Native)
	// The followers must know that the promotion is committed, or the old quorum of two still holds.
	f.putKeys("k", 1)
	f.sameHash()
	first.wipe(t)
	expectRefusal(t, first.Start(), bootstrapped)

	f.expel(first)
	harness.Retry(t, func(ctx context.Context) error {
		_, err := f.members[0].client.MemberAddAsLearner(ctx, []string{first.PeerURL})
		return err
	})
	expectRefusal(t, first.Start(), "join it with --initial-cluster-state=existing")
}

func TestAMemberJoinsByOtherNamesOfTheSameAddresses(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 1)
	m := f.prepare(harness.Native)
	_, err := f.members[0].client.MemberAddAsLearner(t.Context(), []string{m.PeerURL})
	harness.Must(t, err)
	f.members = append(f.members, m)
	m.Flags = append(m.Flags, "--initial-cluster-state=existing",
		"--initial-cluster="+strings.ReplaceAll(f.initialCluster(), "127.0.0.1", "localhost"))
	harness.Must(t, m.Start())
}

// A join hung silently, and a member on such a directory took itself for the only voter.
func TestEtcd35IsRefusedAndCanBeMigrated(t *testing.T) {
	t.Parallel()
	f := newFleet(t, unsupported, 1)
	first := f.members[0]
	f.putKeys("k", 20)
	joiner := f.prepare(harness.Native)
	_, err := first.client.MemberAddAsLearner(t.Context(), []string{joiner.PeerURL})
	harness.Must(t, err)
	joiner.Flags = []string{"--initial-cluster-state=existing",
		fmt.Sprintf("--initial-cluster=%s,%s=%s", f.initialCluster(), joiner.Name, joiner.PeerURL)}
	expectRefusal(t, joiner.Start(), upgradeFirst)
	if _, err := os.Stat(joiner.DataDir); !os.IsNotExist(err) {
		t.Errorf("the refused join left a data directory: %v", err)
	}

	harness.Must(t, first.Stop())
	before, err := os.ReadFile(first.database())
	harness.Must(t, err)
	first.Binary = joiner.Binary
	for range 2 {
		expectRefusal(t, first.Start(), upgradeFirst)
	}
	if after, err := os.ReadFile(first.database()); err != nil || !slices.Equal(before, after) {
		t.Errorf("the refused start changed the database file: %v", err)
	}
	folder := t.TempDir()
	mustRun(t, joiner.Binary, "migrate", "--from", "native:"+first.DataDir, "--to", "native:"+filepath.Join(folder, "data"))
	if got := keysServedFrom(t, folder); got != 20 {
		t.Errorf("%d of 20 keys were migrated", got)
	}
}
