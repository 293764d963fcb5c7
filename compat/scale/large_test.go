// Takes a store of eight times the memory limit through its life, with a bound on each server's anonymous memory.

package scale

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

type largeStore struct {
	*dataset
	sizes   sizes
	server  *harness.Server
	client  *clientv3.Client
	memory  *sampler
	loaded  int64 // the revision at which each key had its first version
	updated []int // the keys that were then written again
}

func newLargeStore(t *testing.T, z sizes, options harness.Options) *largeStore {
	l := &largeStore{dataset: newDataset(t, z.store), sizes: z, server: harness.PrepareForTest(t, options)}
	l.memory = sampleServer(t, l.server, z.bound)
	harness.Must(t, l.server.Start())
	l.client = harness.Connect(t, l.server)
	return l
}

// step runs a subtest. Later steps depend on its writes, so a failure other than of the memory bound ends the test.
func (l *largeStore) step(t *testing.T, name string, do func(*testing.T)) {
	completed := true // if -run or -skip leaves it out
	t.Run(name, func(t *testing.T) {
		completed = false
		defer l.memory.check(t)
		do(t)
		expectNoAlarm(t, l.client)
		completed = true
	})
	if !completed {
		t.FailNow()
	}
}

func (l *largeStore) startAndServe(t *testing.T) {
	l.step(t, "load", l.load)
	l.step(t, "restart", l.killAndStart)
	for _, read := range []struct {
		name string
		do   func(*testing.T)
	}{
		{"get", l.getSample},
		{"list", func(t *testing.T) { l.list(t, l.client, l.keys()/4) }},
		{"range stream", l.streamAll},
		{"past watch", l.watchHistory},
		{"live watch", l.watchUpdates},
		{"compare", l.compareValues},
		{"ignore value", l.ignoreValues},
	} {
		l.step(t, read.name, func(t *testing.T) { expectColdReads(t, l.server, func() { read.do(t) }) })
	}
}

func TestNative(t *testing.T) {
	shareMachine(t)
	z := largeSizes(t)
	l := newLargeStore(t, z, z.options(harness.Native))
	l.startAndServe(t)
	l.step(t, "compact", l.compact)
	l.step(t, "snapshot", l.saveSnapshot)
	l.step(t, "backup", l.backUp)
	l.step(t, "follower", l.addFollower)
}

func TestSQL(t *testing.T) {
	shareMachine(t)
	for _, kind := range harness.Turn(t, harness.Seed(t), harness.SQLBackends...) {
		t.Run(string(kind), func(t *testing.T) {
			z := largeSizes(t)
			options := z.options(kind)
			if kind.Remote() {
				options.Database = harness.MustValue(harness.StartDatabase(t, kind).CreateDatabase())(t)
			}
			newLargeStore(t, z, options).startAndServe(t)
		})
	}
}

func (l *largeStore) load(t *testing.T) {
	l.writeAll(t, l.client)
	l.loaded, l.updated = revision(t, l.client), l.sample(l.keys()/16, 0)
	l.write(t, l.client, l.updated)
}

func (l *largeStore) killAndStart(t *testing.T) {
	before := hashKV(t, l.client, 0)
	l.server.Kill()
	started := time.Now()
	harness.Must(t, l.server.Start())
	t.Logf("ready after %v", time.Since(started))
	l.client.ActiveConnection().ResetConnectBackoff()
	expectHash(t, "the restarted server", hashKV(t, l.client, 0), before)
	if l.server.Kind == harness.Native && !strings.Contains(l.server.Log(), "loaded the database file") {
		t.Error("the log does not report the load")
	}
}

func (l *largeStore) getSample(t *testing.T) { l.get(t, l.client, l.sample(l.keys()/50, 1)) }

// compact also has the file rewritten, which moves every value.
func (l *largeStore) compact(t *testing.T) {
	compact(t, l.client, revision(t, l.client))
	if _, err := l.client.Get(bounded(t), key(0), clientv3.WithRev(l.loaded)); !errors.Is(err, rpctypes.ErrCompacted) {
		t.Errorf("reading a compacted revision: %v", err)
	}
	before, size := hashKV(t, l.client, 0), stat(t, databaseFile(l.server)).Size()
	defragment(t, l.client)
	if now := stat(t, databaseFile(l.server)).Size(); now >= size {
		t.Errorf("the file has %d bytes, and had %d with the compacted rows", now, size)
	}
	expectHash(t, "the defragmented store", hashKV(t, l.client, 0), before)
	expectColdReads(t, l.server, func() { l.get(t, l.client, l.sample(l.keys()/50, 5)) })
}

