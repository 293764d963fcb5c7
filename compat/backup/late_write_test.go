package backup

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"keelson/compat/harness"
)

// holdHead returns a function that writes the present head of the only timeline again, as a delayed request does.
func (d destination) holdHead() (arrive func()) {
	d.t.Helper()
	path := filepath.Join(d.url, d.unbroken().Name, "head.json")
	content := harness.MustValue(os.ReadFile(path))(d.t)
	return func() {
		harness.Must(d.t, os.WriteFile(path+".late", content, 0o600))
		harness.Must(d.t, os.Rename(path+".late", path))
	}
}

// writeAndCompact archives three revisions one by one, and returns the keys of each.
func writeAndCompact(t *testing.T, server *harness.Server) map[int64]keys {
	t.Helper()
	client := connect(t, server)
	states := map[int64]keys{}
	var revision int64
	for i := range 3 {
		revision = put(t, client, "key", fmt.Sprint(i))
		states[revision] = readKeys(t, client)
		awaitArchived(t, server, revision)
	}
	compact(t, client, revision)
	return states
}

// TestLateHead delivers an old head after a compaction. The writer used to continue that one with a gap, which made the last
// archived revision unrestorable.
func TestLateHead(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	awaitArchived(t, server, put(t, client, "key", "first"))
	arrive := d.holdHead()
	states := writeAndCompact(t, server)
	// The writer may replace it before it has read it.
	harness.Eventually(t, func() error {
		arrive()
		return server.AwaitLog("ignoring a late write of the backup head", time.Second)
	})
	awaitArchived(t, server, put(t, client, "key", "after"))
	if gaps := metric(server, "keelson_backup_gaps_total"); gaps != 0 {
		t.Fatalf("the writer has counted %v gaps", gaps)
	}
	d.unbroken()
	for revision, wanted := range states {
		d.expectRestore(harness.Native, wanted, toRevision(revision))
	}
}

// TestGapAfterALateHead adds what a member writes if it has seen only the late head, and its next revisions are compacted: a
// chain that begins after a gap. What the previous writer had archived must stay restorable, by revision and by time.
func TestGapAfterALateHead(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	awaitArchived(t, server, put(t, client, "key", "first"))
	arrive := d.holdHead()
	changes := filepath.Join(d.url, d.unbroken().Name, "changes", "*.log")
	kept := len(harness.MustValue(filepath.Glob(changes))(t))
	states := writeAndCompact(t, server)
	wanted := readKeys(t, client)

	// Without these files, the writer does not know the head to be late.
	hidden := harness.MustValue(filepath.Glob(changes))(t)[kept:]
	for _, path := range hidden {
		harness.Must(t, os.Rename(path, path+".hidden"))
	}
	harness.Await(t, "a gap", func() bool {
		if len(harness.MustValue(filepath.Glob(changes))(t)) > kept {
			return true
		}
		arrive()
		return false
	})
	awaitMetric(t, server, "keelson_backup_gaps_total", 1)
	awaitArchived(t, server, put(t, client, "key", "after"))
	harness.Must(t, server.Stop())
	for _, path := range hidden {
		harness.Must(t, os.Rename(path+".hidden", path))
	}
	d.verify()
	var last restored
	for _, revision := range slices.Sorted(maps.Keys(states)) {
		last = d.expectRestore(harness.Native, states[revision], toRevision(revision))
	}
	d.expectRestore(harness.Native, wanted, toTime(last.Time))
	if listed := d.list()[0].Restorable[0]; listed.Last < last.Revision {
		t.Fatalf("revision %d is not listed: %+v", last.Revision, listed)
	}
}

// TestDestinationIsSetBack loses the newest segments with the head, so that head is no late write, and has to be continued.
func TestDestinationIsSetBack(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	awaitArchived(t, server, put(t, client, "key", "first"))
	arrive := d.holdHead()
	changes := filepath.Join(d.url, d.unbroken().Name, "changes", "*.log")
	kept := len(harness.MustValue(filepath.Glob(changes))(t))
	lost := put(t, client, "key", "lost")
	awaitArchived(t, server, lost)
	wanted := readKeys(t, client)
	for _, path := range harness.MustValue(filepath.Glob(changes))(t)[kept:] {
		harness.Must(t, os.Remove(path))
	}
	harness.Await(t, "the lost segment to be archived again", func() bool {
		if len(harness.MustValue(filepath.Glob(changes))(t)) > kept {
			return true
		}
		arrive()
		return false
	})
	d.expectRestore(harness.Native, wanted, toRevision(lost))
}
