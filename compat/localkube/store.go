package localkube

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"keelson/compat/harness"
	"keelson/compat/stores"
)

const (
	storeMembers  = 3 // of native and etcd
	encryptionKey = "local"
)

// Store is the servers of one backend, with their database. The native one has every resource encrypted.
// It is not safe for concurrent use.
type Store struct {
	Backend harness.Kind
	Servers []*harness.Server

	supervisor *Supervisor
	dir        string
	database   harness.Database // nil unless the backend is remote
	removed    atomic.Bool
}

// StartStore starts an empty store.
func (s *Supervisor) StartStore(spec stores.Spec) (*Store, error) {
	store, err := s.prepareStore(spec, "store")
	if err == nil {
		err = harness.StartAll(store.Servers...)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", spec.Name(), err)
	}
	store.supervise()
	return store, nil
}

// prepareStore starts only the database. `name` is that of the store's directory, and begins those of its logs.
// The store must be removed after an error too.
func (s *Supervisor) prepareStore(spec stores.Spec, name string) (*Store, error) {
	store := &Store{Backend: spec.Kind, supervisor: s, dir: Path(name)}
	options, err := store.serverOptions(spec)
	if err != nil {
		return store, err
	}
	if store.usesRaft() {
		store.Servers, err = harness.PrepareCluster(options, storeMembers)
	} else if server, prepareErr := harness.Prepare(options); prepareErr == nil {
		store.Servers = []*harness.Server{server}
	} else {
		err = prepareErr
	}
	for _, server := range store.Servers {
		server.LogFile = s.LogFile(name + "-" + server.Name)
	}
	return store, err
}

func (s *Store) usesRaft() bool { return s.Backend == harness.Native || s.Backend == harness.Etcd }

func (s *Store) encryptionConfig() string { return filepath.Join(s.dir, "encryption.yaml") }

func (s *Store) serverOptions(spec stores.Spec) (options harness.Options, err error) {
	if err := os.Mkdir(s.dir, 0o700); err != nil {
		return options, err
	}
	if options, s.database, err = spec.Prepare(s.dir); err != nil {
		return options, err
	}
	options.ReadyTimeout = startTimeout
	if s.Backend == harness.Native {
		options.Flags = append(options.Flags, "--encryption-config="+s.encryptionConfig())
		err = harness.WriteEncryptionConfig(s.encryptionConfig(), "resources: ['*.*']", encryptionKey)
	}
	return options, err
}

// supervise ends the cluster if a server exits.
func (s *Store) supervise() {
	s.onExit(func(server *harness.Server) { s.supervisor.exited("the store", server.LogFile) })
}

// onExit reports each server that exits before the store is removed, from another goroutine.
func (s *Store) onExit(report func(*harness.Server)) {
	for _, server := range s.Servers {
		exited := server.Exited()
		go func() {
			if <-exited; !s.removed.Load() {
				report(server)
			}
		}()
	}
}

// Endpoints lists the client URLs.
func (s *Store) Endpoints() (urls []string) {
	for _, server := range s.Servers {
		urls = append(urls, server.ClientURL)
	}
	return urls
}

// CheckEncryption returns an error if a member of a native store has data that is not encrypted.
func (s *Store) CheckEncryption() (err error) {
	for _, server := range s.Servers {
		if s.Backend == harness.Native {
			err = errors.Join(err, server.AwaitOnlyKey(encryptionKey, time.Minute))
		}
	}
	return err
}

// remove ends the servers and the database, and deletes their data.
func (s *Store) remove() error {
	s.removed.Store(true)
	for _, server := range s.Servers {
		server.Kill()
	}
	if s.database != nil {
		s.database.Remove()
	}
	return os.RemoveAll(s.dir)
}