func (l *largeStore) saveSnapshot(t *testing.T) {
	harness.Must(t, l.put(l.client, 0)) // etcd has no hash of the compacted revision itself
	path, want := filepath.Join(t.TempDir(), "snapshot.db"), hashKV(t, l.client, 0)
	runTool(t, "etcdctl", "--endpoints="+l.server.ClientURL, "snapshot", "save", path)
	if got := fileRevision(t, path); got != want.HashRevision {
		t.Errorf("the snapshot has revision %d, want %d", got, want.HashRevision)
	}
	expectHash(t, "the snapshot", fileHash(t, path), want)
}

// backUp waits for the full backup that starts a timeline.
func (l *largeStore) backUp(t *testing.T) {
	flags, destination := l.server.Flags, "--backup-url="+t.TempDir()
	want := revision(t, l.client)
	l.server.Flags = append(slices.Clone(flags), destination)
	harness.Must(t, l.server.Restart())
	harness.Must(t, harness.Poll(patience(), func() error {
		if metric(t, l.server, "keelson_backup_archived_revision") < float64(want) {
			return errors.New("there is no full backup")
		}
		return nil
	}))
	l.server.Flags = flags
	harness.Must(t, l.server.Restart())
	l.client.ActiveConnection().ResetConnectBackoff()

	var list struct {
		Timelines []struct{ Full []struct{ Revision int64 } }
	}
	output := run(t, l.server.Binary, "backup", "list", destination, "-o", "json")
	harness.Must(t, json.Unmarshal(output, &list))
	if len(list.Timelines) != 1 || len(list.Timelines[0].Full) != 1 || list.Timelines[0].Full[0].Revision != want {
		t.Fatalf("want one full backup of revision %d: %s", want, output)
	}
	runBounded(t, l.sizes.bound, l.server.Binary, "backup", "verify", destination)
	if !harness.Proving() { // a restore needs disk space for three more copies
		l.restore(t, destination)
	}
}

// The command sizes its cache by the machine's memory, so only the restored server is held to the bound.
func (l *largeStore) restore(t *testing.T, destination string) {
	restored := harness.PrepareForTest(t, l.sizes.options(harness.Native))
	run(t, restored.Binary, "restore", destination, "--to=native:"+restored.DataDir, "--initial-advertise-peer-urls="+restored.PeerURL)
	defer sampleServer(t, restored, l.sizes.bound).check(t)
	harness.Must(t, restored.Start())
	l.get(t, harness.Connect(t, restored), l.sample(l.keys()/50, 7))
}

// addFollower has a new member join as a learner, which the leader promotes only once it has caught up.
func (l *largeStore) addFollower(t *testing.T) {
	options := l.sizes.options(harness.Native)
	options.Name = "follower"
	follower := harness.PrepareForTest(t, options)
	follower.Flags = append(follower.Flags, "--initial-cluster-state=existing",
		fmt.Sprintf("--initial-cluster=%s=%s,follower=%s", l.server.Name, l.server.PeerURL, follower.PeerURL))
	defer sampleServer(t, follower, l.sizes.bound).check(t)
	added, err := l.client.MemberAddAsLearner(bounded(t), []string{follower.PeerURL})
	harness.Must(t, err)

	first, stop := revision(t, l.client), l.keepWriting(t, l.client, 4*time.Millisecond)
	snapshotsSent := func() int { return strings.Count(l.server.Log(), "sending a snapshot to a member") }
	go func() { // a follower that never catches up would otherwise fill the disk
		for tick := time.Tick(time.Second); t.Context().Err() == nil && snapshotsSent() < 2; {
			<-tick
		}
		stop()
	}()
	harness.Must(t, follower.Start())
	harness.Must(t, follower.AwaitLog("received a snapshot", patience()))
	c := harness.Connect(t, follower)
	for range 3 { // the target moves, so reaching it once could be luck
		target := revision(t, l.client)
		harness.Must(t, harness.Poll(patience(), func() error {
			status, err := c.Status(bounded(t), follower.ClientURL)
			if err == nil && status.Header.Revision < target {
				err = fmt.Errorf("the follower is at revision %d of %d", status.Header.Revision, target)
			}
			return err
		}))
	}
	stop()
	t.Logf("%d writes during the catch-up", revision(t, l.client)-first)
	harness.Must(t, harness.Poll(patience(), func() error {
		_, err := l.client.MemberPromote(bounded(t), added.Member.ID)
		return err
	}))
	_, err = harness.AwaitLeader([]*harness.Server{l.server, follower}, patience())
	harness.Must(t, err)

	sent, received := snapshotsSent(), strings.Count(follower.Log(), "received a snapshot")
	if sent != 1 || received != 1 {
		t.Errorf("%d snapshots were sent and %d received, want one", sent, received)
	}
	expectHash(t, "the follower", hashKV(t, c, 0), hashKV(t, l.client, 0))
	expectColdReads(t, follower, func() { l.get(t, c, l.sample(l.keys()/50, 6)) })
}
