package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/localkube"
)

// controlSocket, in the workspace, takes a backend as JSON and returns swapEvents. Closing it cancels the swap.
const controlSocket = "control/swap.sock"

// swapEvent is a line of output. The last one has Done set.
type swapEvent struct {
	Text         string
	Done, Failed bool
}

// requestSwap asks the running cluster to swap its store, and prints the progress.
func requestSwap(ctx context.Context, o options) error {
	connection, err := dialCluster(o)
	if err != nil {
		return err
	}
	defer connection.Close()
	tools := map[harness.Kind][]string{harness.Native: {"etcdutl"}, harness.Etcd: {"etcdutl", "etcd"}}[o.Backend]
	if err := errors.Join(o.store().InstallDatabase(ctx), builder.Tools(ctx, tools...)); err != nil {
		return err
	}
	if err := json.NewEncoder(connection).Encode(o.Backend); err != nil {
		return err
	}
	// After Ctrl-C, the last event still says which store is in use.
	context.AfterFunc(ctx, func() { _ = connection.CloseWrite() })
	for events := json.NewDecoder(connection); ; {
		var event swapEvent
		if err := events.Decode(&event); err != nil {
			return fmt.Errorf("the cluster stopped during the swap: %w", err)
		}
		if event.Failed {
			return errors.New(event.Text)
		}
		if fmt.Println(event.Text); event.Done {
			return nil
		}
	}
}

func dialCluster(o options) (*net.UnixConn, error) {
	workspace, err := os.Open(o.workspaceLink() + "/" + filepath.Dir(controlSocket))
	if err == nil {
		defer workspace.Close()
		var connection *net.UnixConn
		path := fmt.Sprintf("/proc/self/fd/%d/%s", workspace.Fd(), filepath.Base(controlSocket)) // the real one may be too long
		if connection, err = net.DialUnix("unix", nil, &net.UnixAddr{Name: path}); err == nil {
			return connection, nil
		}
	}
	if errors.Is(err, os.ErrPermission) {
		return nil, errors.New("swap needs root")
	}
	return nil, fmt.Errorf("no cluster is ready in %s; start one with ./dev kube", o.Dir)
}

// serveSwaps answers requestSwap, inside the namespaces. The workspace is the working directory.
func serveSwaps(ctx context.Context, controlPlane *localkube.ControlPlane, store *localkube.SwappableStore) error {
	if err := os.Mkdir(filepath.Dir(controlSocket), 0o700); err != nil {
		return err
	}
	listener, err := net.Listen("unix", controlSocket)
	if err != nil {
		return err
	}
	server := swapServer{controlPlane: controlPlane, store: store}
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			go server.serve(ctx, connection)
		}
	}()
	return nil
}

type swapServer struct {
	controlPlane *localkube.ControlPlane
	lock         sync.Mutex // held during a swap
	store        *localkube.SwappableStore
}

func (s *swapServer) serve(ctx context.Context, connection net.Conn) {
	defer connection.Close()
	var backend harness.Kind
	if json.NewDecoder(connection).Decode(&backend) != nil {
		return
	}
	send := func(event swapEvent) { _ = json.NewEncoder(connection).Encode(event) }
	if !s.lock.TryLock() {
		send(swapEvent{Text: "another swap is running", Done: true, Failed: true})
		return
	}
	swapCtx, cancel := context.WithCancelCause(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, connection)
		cancel(errors.New("the swap was interrupted"))
	}()
	source := s.store.Backend()
	writes, err := s.controlPlane.ProbeWrites(ctx, func() error {
		err := s.store.Swap(swapCtx, backend, func(text string) { send(swapEvent{Text: text}) })
		if err != nil {
			return cmp.Or(context.Cause(swapCtx), err)
		}
		return nil
	})
	result := swapEvent{Done: true, Text: fmt.Sprintf(
		"Moved from %s to %s. Writes paused for %.1f s. Of a client's writes meanwhile, %d were acknowledged, %d failed and none was lost.",
		source, backend, writes.LongestPause.Seconds(), writes.Acknowledged, writes.Failed)}
	if err != nil {
		result.Failed, result.Text = true, fmt.Sprintf("%v\nThe cluster runs on %s.", err, s.store.Backend())
	}
	s.lock.Unlock()
	fmt.Println(result.Text)
	send(result)
}
