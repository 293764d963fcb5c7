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
		if err := checkDatabaseDir(s.Backend); err != nil {
			return options, fmt.Errorf("%w; start the cluster with another TMPDIR", err)
		}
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

// checkDatabaseDir names the problems with the workspace that a database server would not.
func checkDatabaseDir(backend harness.Kind) error {
	const maxLength = 70 // leaves room for the socket below it, whose path has at most 107 bytes
	if len(Path()) > maxLength {
		return fmt.Errorf("%s is too long for the database's socket", Path())
	}
	for dir := Path(); dir != "/" && backend == harness.Postgres && os.Getuid() == 0; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 {
			return fmt.Errorf("%s is closed to the user postgres", dir)
		}
	}
	return nil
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
