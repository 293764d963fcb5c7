package backup

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

const asks = "choose a timeline with --timeline"

// TestSharedDestination restores to a time that only another cluster has reached, whose data used to be the result.
func TestSharedDestination(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	production, client := d.serve(harness.Native)
	staging, stagingClient := d.serve(harness.Native, "--backup-retention-count=1")
	own := d.list()[0]
	revision := put(t, client, "owner", "production")
	awaitArchived(t, production, revision)
	wanted := readKeys(t, client)
	production.Kill()
	put(t, stagingClient, "owner", "staging")
	d.backUp(staging)
	later := put(t, stagingClient, "owner", "staging")
	alarm := time.Now()
	d.awaitTime(alarm)

	production.Flags = nil
	harness.Must(t, production.Start())
	for _, target := range []string{toTime(alarm), toRevision(later), "--write-out=table"} {
		expectText(t, d.fail("restore", "--data-dir", t.TempDir(), target), asks, own.Name)
		expectText(t, d.fail("restore", "--prefix=owner", "--endpoint="+production.ClientURL, target), asks)
	}
	expectText(t, d.fail("backup", "prune", "--backup-retention-count=1"), asks)
	expectKeys(t, client, wanted)
	r := d.expectRestore(harness.Native, wanted, "--timeline="+own.Name, toRevision(revision))
	if r.Cluster != own.Cluster || r.Timeline != own.Name || r.Time.Before(own.Restorable[0].FirstTime) || r.Time.After(alarm) {
		t.Fatalf("the source is given as %+v", r)
	}
	for _, to := range [][]string{{"--data-dir", t.TempDir()}, {"--only-key=owner", "--endpoint=" + production.ClientURL}} {
		out := d.run(append([]string{"restore", "--timeline=" + own.Name}, to...)...)
		expectText(t, out.stdout+out.stderr, "revision 2 of timeline "+own.Name+": cluster "+own.Cluster+" at 20")
	}
}

// TestLineOfDescent restores from backend to backend, and never needs --timeline until a store branches off.
func TestLineOfDescent(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	states := map[time.Time]keys{}
	restoreAndServe := func(kind harness.Kind) {
		server = d.restore(d.options(kind)).Server
		harness.Must(t, server.Start())
		client = connect(t, server)
		awaitArchived(t, server, 1)
	}
	for _, kind := range slices.Backward(harness.DurableBackends) {
		put(t, client, "before", string(kind))
		states[time.Now()] = readKeys(t, client)
		harness.Must(t, server.Stop())
		restoreAndServe(kind)
	}
	awaitArchived(t, server, put(t, client, "last", ""))
	all := d.list()
	for i, each := range all[1:] {
		if len(all) != 1+len(harness.DurableBackends) || each.Parent != all[i].Name {
			t.Fatalf("expected a line with a further timeline for each restore: %+v", all)
		}
	}
	d.expectRestore(harness.Native, readKeys(t, client))
	for at, state := range states {
		d.expectRestore(harness.Native, state, toTime(at))
	}

	production := server
	restoreAndServe(harness.Native)
	awaitArchived(t, production, put(t, connect(t, production), "beside", "the drill"))
	production.Kill()
	alarm := time.Now()
	d.awaitTime(alarm)
	expectText(t, d.fail("restore", "--data-dir", t.TempDir()), asks)
	expectText(t, d.fail("restore", "--data-dir", t.TempDir(), toTime(alarm)), asks)
	for at, state := range states {
		d.expectRestore(harness.Native, state, toTime(at))
	}
}

// TestUndoneRestore goes back to the original directory after a restored store has served.
func TestUndoneRestore(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	original, client := d.serve(harness.Native)
	put(t, client, "owner", "original")
	harness.Must(t, original.Stop())
	restored := d.restore(d.options(harness.Native), toRevision(1)).Server
	harness.Must(t, restored.Start())
	awaitArchived(t, restored, put(t, connect(t, restored), "owner", "restored"))
	harness.Must(t, restored.Stop())

	harness.Must(t, original.Start())
	awaitArchived(t, original, put(t, client, "owner", "original again"))
	expectText(t, d.fail("restore", "--data-dir", t.TempDir()), asks)
	d.decode(new(any), "backup", "prune", "--remove-timeline="+d.list()[1].Name)
	d.unbroken()
	d.expectRestore(harness.Native, readKeys(t, client))
}

