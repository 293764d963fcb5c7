package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// TestOldFileOfUsers damages the last change of roles, which is older than every full backup. Each restore used to read
// it, and nothing checked it.
func TestOldFileOfUsers(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native, "--backup-retention-count=1")
	harness.MustValue(client.RoleAdd(bounded(t), "reader"))(t)
	awaitArchived(t, server, put(t, client, "a", ""))
	put(t, client, "b", "")
	manifest := filepath.Join(d.url, strings.TrimSuffix(d.backUp(server).Path, ".db")+".json")
	wanted := readKeys(t, client)
	harness.Must(t, server.Stop())
	roles := harness.MustValue(filepath.Glob(filepath.Join(d.url, "*", "changes", "000000000002-000000000001-*")))(t)
	if len(roles) != 1 {
		t.Fatalf("expected one file of users and roles: %v", roles)
	}
	flipByte(t, roles[0])
	d.verify()
	d.expectRestore(harness.Native, wanted)

	// A manifest of 11f7a95 does not show that the file is older than the snapshot.
	content := regexp.MustCompile(`"after_segments": ".*",`).ReplaceAll(harness.MustValue(os.ReadFile(manifest))(t), nil)
	harness.Must(t, os.WriteFile(manifest, content, 0o600))
	expectText(t, d.fail("restore", "--data-dir", t.TempDir()), filepath.Base(roles[0]))
	expectText(t, d.fail("backup", "verify"), filepath.Base(roles[0]))
	harness.Must(t, server.Start())
	awaitMetric(t, server, "keelson_backup_gaps_total", 1)
	awaitFulls(t, server, 3)
	d.verify()
	r := d.expectRestore(harness.Native, wanted)
	harness.Must(t, r.Start())
	harness.MustValue(connect(t, r.Server).RoleGet(bounded(t), "reader"))(t)
}

// TestDamageShowsAtEveryMember damages the newest point while no full backup fits. The alerts take the best member.
func TestDamageShowsAtEveryMember(t *testing.T) {
	t.Parallel()
	d, _ := newSmallDirectory(t, 3)
	first, client := d.serve(harness.Postgres)
	awaitArchived(t, first, put(t, client, "small", ""))
	for i := range 2 {
		awaitArchived(t, first, put(t, client, fmt.Sprint("large", i), strings.Repeat("x", 900<<10)))
	}
	harness.Must(t, first.Stop())
	flipByte(t, harness.MustValue(filepath.Glob(filepath.Join(d.url, "*", "changes", "000000000002-*")))(t)[0])
	harness.Must(t, first.Start())
	awaitMetric(t, first, "keelson_backup_gaps_total", 1)
	options := d.options(harness.Postgres)
	options.Name, options.Database = "second", first.Database
	for _, instance := range []*harness.Server{first, harness.Start(t, options)} {
		harness.Await(t, "the revision of the full backup", func() bool {
			return metric(instance, "keelson_backup_archived_revision") == 1 && metric(instance, "keelson_backup_overdue_seconds") > 0
		})
	}
}

// TestUnreadableTimeline has a timeline of a newer release beside the server's own, under the same cluster ID.
func TestUnreadableTimeline(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	harness.Must(t, server.Stop())
	own := d.unbroken().Name
	other := "2199" + own[4:]
	harness.Must(t, os.Mkdir(filepath.Join(d.url, other), 0o700))
	harness.Must(t, os.WriteFile(filepath.Join(d.url, other, "head.json"), []byte(`{"format": 2}`), 0o600))
	harness.Must(t, server.Start())
	awaitArchived(t, server, put(t, client, "key", ""))
	expectText(t, d.run("backup", "list").stdout, own, "It cannot be read")
	expectText(t, d.fail("backup", "verify"), other, "newer release")
	expectText(t, d.fail("restore", "--data-dir", t.TempDir()), asks, "newer release")
	d.expectRestore(harness.Native, readKeys(t, client), "--timeline="+own)
}
