package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"keelson/compat/harness"
)

// TestMembersStartOneTimeline has three servers reach an empty destination at the same moment, and kills them. Each used to
// start a timeline, and a restore then took them for three stores.
func TestMembersStartOneTimeline(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Native, harness.Postgres, harness.MySQL} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d, link := newDirectory(t), filepath.Join(t.TempDir(), "link")
			harness.Must(t, os.Symlink(link, link)) // a loop
			options := d.options(kind, "--backup-archive-interval=1h", "--backup-url="+filepath.Join(link, filepath.Base(d.url)))
			members := startThree(t, options)
			client := connect(t, members[0])
			put(t, client, "key", "value")
			wanted := readKeys(t, client)
			harness.Must(t, os.Symlink(filepath.Dir(d.url), link+".new"))
			harness.Must(t, os.Rename(link+".new", link))

			// Members take the timeline from each other, so any of these requests may fail.
			var requests sync.WaitGroup
			for _, member := range members {
				requests.Go(func() { d.run("backup", "now", "--endpoint="+member.ClientURL) })
			}
			requests.Wait()
			harness.Await(t, "a backup", func() bool { return d.run("backup", "now", "--endpoint="+members[0].ClientURL).code == 0 })
			for _, member := range members {
				member.Kill()
			}
			d.unbroken()
			d.expectRestore(harness.Native, wanted)
		})
	}
}

// TestClaimOfADeadMember leaves what a member does that dies while it starts a timeline. Readers must ignore that, and a
// server that stops must not wait for it until its changes are lost.
func TestClaimOfADeadMember(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native, "--backup-archive-interval=1h")
	own := d.unbroken().Name
	claim := filepath.Join(d.url, "2099"+own[len("2099"):])
	harness.Must(t, os.CopyFS(filepath.Join(claim, "writers"), os.DirFS(filepath.Join(d.url, own, "writers"))))
	expectText(t, d.fail("backup", "verify"), filepath.Base(claim)) // so far it is the remains of a lost timeline
	for _, file := range harness.MustValue(filepath.Glob(filepath.Join(claim, "writers", "*")))(t) {
		harness.Must(t, os.Truncate(file, 0))
	}
	d.unbroken()
	d.verify()

	harness.Must(t, os.RemoveAll(filepath.Join(d.url, own)))
	put(t, client, "key", "value")
	wanted := readKeys(t, client)
	harness.Must(t, server.Stop())
	d.decode(new(any), "backup", "prune", "--remove-timeline="+filepath.Base(claim))
	if left := harness.MustValue(filepath.Glob(filepath.Join(claim, "writers", "*")))(t); len(left) > 0 {
		t.Errorf("the claim is still there: %v", left)
	}
	d.expectRestore(harness.Native, wanted)
}

// TestWriterMovesToASecondTimeline hides one instance's timeline while another starts, so that claims cannot help. A standby
// must not take the first timeline over afterwards.
func TestWriterMovesToASecondTimeline(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	const asleep = "--backup-archive-interval=1h"
	first, client := d.serve(harness.Postgres, asleep)
	start := func(name string, flags ...string) *harness.Server {
		options := d.options(harness.Postgres, flags...)
		options.Name, options.Database = name, first.Database
		server := harness.Start(t, options)
		awaitArchived(t, server, 1)
		return server
	}
	standby := start("standby", asleep)
	folder, hidden := filepath.Join(d.url, d.unbroken().Name), filepath.Join(t.TempDir(), "hidden")
	harness.Must(t, os.Rename(folder, hidden))
	time.Sleep(time.Second) // so that the next name sorts later
	between := put(t, client, "key", "only in the first timeline")
	earlier := readKeys(t, client)
	put(t, client, "key", "in the second's full backup")
	second := start("second")
	awaitArchived(t, second, put(t, client, "key", "value"))
	wanted := readKeys(t, client)
	harness.Must(t, second.Stop())
	harness.Must(t, os.Rename(hidden, folder))
	harness.Must(t, first.Stop())
	d.backUp(standby)

	all := d.list()
	if r := d.expectRestore(harness.Native, wanted); len(all) != 2 || r.Timeline != all[1].Name {
		t.Fatalf("restored %s of %+v", r.Timeline, all)
	}
	d.expectRestore(harness.Native, earlier, fmt.Sprint("--to-revision=", between))
	d.verify()
}
