package localkube

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"keelson/compat/harness"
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
func (s *Supervisor) StartStore(backend harness.Kind) (*Store, error) {
	store, err := s.prepareStore(backend, "store")
	if err == nil {
		err = harness.StartAll(store.Servers...)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", backend, err)
	}
	store.supervise()
	return store, nil
}

// prepareStore starts only the database. `name` is that of the store's directory, and begins those of its logs.
// The store must be removed after an error too.
func (s *Supervisor) prepareStore(backend harness.Kind, name string) (*Store, error) {
	store := &Store{Backend: backend, supervisor: s, dir: Path(name)}
	options, err := store.serverOptions()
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

func (s *Store) kineFile() string { return filepath.Join(s.dir, "kine.db") }

func (s *Store) serverOptions() (options harness.Options, err error) {
	options = harness.Options{Kind: s.Backend, Dir: s.dir, ReadyTimeout: startTimeout}
	switch err = os.Mkdir(s.dir, 0o700); {
	case err != nil:
	case s.Backend == harness.Native:
		options.Flags = []string{"--encryption-config=" + s.encryptionConfig()}
		err = harness.WriteEncryptionConfig(s.encryptionConfig(), "resources: ['*.*']", encryptionKey)
	case s.Backend == harness.Kine:
		options.Database = harness.KineSQLite(s.kineFile(), "NORMAL")
	case s.Backend.Remote():
		database, err := harness.NewDatabase(s.Backend)
		if err != nil {
			return options, err
		}
		s.database = database
		options.Database, err = database.CreateDatabase()
		return options, err
	}
	return options, err
}

// supervise ends the cluster if a server exits before the store is removed.
func (s *Store) supervise() {
	for _, server := range s.Servers {
		exited := server.Exited()
		go func() {
			if <-exited; !s.removed.Load() {
				s.supervisor.exited("the store", server.LogFile)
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
