package etcdctl

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

const mib = 1 << 20

// Mounts that only the server and its children see; $0 is its data folder. All else that it might write to is
// read-only, and what others had on the disk is gone.
const mounts = `
disk=$1 options=$2
shift 2
case $disk in tmpfs) type=tmpfs ;; *) type=auto options=loop ;; esac
mount -t "$type" -o "$options" "$disk" "$0"
rm -f "$0/others"
for each in /tmp /var/tmp; do
  mount --rbind "$each" "$each"
  mount -o remount,bind,ro "$each"
done
exec "$@"`

// onDisk starts a server that can write nothing but its data folder, which is a disk of its own: "tmpfs", or
// "ext3" in a file, which keeps its data when the server ends.
func onDisk(t *testing.T, kind harness.Kind, system string, size int64) *side {
	t.Helper()
	folder := t.TempDir()
	disk, data := system, filepath.Join(folder, "data")
	harness.Must(t, os.Mkdir(data, 0o700))
	if system != "tmpfs" {
		disk = filepath.Join(folder, "disk")
		harness.Must(t, errors.Join(os.WriteFile(disk, nil, 0o600), os.Truncate(disk, size)))
		if output, err := exec.Command("mkfs."+system, "-q", "-F", "-m", "0", disk).CombinedOutput(); err != nil {
			t.Fatalf("mkfs.%s: %v: %s", system, err, output)
		}
	}
	before := []string{"unshare", "--mount", "sh", "-ec", mounts, data, disk, fmt.Sprintf("mode=700,size=%d", size)}
	if output, err := exec.Command(before[0], append(before[1:], "true")...).CombinedOutput(); err != nil {
		t.Fatalf("cannot mount a disk; this test needs root: %v: %s", err, output)
	}
	s, err := newSide(harness.Start(t, harness.Options{Kind: kind, Dir: folder, Before: before}))
	harness.Must(t, err)
	return s
}

// disk is the path of the disk of onDisk, while its server runs.
func (s *side) disk() string { return fmt.Sprintf("/proc/%d/root%s", s.server.Pid(), s.server.DataDir) }

// leave fills the disk of onDisk with somebody else's file but for so many bytes.
func (s *side) leave(t *testing.T, bytes int64) {
	t.Helper()
	disk := s.disk()
	var info syscall.Statfs_t
	harness.Must(t, syscall.Statfs(disk, &info))
	others, err := os.Create(filepath.Join(disk, "others"))
	harness.Must(t, err)
	defer others.Close()
	zeros, err := os.Open("/dev/zero")
	harness.Must(t, err)
	defer zeros.Close()
	_, err = io.CopyN(others, zeros, int64(info.Bavail)*info.Bsize-bytes)
	if err != nil && !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// ext3 has no fallocate: the log meets the full disk in a write, which is final. The process says why it ends, and
// the next one has all that was acknowledged.
func TestAFullDiskThatCannotBeReserved(t *testing.T) {
	s := onDisk(t, harness.Native, "ext3", 300*mib)
	c := client(t, s.server)
	const taken = 10
	value := strings.Repeat("v", mib)
	for i := range taken {
		_, err := c.Put(t.Context(), fmt.Sprintf("k%d", i), value)
		harness.Must(t, err)
	}
	others := harness.MustValue(os.Create(filepath.Join(s.disk(), "others")))(t)
	// Unlike puts, deletes are admitted whatever the space, and their keys fill the log.
	for range 200 {
		// Each time, or a server that keeps up gets by with the space of its old segments.
		harness.Must(t, harness.WriteUntilFull(others))
		if _, err := c.Delete(t.Context(), value); err != nil {
			break
		}
	}
	harness.Must(t, others.Close())
	select {
	case <-s.server.Exited():
	case <-time.After(20 * time.Second):
		t.Fatal("it goes on")
	}
	if log := s.server.LogTail(2000); s.server.Ending() != "exit status 1" || !strings.Contains(log, "No space left on device") {
		t.Errorf("%s: %s", s.server.Ending(), log)
	}
	s.server.Kill() // there is nothing left of it but the harness's knowledge
	harness.Must(t, s.server.Start())
	c = client(t, s.server)
	for i := range taken {
		answer, err := c.Get(t.Context(), fmt.Sprintf("k%d", i))
		if err != nil || len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != value {
			t.Errorf("k%d of %d is lost, or %v", i, taken, err)
		}
	}
	s.must(t, "put", "room", "again")
}
