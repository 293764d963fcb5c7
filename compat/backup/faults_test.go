package backup

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

func leaderOf(t *testing.T, members []*harness.Server) (leader *harness.Server) {
	t.Helper()
	harness.Eventually(t, func() error {
		for _, leader = range members {
			if metric(leader, "etcd_server_is_leader") == 1 {
				return nil
			}
		}
		return fmt.Errorf("no member leads")
	})
	return leader
}

// expectTime checks that a restore to a time has no later write, and lacks no earlier one.
func (l *load) expectTime(t *testing.T, at time.Time, r restored) {
	t.Helper()
	const followerLag = 5 * time.Second // on a busy machine; TestRestoreToExactTimes allows none
	for _, w := range l.writes {
		if w.sent.After(at) && w.revision <= r.Revision {
			t.Fatalf("the restore to %s includes revision %d, which was sent at %s", at, w.revision, w.sent)
		}
		if w.acknowledged.Before(at.Add(-followerLag)) && w.revision > r.Revision && len(r.Notes) == 0 {
			t.Fatalf("the restore to %s lacks revision %d, acknowledged at %s", at, w.revision, w.acknowledged)
		}
	}
}

// TestRestoresUnderFaults backs three members up to S3 under load, compactions, leader kills and outages. No revision
// may be lost, and random restore points must hold exactly the keys that a watch saw.
func TestRestoresUnderFaults(t *testing.T) {
	t.Parallel()
	rounds, restores := 3, 5
	if harness.Proving() {
		rounds, restores = 15, 50
	}
	seed := harness.Seed(t)
	random := rand.New(rand.NewPCG(seed, 99))
	s3 := harness.StartS3(t)
	d := destination{t, s3.URL("clusters/a"), s3.Env()}
	members := harness.StartCluster(t, d.options(harness.Native, "--backup-archive-interval=400ms", "--backup-schedule=7s",
		"--backup-retention-count=0"), 3)
	t.Cleanup(func() {
		for _, member := range members {
			if t.Failed() {
				t.Logf("%s about backups:\n%s", member.Name,
					strings.Join(regexp.MustCompile(`(?m)^.*"server/.*$`).FindAllString(member.Log(), -1), "\n"))
			}
		}
	})
	for _, member := range members {
		awaitArchived(t, member, 1)
	}
	l := startLoad(t, connect(t, members...), seed)
	for round := range rounds {
		l.awaitRevision(t, l.revision()+100)
		[]func(){s3.Down, s3.Hang, s3.Up}[round%3]()
		l.awaitRevision(t, l.revision()+100)
		leader := leaderOf(t, members)
		leader.Kill()
		l.awaitRevision(t, l.revision()+100)
		harness.Must(t, leader.Start())
		l.awaitRevision(t, l.revision()+100)
		s3.Up()
		for _, member := range members {
			awaitArchived(t, member, l.revision())
		}
	}
	last := l.finish(t)
	awaitArchived(t, members[0], last)
	points := d.unbroken().Restorable[0]
	if points.First != 1 || points.Last < last {
		t.Fatalf("expected revisions 1 to %d: %+v", last, points)
	}
	d.verify()
	for _, member := range members {
		member.Kill()
	}
	for i := range restores {
		kind := harness.DurableBackends[i%len(harness.DurableBackends)]
		if i%2 == 0 {
			revision := 1 + random.Int64N(last)
			d.expectRestore(kind, l.keysAt(revision), toRevision(revision))
			continue
		}
		at := points.FirstTime.Add(time.Duration(random.Int64N(int64(points.LastTime.Sub(points.FirstTime)))))
		r := d.restore(harness.Options{Kind: kind}, toTime(at))
		l.expectTime(t, at, r)
		harness.Must(t, r.Start())
		expectKeys(t, connect(t, r.Server), l.keysAt(r.Revision))
		r.Kill()
	}
	t.Logf("%d restores from %d revisions", restores, last)
}

// TestInstancesTakeOver pauses and then kills the writer among two instances on PostgreSQL.
func TestInstancesTakeOver(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	first, _ := d.serve(harness.Postgres)
	options := d.options(harness.Postgres)
	options.Name, options.Database = "second", first.Database
	second := harness.Start(t, options)
	instances := []*harness.Server{first, second}
	awaitArchived(t, second, 1)
	clients := map[*harness.Server]func(string) int64{}
	for _, instance := range instances {
		client := connect(t, instance)
		clients[instance] = func(key string) int64 {
			revision := put(t, client, key, instance.Name)
			compact(t, client, revision)
			return revision
		}
	}
	other := map[*harness.Server]*harness.Server{first: second, second: first}

	writer := awaitWriter(t, instances)
	writer.Signal(syscall.SIGSTOP)
	awaitArchived(t, other[writer], clients[other[writer]]("while paused"))
	writer.Signal(syscall.SIGCONT)
	awaitArchived(t, writer, clients[other[writer]]("after the pause"))

	writer = awaitWriter(t, instances)
	writer.Kill()
	clients[other[writer]]("after the kill")
	awaitArchived(t, other[writer], clients[other[writer]]("later"))
	d.unbroken()
	d.verify()
	d.expectRestore(harness.Native, readKeys(t, connect(t, other[writer])))
}

