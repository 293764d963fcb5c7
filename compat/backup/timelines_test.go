package backup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// TestRestartsContinueTheTimeline also checks that a clean shutdown archives the last writes.
func TestRestartsContinueTheTimeline(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, client := d.serve(kind, "--backup-archive-interval=1h")
			put(t, client, "a", "1")
			stopped := put(t, client, "a", "2")
			compact(t, client, stopped)
			harness.Must(t, server.Stop())
			if last := d.unbroken().Restorable[0].Last; last != stopped {
				t.Fatalf("revision %d is archived after the shutdown at %d", last, stopped)
			}
			harness.Must(t, server.Start())
			put(t, connect(t, server), "b", "1")
			server.Kill()
			server.Flags = append(server.Flags, "--backup-archive-interval=100ms")
			harness.Must(t, server.Start())
			client = connect(t, server)
			awaitArchived(t, server, put(t, client, "c", "1"))
			if fulls := d.unbroken().Full; len(fulls) != 1 {
				t.Fatalf("expected only the first full backup: %+v", fulls)
			}
			d.expectRestore(kind, readKeys(t, client))
		})
	}
}

// TestOtherHistoriesLeaveTheTimelineAlone replaces the data under a member that keeps its URLs and its cluster ID.
func TestOtherHistoriesLeaveTheTimelineAlone(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native, "--backup-retention-count=1")
	put(t, client, "a", "original")
	snapshot := filepath.Join(d.url, d.backUp(server).Path)
	awaitArchived(t, server, put(t, client, "b", "original"))
	original := readKeys(t, client)
	harness.Must(t, server.Stop())
	name := d.unbroken().Name
	files := d.files(name)

	restore := func() {
		d.decode(new(any), append([]string{"restore", "--timeline=" + name}, storeFlags(t, server)...)...)
	}
	var revisions []int64
	for i, replace := range []func(){func() {}, func() { restoreWithEtcdutl(t, snapshot, server) }, restore, restore} {
		harness.Must(t, os.RemoveAll(server.DataDir))
		replace()
		if i == 0 {
			harness.StartAccepted(t, server, lacksWrites)
		} else {
			harness.Must(t, server.Start())
		}
		client = connect(t, server)
		for range 3 {
			put(t, client, "a", fmt.Sprint("history ", i))
		}
		revisions = append(revisions, d.backUp(server).Revision)
		harness.Must(t, server.Stop())
		if all := d.list(); len(all) != i+2 || !maps.Equal(d.files(name), files) {
			t.Fatalf("history %d changed the original timeline, or has none of its own: %+v", i, all)
		}
	}
	if revisions[2]/defaultBump != 1 || revisions[3]/defaultBump != 2 {
		t.Fatalf("the second restore must pass the revisions of the first: %v", revisions)
	}
	expectText(t, d.fail("restore", "--data-dir", t.TempDir(), "--timeline="+name,
		"--initial-cluster=default=http://127.0.0.1:1,b=http://127.0.0.1:2"), "--bump-revision=3000000000")
	expectText(t, d.fail("restore", "--data-dir", t.TempDir()), "choose a timeline with --timeline", name)
	d.expectRestore(harness.Native, original, "--timeline="+name)
}

// TestCopyDiverges writes to a copy of a data directory, beside the idle original and with the same destination. The
// copy used to take the original for dead, take its timeline over and delete its backups.
func TestCopyDiverges(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	original, client := d.serve(harness.Native)
	put(t, client, "shared", "")
	harness.Must(t, original.Stop())
	copied := copyStore(t, original, harness.Options{Kind: harness.Native})
	harness.Must(t, original.Start())
	awaitWriter(t, []*harness.Server{original})
	name := d.unbroken().Name
	fulls := d.files(name + "/full")

	// Leases advance the copy's log but not its revision, so that the original's head matches it.
	harness.Must(t, copied.Start())
	for range 10 {
		_, err := connect(t, copied).Grant(bounded(t), 3600)
		harness.Must(t, err)
	}
	copied.Flags = d.options(harness.Native, "--backup-archive-interval=5s", "--backup-retention-count=1").Flags
	harness.Must(t, copied.Restart())
	expectText(t, d.fail("backup", "now", "--endpoint="+copied.ClientURL), "its own --backup-url")
	put(t, connect(t, copied), "owner", "copy")
	harness.Must(t, copied.AwaitLog("started a new backup timeline", timeout))
	d.backUp(copied)
	all := d.list()
	if len(all) != 2 || !maps.Equal(d.files(name+"/full"), fulls) || strings.Contains(original.Log(), "leaving") {
		t.Fatalf("the copy has disturbed the original's timeline: %+v", all)
	}
	for i, server := range []*harness.Server{original, copied} {
		d.expectRestore(harness.Native, readKeys(t, connect(t, server)), "--timeline="+all[i].Name)
	}
}

