package backup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// newSmallDirectory returns a destination on a file system of its own, and the mount point of that.
func newSmallDirectory(t *testing.T, mebibytes int) (destination, string) {
	mount := t.TempDir()
	harness.Must(t, syscall.Mount("tmpfs", mount, "tmpfs", 0, fmt.Sprintf("size=%dm", mebibytes)))
	t.Cleanup(func() { _ = syscall.Unmount(mount, syscall.MNT_DETACH) })
	return destination{t: t, url: filepath.Join(mount, "backups")}, mount
}

// fill takes all free space, and returns the function that frees it.
func fill(t *testing.T, mount string) func() {
	filler := filepath.Join(mount, "filler")
	if err := os.WriteFile(filler, make([]byte, 16<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("expected a full disk: %v", err)
	}
	return func() { harness.Must(t, os.Remove(filler)) }
}

func flipByte(t *testing.T, path string) {
	t.Helper()
	content := harness.MustValue(os.ReadFile(path))(t)
	content[len(content)/2] ^= 1
	harness.Must(t, os.WriteFile(path, content, 0o600))
}

// TestBackupsFillTheDestination used to stay full after the retention was lowered, because only a new backup deleted any.
func TestBackupsFillTheDestination(t *testing.T) {
	t.Parallel()
	d, mount := newSmallDirectory(t, 4)
	server, client := d.serve(harness.Native)
	put(t, client, "large", strings.Repeat("x", 800<<10))
	for d.run("backup", "now", "--endpoint="+server.ClientURL).code == 0 {
		put(t, client, "small", "")
	}
	fill(t, mount)
	server.Kill()
	before := len(d.unbroken().Full)

	// There is no room for a backup beyond this limit either.
	limit := before - 1
	server.Flags = append(server.Flags, fmt.Sprint("--backup-retention-count=", limit))
	harness.Must(t, server.Start())
	awaitArchived(t, server, put(t, client, "later", ""))
	for range 3 {
		d.backUp(server)
	}
	if fulls := d.unbroken().Full; len(fulls) != limit || limit < 2 {
		t.Fatalf("expected %d full backups: %+v", limit, fulls)
	}
	d.verify()
	d.expectRestore(harness.Native, readKeys(t, client))
}

// TestFullDestinationAndACompaction restarts into a new timeline, which only fits if the earlier one is pruned.
func TestFullDestinationAndACompaction(t *testing.T) {
	t.Parallel()
	d, mount := newSmallDirectory(t, 4)
	server, client := d.serve(harness.Native)
	put(t, client, "large", strings.Repeat("x", 500<<10))
	for range 3 {
		d.backUp(server)
	}
	server.Kill()
	fill(t, mount)
	harness.Must(t, server.Start())
	put(t, client, "small", "")
	compact(t, client, put(t, client, "small", ""))
	server.Flags = append(server.Flags, "--backup-retention-count=2")
	harness.Must(t, server.Restart())
	awaitArchived(t, server, put(t, client, "later", ""))
	d.verify()
	d.expectRestore(harness.Native, readKeys(t, client))
}

type pruned struct {
	Full      []string
	Changes   int
	Timelines []string
}

func TestPrune(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, _ := d.serve(harness.Native)
	harness.Must(t, server.Stop())
	server = d.restore(d.options(harness.Native)).Server
	harness.Must(t, server.Start())
	client := connect(t, server)
	var fulls []string
	for i := range 3 {
		awaitArchived(t, server, put(t, client, "key", fmt.Sprint(i)))
		fulls = append(fulls, d.backUp(server).Path)
	}
	wanted, all := readKeys(t, client), d.list()
	old, current := all[0].Name, all[1].Name
	prune := func(flags ...string) (out pruned) {
		t.Helper()
		d.decode(&out, append([]string{"backup", "prune"}, flags...)...)
		return out
	}
	expectText(t, d.fail("backup", "prune", "--remove-timeline="+current), "newest verified full backup")
	harness.Must(t, server.Stop())

	flipByte(t, filepath.Join(d.url, fulls[2]))
	files := d.files("")
	planned := prune("--backup-retention-count=1", "--dry-run")
	prune("--remove-timeline="+old, "--dry-run")
	prune("--backup-retention-age=1h")
	prune()
	expectText(t, d.fail("backup", "prune", "--remove-timeline="+old, "--remove-timeline=misspelt"), "there is no timeline")
	if !maps.Equal(d.files(""), files) {
		t.Fatal("files were deleted")
	}
	done := prune("--backup-retention-count=1")
	if all = d.list(); fmt.Sprint(done) != fmt.Sprint(planned) || len(done.Full) != 2 || len(all) != 2 ||
		len(all[1].Full) != 2 || all[1].Full[0].Path != fulls[1] {
		t.Fatalf("the newest intact backup must stay. Planned %+v, deleted %+v, left %+v", planned, done, all)
	}
	d.expectRestore(harness.Native, wanted)

	prune("--remove-timeline=" + old)
	if _, err := os.Stat(filepath.Join(d.url, old)); !os.IsNotExist(err) {
		t.Fatalf("the folder of the removed timeline: %v", err)
	}
	d.expectRestore(harness.Native, wanted)

	for i, interval := range []string{"100ms", "1h"} {
		d.serve(harness.SQLite, "--backup-archive-interval="+interval)
		expectText(t, d.fail("backup", "prune", "--remove-timeline="+d.list()[i+1].Name), "stop that server first")
	}
}

func TestARestoreOutlastsRetention(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native, "--backup-retention-count=1")
	awaitFulls(t, server, 1)
	for i := range 3 {
		awaitArchived(t, server, put(t, client, fmt.Sprint("key", i), "value"))
	}
	target := harness.PrepareForTest(t, harness.Options{Kind: harness.Native})
	harness.Must(t, target.UseFaultyDisk())
	harness.Must(t, target.BreakDisk(harness.DiskFault{Call: "read", Path: ".db", Delay: 3 * time.Second, Once: true}))
	restore := exec.CommandContext(bounded(t), target.Binary, append([]string{"restore", "--backup-url=" + d.url}, storeFlags(t, target)...)...)
	var output strings.Builder
	restore.Env, restore.Stderr = append(os.Environ(), target.Env...), &output
	harness.Must(t, restore.Start())
	harness.Await(t, "the restore reads the first full backup", func() bool { return !target.DiskBroken() })
	harness.Must(t, restore.Process.Signal(syscall.SIGSTOP))
	first := harness.MustValue(filepath.Glob(filepath.Join(d.url, "*", "changes", "*.log")))(t)[0]
	d.backUp(server)
	harness.Await(t, "retention deletes the first changes", func() bool {
		_, err := os.Stat(first)
		return os.IsNotExist(err)
	})
	harness.Must(t, restore.Process.Signal(syscall.SIGCONT))
	if err := restore.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &output)
	}
	expectText(t, output.String(), "was deleted during the restore")
	harness.Must(t, target.Start())
	expectKeys(t, connect(t, target), readKeys(t, client))
}
