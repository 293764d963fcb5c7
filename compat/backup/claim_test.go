package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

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
			var members []*harness.Server
			if kind == harness.Native {
				members = harness.StartCluster(t, options, 3)
			}
			for len(members) < 3 {
				options.Name = fmt.Sprint("instance", len(members))
				members = append(members, harness.Start(t, options))
				options.Database = members[0].Database
			}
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
	d.unbroken()
	d.verify()

	harness.Must(t, os.RemoveAll(filepath.Join(d.url, own)))
	put(t, client, "key", "value")
	wanted := readKeys(t, client)
	harness.Must(t, server.Stop())
	d.expectRestore(harness.Native, wanted)
}
