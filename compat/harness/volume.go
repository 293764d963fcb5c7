package harness

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

const namespaceVariable = "KEELSON_OWN_MOUNTS"

// EnterMountNamespace runs this program again in a mount namespace of its own, so that no Volume outlives it. Call it
// first in TestMain.
func EnterMountNamespace() error {
	if os.Getenv(namespaceVariable) != "" {
		return nil
	}
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return err
	}
	return syscall.Exec(unshare, append([]string{unshare, "--mount"}, os.Args...), append(os.Environ(), namespaceVariable+"=1"))
}

// Volume is a tmpfs of a fixed size. Unlike the one of UseSmallDisk, it outlives the server.
type Volume struct {
	Path string
	size int64
}

// MountVolume creates the folder, and unmounts it when the test ends. REQUIRES: EnterMountNamespace.
func MountVolume(t testing.TB, path string, size int64) *Volume {
	t.Helper()
	Must(t, os.Mkdir(path, 0o700))
	Must(t, syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprintf("mode=700,size=%d", size)))
	t.Cleanup(func() { _ = syscall.Unmount(path, syscall.MNT_DETACH) })
	return &Volume{path, size}
}

func (v *Volume) resize(size int64) error {
	return syscall.Mount("", v.Path, "", syscall.MS_REMOUNT, fmt.Sprintf("size=%d", size))
}

// Fill takes all free space away, until Free.
func (v *Volume) Fill() error {
	return Poll(Timeout, func() error { // it fails if a file has grown meanwhile
		var stat syscall.Statfs_t
		if err := syscall.Statfs(v.Path, &stat); err != nil {
			return Permanent(err)
		}
		return v.resize(int64(stat.Blocks-stat.Bfree) * stat.Bsize)
	})
}

// Free restores its size.
func (v *Volume) Free() error { return v.resize(v.size) }
