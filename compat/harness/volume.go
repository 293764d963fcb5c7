package harness

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

const namespaceVariable = "KEELSON_OWN_MOUNTS"

// MainWithMounts is Main in a mount namespace of its own, so that no Volume outlives the tests. It executes this program
// again, so call it first in TestMain.
func MainWithMounts(m *testing.M) {
	if os.Getenv(namespaceVariable) == "" {
		unshare, err := exec.LookPath("unshare")
		if err == nil {
			err = syscall.Exec(unshare, append([]string{unshare, "--mount"}, os.Args...), append(os.Environ(), namespaceVariable+"=1"))
		}
		log.Fatal(err)
	}
	Main(m)
}

// Volume is a file system of a fixed size. Unlike the one of UseSmallDisk, it outlives the server.
type Volume struct {
	Path string
	size int64 // of a tmpfs; 0 for ext4
}

// MountVolume creates the folder with a tmpfs, and unmounts it when the test ends. REQUIRES: MainWithMounts.
func MountVolume(t testing.TB, path string, size int64) *Volume {
	t.Helper()
	Must(t, os.Mkdir(path, 0o700))
	Must(t, syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprintf("mode=700,size=%d", size)))
	t.Cleanup(func() { _ = syscall.Unmount(path, syscall.MNT_DETACH) })
	return &Volume{path, size}
}

// MountReservedVolume is the same with ext4, half of which only root may use. Without loop devices it is MountVolume.
func MountReservedVolume(t testing.TB, path string, size int64) *Volume {
	t.Helper()
	const overhead = 48 << 20
	image := filepath.Join(t.TempDir(), "image")
	script := `truncate -s "$0" "$1"; mkfs.ext4 -q -b 4096 -m 50 "$1"; mkdir "$2"; mount -o loop "$1" "$2" || ! rmdir "$2"`
	if output, err := exec.Command("sh", "-ec", script, fmt.Sprint(size+overhead), image, path).CombinedOutput(); err != nil {
		t.Logf("no reserved blocks, since ext4 cannot be mounted: %v: %s", err, output)
		return MountVolume(t, path, size)
	}
	t.Cleanup(func() { _ = syscall.Unmount(path, syscall.MNT_DETACH) })
	return &Volume{path, 0}
}

func (v *Volume) filler() string { return filepath.Join(v.Path, "filler") }

func (v *Volume) resize(size int64) error {
	return syscall.Mount("", v.Path, "", syscall.MS_REMOUNT, fmt.Sprintf("size=%d", size))
}

// Fill takes all free space away, until Free.
func (v *Volume) Fill() error {
	if v.size == 0 {
		file, err := os.Create(v.filler())
		if err != nil {
			return err
		}
		defer file.Close()
		// ext4 keeps what it could allocate.
		return Expect(syscall.Fallocate(int(file.Fd()), 0, 0, 1<<36) == syscall.ENOSPC, "the volume is not full")
	}
	return Poll(Timeout, func() error { // it fails if a file has grown meanwhile
		var stat syscall.Statfs_t
		if err := syscall.Statfs(v.Path, &stat); err != nil {
			return Permanent(err)
		}
		return v.resize(int64(stat.Blocks-stat.Bfree) * stat.Bsize)
	})
}

// Free restores its size.
func (v *Volume) Free() error {
	if v.size == 0 {
		return os.Remove(v.filler())
	}
	return v.resize(v.size)
}