// TestNewestTimelineIsUnusable used to restore its parent without a word, and `verify` found no fault.
func TestNewestTimelineIsUnusable(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	put(t, client, "key", "old")
	old := readKeys(t, client)
	harness.Must(t, server.Stop())
	server = d.restore(d.options(harness.Native)).Server
	harness.Must(t, server.Start())
	awaitArchived(t, server, put(t, connect(t, server), "key", "new"))
	server.Kill()
	all := d.list()
	harness.Must(t, os.RemoveAll(filepath.Join(d.url, all[1].Name, "full")))
	expectText(t, d.fail("restore", "--data-dir", t.TempDir()), asks, all[1].Name+": no verified full backup")
	expectText(t, d.fail("backup", "verify"), all[1].Name)
	expectText(t, d.fail("backup", "prune", "--remove-timeline="+all[0].Name), "newest verified full backup")
	d.expectRestore(harness.Native, old, "--timeline="+all[0].Name)
}

// TestStoreEmptiedInPlace keeps the folder `member`, and thus the location. The empty store is no successor.
func TestStoreEmptiedInPlace(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	put(t, client, "key", "")
	harness.Must(t, server.Stop())
	for _, folder := range []string{"wal", "snap"} {
		harness.Must(t, os.RemoveAll(filepath.Join(server.DataDir, "member", folder)))
	}
	harness.StartAccepted(t, server, lacksWrites)
	d.backUp(server)
	expectText(t, d.fail("restore", "--data-dir", t.TempDir()), asks)
}

// copyStore returns a server, not started, on a copy of a stopped one's data.
func copyStore(t *testing.T, original *harness.Server, options harness.Options) *harness.Server {
	t.Helper()
	copied := harness.PrepareForTest(t, options)
	if original.Kind == harness.MySQL {
		database := harness.MustValue(harness.SharedDatabase(harness.MySQL))(t)
		dump := harness.MustValue(database.Dump(harness.DatabaseOf(original.Database), ""))(t)
		harness.MustValue(database.Exec(harness.DatabaseOf(copied.Database), dump))(t)
		return copied
	}
	if original.Kind != harness.Postgres {
		harness.Must(t, exec.Command("cp", "-a", original.DataDir, copied.DataDir).Run())
		return copied
	}
	database, name := harness.MustValue(harness.SharedPostgres())(t), harness.DatabaseOf(copied.Database)
	dump := harness.MustValue(database.Dump(harness.DatabaseOf(original.Database), "keelson"))(t)
	harness.MustValue(database.Exec(name, "CREATE SCHEMA keelson AUTHORIZATION keelson"))(t)
	harness.Must(t, database.Load(name, "keelson", dump, true))
	return copied
}

// TestCopyOfAStoppedStore starts the copy first. It used to take the timeline over and delete the original's backups.
func TestCopyOfAStoppedStore(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.DurableBackends {
		for _, name := range []string{"default", "staging"} {
			t.Run(string(kind)+"/"+name, func(t *testing.T) {
				t.Parallel()
				d := newDirectory(t)
				original, client := d.serve(kind)
				put(t, client, "owner", "original")
				d.backUp(original)
				harness.Must(t, original.Stop())
				own := d.unbroken().Name
				files := d.files(own)

				options := d.options(kind, "--backup-retention-count=1")
				options.Name = name
				copied := copyStore(t, original, options)
				harness.Must(t, copied.Start())
				d.backUp(copied)
				if name == original.Name { // it may have been moved
					awaitArchived(t, copied, put(t, connect(t, copied), "owner", "copy"))
					d.expectRestore(harness.Native, readKeys(t, connect(t, copied)))
				} else {
					expectText(t, d.fail("restore", "--data-dir", t.TempDir()), asks)
				}
				if all := d.list(); len(all) != 2 || all[1].Parent != own || !maps.Equal(d.files(own), files) {
					t.Fatalf("the copy has changed the original's timeline, or has none of its own: %+v", all)
				}

				harness.Must(t, original.Start())
				awaitArchived(t, original, put(t, client, "owner", "original again"))
				expectText(t, d.fail("restore", "--data-dir", t.TempDir()), asks)
				d.expectRestore(harness.Native, readKeys(t, client), "--timeline="+own)
			})
		}
	}
}

// move gives a stopped server a copy of its directory.
func move(t *testing.T, server *harness.Server) {
	harness.Must(t, exec.Command("cp", "-a", server.DataDir, server.DataDir+".moved").Run())
	server.DataDir += ".moved"
}