// TestLongOutage writes more than the buffer holds while S3 hangs, and compacts it. Writes must continue in bounded
// memory, and a full backup must follow the gap.
func TestLongOutage(t *testing.T) {
	t.Parallel()
	const bufferBytes = 16 << 20
	s3 := harness.StartS3(t)
	d := destination{t, s3.URL(""), s3.Env()}
	server, client := d.serve(harness.Native, fmt.Sprintf("--memory-limit-bytes=%d", 24*bufferBytes))
	before := put(t, client, "before", "the outage")
	awaitArchived(t, server, before)
	keysBefore := readKeys(t, client)

	s3.Hang()
	var last int64
	for i := range 200 {
		last = put(t, client, "large", strings.Repeat(fmt.Sprintf("%4d", i), 64<<10))
		compact(t, client, last)
	}
	if buffered := metric(server, "keelson_backup_buffered_bytes"); buffered > bufferBytes || buffered < bufferBytes/2 {
		t.Fatalf("%v bytes are buffered, and the limit is %d", buffered, bufferBytes)
	}
	s3.Down()
	awaitMetric(t, server, `keelson_backup_failures_total{operation="archive"}`, 1)
	awaitMetric(t, server, "keelson_backup_archive_lag_seconds", 1)

	s3.Up()
	awaitArchived(t, server, last)
	awaitMetric(t, server, "keelson_backup_gaps_total", 1)
	if all := d.list(); len(all) != 1 || len(all[0].Restorable) != 2 {
		t.Fatalf("expected one timeline with one gap: %+v", all)
	}
	d.verify()
	d.expectRestore(harness.Native, keysBefore, toRevision(before))
	d.expectRestore(harness.Native, readKeys(t, client))
	expectText(t, d.fail("restore", "--data-dir", t.TempDir(), toRevision(before+100)),
		"were compacted before they could be archived")
}

// TestShutdownWhileS3Hangs checks that the destination cannot hold a server up, and that a restart catches up.
func TestShutdownWhileS3Hangs(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	d := destination{t, s3.URL("a"), s3.Env()}
	server, client := d.serve(harness.Native)
	s3.Hang()
	put(t, client, "during", "the outage")
	between := time.Now()
	harness.Must(t, server.Restart())
	last := put(t, client, "after", "the restart")
	s3.Up()
	awaitArchived(t, server, last)
	d.unbroken()
	d.expectRestore(harness.SQLite, readKeys(t, client))
	if r := d.restore(harness.Options{Kind: harness.Native}, toTime(between)); r.Revision != last-1 {
		expectText(t, strings.Join(r.Notes, ""), "may have been committed before")
	}
}

// TestPausedWriterAdmitsLateTimes pauses the writer while another instance commits. A restore to a time in the pause
// used to leave that write out without a note.
func TestPausedWriterAdmitsLateTimes(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	writer, _ := d.serve(harness.Postgres)
	other := harness.Start(t, harness.Options{Kind: harness.Postgres, Name: "other", Database: writer.Database})
	writer.Signal(syscall.SIGSTOP)
	revision := put(t, connect(t, other), "a", "")
	time.Sleep(2500 * time.Millisecond)
	paused := time.Now()
	writer.Signal(syscall.SIGCONT)
	awaitArchived(t, writer, revision)
	d.awaitTime(paused)
	r := d.restore(harness.Options{Kind: harness.Native}, toTime(paused))
	expectText(t, strings.Join(r.Notes, ""), fmt.Sprintf("revision %d is left out", revision))
}

// TestShutdownWhileTheDirectoryHangs uses a file lease in place of a hard NFS mount: by default, open() waits 45 s for it.
func TestShutdownWhileTheDirectoryHangs(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	head := filepath.Join(d.url, d.unbroken().Name, "head.json")
	harness.Must(t, server.Stop())
	leased := harness.MustValue(os.Open(head))(t)
	defer leased.Close()
	if _, _, errno := syscall.Syscall(syscall.SYS_FCNTL, leased.Fd(), syscall.F_SETLEASE, syscall.F_WRLCK); errno != 0 {
		t.Fatalf("lease on %s: %v", head, errno)
	}
	harness.Must(t, server.Start())
	put(t, client, "served", "meanwhile")
	server.Signal(syscall.SIGTERM)
	select {
	case <-server.Exited():
	case <-time.After(timeout):
		t.Fatal("the server does not exit")
	}
	harness.Must(t, server.AwaitLog("a call to the backup destination hangs", timeout))
}

// TestRoleChangeWithinAGap expects archiving to go on although the revision of a change of roles is lost.
func TestRoleChangeWithinAGap(t *testing.T) {
	t.Parallel()
	d, mount := newSmallDirectory(t, 4)
	server, client := d.serve(harness.Native)
	awaitArchived(t, server, put(t, client, "key", "archived"))
	server.Kill()
	free := fill(t, mount)
	harness.Must(t, server.Start())
	client = connect(t, server)
	put(t, client, "key", "lost")
	server.Kill()
	harness.Must(t, server.Start())
	client = connect(t, server)
	awaitMetric(t, server, `keelson_backup_failures_total{operation="archive"}`, 1)
	harness.MustValue(client.RoleAdd(bounded(t), "reader"))(t)
	last := put(t, client, "key", "after the gap")
	compact(t, client, last)

	free()
	awaitArchived(t, server, last)
	d.verify()
	r := d.restore(harness.Options{Kind: harness.Native})
	harness.Must(t, r.Start())
	restoredClient := connect(t, r.Server)
	expectKeys(t, restoredClient, readKeys(t, client))
	harness.MustValue(restoredClient.RoleGet(bounded(t), "reader"))(t)
}
