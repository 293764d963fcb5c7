// Package localkube runs Kubernetes on one machine: a store, a control plane, and real nodes made of namespaces.
//
// A program creates a Workspace and starts itself again with Workspace.Command, in namespaces that have no route
// out. Everything else in this package runs in that second process, and ends with it. The first one then removes the
// workspace. docs/local_kubernetes.md describes the result.
package localkube

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"keelson/compat/harness"
	"keelson/compat/upstream/netns"
)

const workspacePrefix = "keelson-kube-"

// ErrNeedsRoot is the result of PrepareNodes for other users.
var ErrNeedsRoot = errors.New("real nodes need root")

// Workspace is a locked temporary directory for all files of a cluster, and the cgroups of its nodes.
type Workspace struct {
	Dir  string
	lock *os.File
}

// NewWorkspace also removes the workspaces that killed programs have left behind.
func NewWorkspace() (*Workspace, error) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil {
		return nil, err
	}
	for _, dir := range subdirectories(parent) {
		if !strings.HasPrefix(filepath.Base(dir), workspacePrefix) {
			continue
		}
		if abandoned := claimAbandoned(dir); abandoned != nil {
			if err := abandoned.Remove(); err != nil {
				fmt.Fprintf(os.Stderr, "warning: cannot clean up after an earlier run: %v\n", err)
			}
		}
	}
	// The final name is visible only once the directory is locked.
	dir, err := os.MkdirTemp(parent, ".kube-")
	if err != nil {
		return nil, fmt.Errorf("cannot create a directory in TMPDIR: %w", err)
	}
	w := &Workspace{Dir: filepath.Join(parent, workspacePrefix+strings.TrimPrefix(filepath.Base(dir), ".kube-"))}
	if w.lock, err = LockDir(dir); err != nil {
		return nil, err
	}
	return w, errors.Join(os.Chmod(dir, 0o711), os.Rename(dir, w.Dir)) // PostgreSQL runs as another user
}

// subdirectories returns paths; none if the directory cannot be read.
func subdirectories(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.IsDir() {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths
}

// LockDir locks a directory until the file is closed. It returns syscall.EWOULDBLOCK if it is locked already.
func LockDir(dir string) (*os.File, error) {
	file, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// claimAbandoned returns nil for a directory that is in use or belongs to another user.
func claimAbandoned(dir string) *Workspace {
	lock, err := LockDir(dir)
	if err != nil {
		return nil
	}
	if info, err := lock.Stat(); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		_ = lock.Close()
		return nil
	}
	return &Workspace{Dir: dir, lock: lock}
}

// PrepareNodes checks that this machine can run real nodes, and creates the parent of their cgroups.
func (w *Workspace) PrepareNodes() error {
	if os.Getuid() != 0 {
		return ErrNeedsRoot
	}
	if err := createCgroups(w.Dir); err != nil {
		return fmt.Errorf("cannot create cgroups for the nodes: %w (a container must be privileged)", err)
	}
	return nil
}

// Command starts this program again in new namespaces: see netns.Command. There, os.TempDir is the workspace.
func (w *Workspace) Command(ctx context.Context, arguments ...string) *exec.Cmd {
	command := netns.Command(ctx, "/proc/self/exe", arguments...)
	command.Dir = w.Dir
	// The user's kubeconfig, proxies and other settings must not reach the cluster.
	command.Env = []string{"HOME=" + w.Dir, "TMPDIR=" + w.Dir, "KUBECONFIG=" + filepath.Join(w.Dir, kubeconfigFile),
		"PATH=" + harness.ToolsDir() + ":" + os.Getenv("PATH") + ":/usr/sbin:/sbin"}
	for _, variable := range os.Environ() {
		if strings.HasPrefix(variable, "KEELSON_") {
			command.Env = append(command.Env, variable)
		}
	}
	return command
}

// Remove deletes the cgroups and the files. Requires: the command has exited, or was killed.
func (w *Workspace) Remove() error {
	defer w.lock.Close()
	if err := removeCgroups(w.Dir); err != nil {
		return err // the directory names the cgroups, so it stays for the next attempt
	}
	return os.RemoveAll(w.Dir)
}
