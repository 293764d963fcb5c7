package localkube

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"keelson/compat/harness"
	"keelson/compat/stores"
)

// SwapDestinations lists the backends that a live migration can write to.
var SwapDestinations = slices.Concat(harness.DurableBackends, []harness.Kind{harness.Etcd})

// SwappableStore is a store behind relays, whose addresses stay the same when another store takes its place.
// It is not safe for concurrent use.
type SwappableStore struct {
	current *Store
	relays  []*Relay // relay i leads to member i, or to the only server
	swaps   int
}

// NewSwappableStore takes over a running store.
func NewSwappableStore(store *Store) (*SwappableStore, error) {
	s := &SwappableStore{current: store}
	for range storeMembers {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		s.relays = append(s.relays, NewRelay(listener, ""))
	}
	s.resume()
	return s, nil
}

// Backend is that of the current store.
func (s *SwappableStore) Backend() harness.Kind { return s.current.Backend }

// Endpoints lists the URLs for kube-apiserver.
func (s *SwappableStore) Endpoints() (urls []string) {
	for _, relay := range s.relays {
		urls = append(urls, "http://"+relay.listener.Addr().String())
	}
	return urls
}

func (s *SwappableStore) resume() {
	for i, relay := range s.relays {
		relay.Resume(s.current.Servers[i%len(s.current.Servers)].Address())
	}
}

// Swap moves the data to a new store by the steps of docs/operating/migration.md, and removes the old one.
// If it fails or is cancelled before the end of the cutover, the old store stays in use. It needs etcdutl.
func (s *SwappableStore) Swap(ctx context.Context, backend harness.Kind, progress func(string)) (err error) {
	s.swaps++
	name := fmt.Sprintf("store-%d-%s", s.swaps, backend)
	source := s.current
	destination, err := source.supervisor.prepareStore(stores.Spec{Kind: backend}, name)
	unused := destination
	defer func() { err = errors.Join(err, unused.remove()) }()
	if err != nil {
		return err
	}
	progress(fmt.Sprintf("copying %s to %s", source.Backend, backend))
	if err := destination.copyFrom(ctx, source); err != nil {
		return err
	}
	progress("replicating the writes since the copy")
	live, err := startLiveMigration(source, destination, name+"-migration")
	if err != nil {
		return err
	}
	defer live.process.Kill()
	if err := harness.StartAll(destination.Servers...); err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	destination.onExit(func(server *harness.Server) {
		fail(fmt.Errorf("a server of the new store exited; see %s", server.LogFile))
	})
	if err := live.awaitReplication(ctx); err != nil {
		return err
	}
	progress("cutting over")
	for _, relay := range s.relays {
		relay.Pause()
	}
	if err = live.cutOver(ctx); err == nil {
		s.current, unused = destination, source
		destination.supervise()
	}
	s.resume()
	return err
}

// migrateCommand is `keelson migrate` with this store as the source.
func (s *Store) migrateCommand(flags ...string) ([]string, error) {
	keelson, err := harness.KeelsonBinary()
	command := []string{keelson, "migrate", "--from=etcd:" + s.Servers[0].ClientURL}
	switch s.Backend {
	case harness.Native:
		command = append(command, "--encryption-config="+s.encryptionConfig())
	case harness.Kine:
		command[2] = "--from=kine-sqlite:" + stores.KineFile(s.dir)
	}
	return append(command, flags...), err
}

// copyFrom makes the initial copy, into a store that has not been started.
func (s *Store) copyFrom(ctx context.Context, source *Store) error {
	snapshot := filepath.Join(s.dir, "snapshot.db")
	target := s.Servers[0].Database
	if s.usesRaft() {
		target = "snapshot:" + snapshot
	} else if s.Backend == harness.SQLite {
		target = "sqlite:" + filepath.Join(s.Servers[0].DataDir, "keelson.sqlite")
		if err := os.Mkdir(s.Servers[0].DataDir, 0o700); err != nil {
			return err
		}
	}
	// The new store has other keys, or none.
	command, err := source.migrateCommand("--to="+target, "--while-in-use", "--decrypt")
	if err != nil {
		return err
	}
	if _, err := Run(ctx, "", command...); err != nil || !s.usesRaft() {
		return err
	}
	for _, member := range s.Servers {
		_, err := Run(ctx, "", filepath.Join(harness.ToolsDir(), "etcdutl"), "snapshot", "restore", snapshot, "--name="+member.Name, "--data-dir="+member.DataDir,
			"--initial-advertise-peer-urls="+member.PeerURL, "--initial-cluster="+harness.InitialCluster(s.Servers))
		if err != nil {
			return err
		}
	}
	return os.Remove(snapshot)
}

// liveMigration is a running `keelson migrate --live`.
type liveMigration struct {
	supervisor *Supervisor
	name       string
	process    *harness.Daemon
}

func startLiveMigration(source, destination *Store, name string) (*liveMigration, error) {
	command, err := source.migrateCommand("--live", "--to=etcd:"+destination.Servers[0].ClientURL)
	if err != nil {
		return nil, err
	}
	process, err := harness.StartDaemon(command, source.supervisor.LogFile(name))
	return &liveMigration{source.supervisor, name, process}, err
}

func (l *liveMigration) output() string {
	output, _ := os.ReadFile(l.supervisor.LogFile(l.name)) // without it, the waits time out
	return string(output)
}

func (l *liveMigration) failure() error {
	return fmt.Errorf("the live migration failed: %s", strings.TrimSpace(l.output()))
}

func (l *liveMigration) awaitReplication(ctx context.Context) error {
	return l.supervisor.Await(ctx, l.name, func() error {
		if l.process.Err() != nil {
			return harness.Permanent(l.failure())
		}
		return harness.Expect(strings.Contains(l.output(), "; following."), "it is not replicating yet")
	})
}

// cutOver returns nil when the stores are equal. Requires: the source has no clients.
func (l *liveMigration) cutOver(ctx context.Context) error {
	// The cluster is paused meanwhile. Its controllers lose their leases after 100 s.
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("the cutover did not finish within a minute"))
	defer cancel()
	for {
		// It is repeated, because leases that expire are writes too, and postpone the cutover.
		_ = syscall.Kill(l.process.Pid(), syscall.SIGUSR1) // fails if the process has exited
		select {
		case <-l.process.Exited():
			if !l.process.Succeeded() {
				return l.failure()
			}
			return context.Cause(ctx)
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(6 * time.Second):
		}
	}
}