// TestCopyOfAClusterInTheSameTerm has a copy and its original each elect the same leader once. That was taken for proof
// that they are one cluster.
func TestCopyOfAClusterInTheSameTerm(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	awaitArchived(t, members[0], 1)
	own := d.unbroken().Name
	for _, member := range members {
		member.Kill()
	}
	for i, member := range members {
		move(t, member)
		member.DataDir = strings.TrimSuffix(member.DataDir, ".moved")
		if i > 0 {
			member.Flags = append(slices.Clone(member.Flags), "--election-timeout=20000", "--initial-election-tick-advance=false")
		}
	}
	harness.Must(t, harness.StartAll(members...))
	d.backUp(members[0])
	for _, member := range members {
		member.Kill()
		member.DataDir += ".moved"
	}
	files := d.files(own)
	harness.Must(t, harness.StartAll(members...))
	harness.Await(t, "a backup of the copy", func() bool {
		return d.run("backup", "now", "--endpoint="+members[1].ClientURL).code == 0
	})
	if !maps.Equal(d.files(own), files) {
		t.Fatalf("the copy has changed the original's timeline: %+v", d.list())
	}
}

// TestEqualTermProvesNothingInAnOlderTimeline shows a member what an idle copy of a cluster can see in an isolated network: the head
// moves, with the same addresses, term and leader. Such a copy used to delete the original's backups.
func TestEqualTermProvesNothingInAnOlderTimeline(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	for _, member := range members {
		awaitArchived(t, member, 1)
	}
	copied := members[2]
	harness.Must(t, copied.Stop())
	move(t, copied)
	harness.Must(t, copied.Start())
	harness.Eventually(t, func() error {
		r := d.run("backup", "now", "--endpoint="+copied.ClientURL)
		if r.code == 0 {
			t.Fatal("a member on a copy has taken the timeline over without proof")
		}
		return harness.Expect(strings.Contains(r.stderr, "not known to be a peer"), "backup now: %s", r.stderr)
	})
}

// TestMovedMembersKeepTheTimeline gives each member of a running cluster a copy of its directory, and then restarts all.
func TestMovedMembersKeepTheTimeline(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	awaitArchived(t, members[0], 1)
	name := d.unbroken().Name
	for i, member := range members {
		harness.Must(t, member.Stop())
		move(t, member)
		harness.Must(t, member.Start())
		client := connect(t, member)
		harness.Await(t, "a file of the new location", func() bool {
			_, _ = client.Put(bounded(t), "proof", "")
			writers, _ := os.ReadDir(filepath.Join(d.url, name, "writers"))
			return len(writers) > i+1 && strings.Contains(member.Log(), "found a backup timeline") &&
				d.run("backup", "now", "--endpoint="+member.ClientURL).code == 0
		})
	}
	for _, member := range members {
		member.Kill()
	}
	harness.Must(t, harness.StartAll(members[:2]...))
	client := connect(t, members[:2]...)
	awaitArchived(t, members[0], put(t, client, "key", ""))
	d.unbroken()
	d.expectRestore(harness.Native, readKeys(t, client))
}

// TestFollowersReachTheDestinationLate kills the only member that has seen the timeline. The others were in its term, and
// have the changes that it did not archive.
func TestFollowersReachTheDestinationLate(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	link := func(member *harness.Server) string { return filepath.Join(member.Dir, "link") }
	members := harness.StartCluster(t, d.options(harness.Native), 3, func(_ int, member *harness.Server) error {
		member.Flags = append(member.Flags, "--backup-url="+filepath.Join(link(member), filepath.Base(d.url)))
		return os.Symlink(link(member), link(member)) // a loop
	})
	mount := func(member *harness.Server) {
		harness.Must(t, os.Symlink(filepath.Dir(d.url), link(member)+".new"))
		harness.Must(t, os.Rename(link(member)+".new", link(member)))
	}
	mount(members[0])
	awaitArchived(t, members[0], 1)
	for _, follower := range members[1:] {
		const failures = `keelson_backup_failures_total{operation="archive"}`
		awaitMetric(t, follower, failures, metric(follower, failures)+2)
	}
	members[0].Kill()
	client := connect(t, leaderOf(t, members[1:]))
	put(t, client, "key", "compacted")
	last := put(t, client, "key", "last")
	compact(t, client, last)
	mount(members[1])
	mount(members[2])
	awaitArchived(t, members[1], last)
	d.unbroken()
}