// TestRepairs spoils the newest restore point while the server is down. It must notice, and provide a good one.
func TestRepairs(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(path, content string) error{
		"a lost segment": func(path, _ string) error {
			if !strings.Contains(path, "/000000000002-") {
				return nil
			}
			return os.Remove(path)
		},
		"a truncated snapshot": func(path, _ string) error {
			if !strings.HasSuffix(path, ".db") {
				return nil
			}
			return os.Truncate(path, 0)
		},
		"a damaged segment": func(path, _ string) error {
			if strings.Contains(path, "/000000000002-") {
				flipByte(t, path)
			}
			return nil
		},
		"a damaged snapshot": func(path, _ string) error {
			if strings.HasSuffix(path, ".db") {
				flipByte(t, path)
			}
			return nil
		},
		"a head from the future": func(path, content string) error {
			future := regexp.MustCompile(`"time": "\d{4}`).ReplaceAllString(content, `"time": "2199`)
			return os.WriteFile(path, []byte(future), 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, client := d.serve(harness.Native)
			awaitArchived(t, server, put(t, client, "a", ""))
			awaitArchived(t, server, put(t, client, "b", ""))
			harness.Must(t, server.Stop())
			for path, content := range d.files("") {
				harness.Must(t, spoil(filepath.Join(d.url, path), content))
			}
			harness.Must(t, server.Start())
			harness.Eventually(t, func() error {
				if strings.Count(server.Log(), "saved and verified a full backup") < 2 {
					return errors.New("no second full backup")
				}
				return nil
			})
			client = connect(t, server)
			put(t, client, "c", "")
			at := time.Now()
			d.awaitTime(at)
			all := d.list()
			d.expectRestore(harness.Native, readKeys(t, client), toTime(at), "--timeline="+all[len(all)-1].Name)
		})
	}
}

func TestRetention(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native, "--backup-retention-count=2")
	name := d.unbroken().Name
	foreign := []string{"notes.txt", name + "/full/mine.db", name + "/changes/000000000001-old.log"}
	for _, path := range foreign {
		harness.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(d.url, path)), 0o700))
		harness.Must(t, os.WriteFile(filepath.Join(d.url, path), nil, 0o600))
	}
	states := map[int64]keys{}
	var fulls []full
	for i := range 8 {
		revision := put(t, client, fmt.Sprint("key", i%3), fmt.Sprint(i))
		states[revision] = readKeys(t, client)
		awaitArchived(t, server, revision)
		if i%2 == 1 {
			fulls = append(fulls, d.backUp(server))
		}
	}
	oldest := fulls[2].Revision
	harness.Eventually(t, func() error {
		segments, err := filepath.Glob(filepath.Join(d.url, name, "changes", "*Z-*.log"))
		if err == nil && len(segments) != 3 {
			err = fmt.Errorf("expected the segments from revision %d: %v", oldest, segments)
		}
		return err
	})
	if kept := d.unbroken(); len(kept.Full) != 2 || kept.Restorable[0].First != oldest {
		t.Fatalf("expected the last two full backups: %+v", kept)
	}
	for _, path := range foreign {
		_, err := os.Stat(filepath.Join(d.url, path))
		harness.Must(t, err)
	}
	d.verify()
	for revision := oldest; revision <= fulls[3].Revision; revision++ {
		d.expectRestore(harness.Native, states[revision], toRevision(revision))
	}
	expectText(t, d.fail("restore", "--data-dir", t.TempDir(), toRevision(oldest-1)), "is outside the backups")
}

// TestFullDestination fills the file system of the backups. The only full backup must stay, and nothing be missing
// afterwards.
func TestFullDestination(t *testing.T) {
	t.Parallel()
	d, mount := newSmallDirectory(t, 4)
	server, client := d.serve(harness.Native, "--backup-retention-count=1")
	first := d.unbroken().Full
	free := fill(t, mount)
	last := put(t, client, "large", strings.Repeat("x", 100<<10))
	expectText(t, d.fail("backup", "now", "--endpoint="+server.ClientURL), "No space left on device")
	if fulls := d.unbroken().Full; len(fulls) != 1 || fulls[0].Path != first[0].Path {
		t.Fatalf("expected only the first full backup: %+v", fulls)
	}
	free()
	awaitArchived(t, server, last)
	d.verify()
	d.expectRestore(harness.Native, readKeys(t, client))
}

// TestEmptiedDestination loses the volume of the backups. The server used to begin a timeline below the mount point, and to
// report healthy backups.
func TestEmptiedDestination(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, client := d.serve(kind)
			awaitArchived(t, server, put(t, client, "a", ""))
			unmount := func() {
				harness.Must(t, server.Stop())
				harness.Must(t, os.Rename(d.url, d.url+".volume"))
				harness.Must(t, os.Mkdir(d.url, 0o700))
				harness.Must(t, server.Start())
				put(t, client, "b", "")
				harness.Await(t, "a finding", func() bool { return strings.Contains(d.doctor(server), "the destination is empty") })
				if files := d.files(""); len(files) != 0 {
					t.Fatalf("the server has written below the mount point: %v", files)
				}
			}
			unmount()
			harness.Must(t, syscall.Rename(d.url+".volume", d.url))
			awaitArchived(t, server, put(t, client, "c", ""))
			d.unbroken()

			unmount()
			d.backUp(server)
			d.awaitTime(time.Now())
			d.expectRestore(harness.Native, readKeys(t, client))
		})
	}
}

// TestRemovedFullBackups leaves the head, as when a destination is emptied just before the server replaces that.
func TestRemovedFullBackups(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	harness.Must(t, os.RemoveAll(filepath.Join(d.url, filepath.Dir(d.backUp(server).Path))))
	d.backUp(server)
	awaitMetric(t, server, "keelson_backup_gaps_total", 1)
	d.expectRestore(harness.Native, readKeys(t, client))
}
