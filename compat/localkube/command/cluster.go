package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"keelson/compat/harness/builder"
	"keelson/compat/localkube"
	"keelson/compat/stores"
	"keelson/compat/upstream/netns"
)

// runCluster runs the worker until ctx is cancelled, and cleans up. After a failure it keeps the logs.
func runCluster(ctx context.Context, o options) error {
	if os.Getuid() != 0 {
		return localkube.ErrNeedsRoot // before anything is built
	}
	lock, err := claimDir(o)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err = build(ctx, o.store()); err == nil {
		err = runInWorkspace(ctx, o)
	}
	if _, failed := errors.AsType[*exec.ExitError](err); failed && ctx.Err() != nil {
		err = nil // it was killed, as requested
	}
	remove := []string{o.kubeconfig(), o.workspaceLink()}
	if logs, _ := os.ReadDir(o.logDir()); err == nil || len(logs) <= 1 { // one is the marker
		remove = append(remove, o.logDir())
	} else {
		err = fmt.Errorf("%w; the logs are in %s", err, o.logDir())
	}
	for _, path := range remove {
		err = errors.Join(err, os.RemoveAll(path))
	}
	_ = syscall.Rmdir(o.Dir) // if it is empty, and not a symbolic link
	return err
}

// claimDir locks the directory and empties it of an earlier cluster's files.
func claimDir(o options) (*os.File, error) {
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := localkube.LockDir(o.Dir + "/.") // it may be a symbolic link
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("a cluster is running with the directory %s; stop it, or choose another --dir", o.Dir)
	} else if err != nil {
		return nil, err
	}
	marker := filepath.Join(o.logDir(), ".keelson-kube")
	entries, err := os.ReadDir(o.Dir)
	if _, markerErr := os.Stat(marker); markerErr != nil && len(entries) > 0 {
		err = fmt.Errorf("%s has other files; choose an empty or new --dir", o.Dir)
	}
	if err == nil {
		err = errors.Join(os.RemoveAll(o.kubeconfig()), os.RemoveAll(o.workspaceLink()), os.RemoveAll(o.logDir()),
			os.Mkdir(o.logDir(), 0o700), os.WriteFile(marker, nil, 0o600))
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

func build(ctx context.Context, store stores.Spec) error {
	if err := netns.Check(ctx); err != nil {
		return err
	}
	if err := builder.Packages(ctx, localkube.NodePackages...); err != nil {
		return err
	}
	if err := store.Build(ctx); err != nil {
		return err
	}
	if err := builder.Keelson(ctx); err != nil { // for every backend: a swap needs `keelson migrate`
		return err
	}
	return builder.Tools(ctx, slices.Concat(localkube.ControlPlaneTools, localkube.NodeTools)...)
}

func runInWorkspace(ctx context.Context, o options) (err error) {
	workspace, err := localkube.NewWorkspace()
	if err != nil {
		return err
	}
	defer func() {
		fmt.Println("removing the cluster")
		if removeErr := workspace.Remove(); removeErr != nil {
			err = fmt.Errorf("cannot remove %s: %w", workspace.Dir, removeErr)
		}
	}()
	if err := errors.Join(workspace.PrepareNodes(), os.Symlink(workspace.Dir, o.workspaceLink())); err != nil {
		return err
	}
	// A socket stays in the namespace that opened it, so this one lets kubectl reach the cluster.
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	defer listener.Close()
	socket, err := listener.File()
	if err != nil {
		return err
	}
	defer socket.Close()
	encoded, err := json.Marshal(o)
	if err != nil {
		return err
	}
	worker := workspace.Command(ctx, workerArgument, string(encoded))
	worker.Stdout, worker.Stderr, worker.ExtraFiles = os.Stdout, os.Stderr, []*os.File{socket}
	if err := netns.Run(worker); err != nil {
		return fmt.Errorf("the cluster stopped (%w)", err)
	}
	return nil
}
