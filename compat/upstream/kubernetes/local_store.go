package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"keelson/compat/harness"
	"keelson/compat/upstream/suite"
)

const (
	clusterSize   = 3
	encryptionKey = "conformance"
)

// withLocalStore starts the backend, calls `run`, and stops the backend. A server that exits cancels the run.
func withLocalStore(ctx context.Context, config suite.Config, report suite.Reporter, run storeFunc) error {
	defer harness.RemoveShared()
	servers, err := startServers(config)
	if err != nil {
		return fmt.Errorf("cannot start %s: %w", config.Backend, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	store := Store{Prefix: "/registry", Compact: true}
	for _, server := range servers {
		store.Endpoints = append(store.Endpoints, server.ClientURL)
		go cancelOnExit(server.Exited(), cancel, "the store", storeLog(config, server))
	}
	report.Logf("started %s at %v", config.Backend, store.Endpoints)
	err = run(ctx, store)
	for _, server := range servers {
		if err == nil && config.Backend == harness.Native { // prove that the data was encrypted
			err = server.AwaitOnlyKey(encryptionKey, time.Minute)
		}
	}
	for _, server := range servers {
		server.Kill()
		err = errors.Join(err, os.WriteFile(storeLog(config, server), []byte(server.Log()), 0o600))
	}
	return err
}

func storeLog(config suite.Config, server *harness.Server) string {
	return filepath.Join(config.LogDir, "store-"+server.Name+".log")
}

func startServers(config suite.Config) ([]*harness.Server, error) {
	options := harness.Options{Kind: config.Backend, Dir: config.WorkDir, ReadyTimeout: startTimeout}
	switch config.Backend {
	case harness.Native:
		file := filepath.Join(config.WorkDir, "encryption.yaml")
		if err := harness.WriteEncryptionConfig(file, "resources: ['*.*']", encryptionKey); err != nil {
			return nil, err
		}
		options.Flags = []string{"--encryption-config=" + file}
		return harness.NewCluster(options, clusterSize)
	case harness.Etcd:
		return harness.NewCluster(options, clusterSize)
	case harness.Kine:
		options.Database = harness.KineSQLite(filepath.Join(config.WorkDir, "kine.db"), "NORMAL")
	}
	server, err := harness.New(options)
	return []*harness.Server{server}, err
}

// cancelOnExit ends the run when a process that it needs exits, instead of letting every spec time out.
func cancelOnExit(exited <-chan struct{}, cancel context.CancelCauseFunc, name, logFile string) {
	<-exited
	cancel(fmt.Errorf("%s exited unexpectedly; see %s", name, logFile))
}
