package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"keelson/compat/harness"
	"keelson/compat/kube"
	"keelson/compat/stores"
)

// trial is one round on one store: a new store, a new API server, and the workload.
type trial struct {
	*experiment
	store           store
	round           int
	dataDir, logDir string

	access   stores.Access
	server   *harness.Server  // nil for a store that runs already
	database harness.Database // nil unless the store has a database server
	api      *kube.APIServer
}

func (t *trial) logf(format string, arguments ...any) {
	t.experiment.logf("round %d of %d, %s: %s", t.round, t.rounds, t.store.label, fmt.Sprintf(format, arguments...))
}

// measure runs a trial. Its processes have ended and its data is deleted when it returns.
func (e *experiment) measure(ctx context.Context, s store, round int) (measured sample, err error) {
	t := &trial{experiment: e, store: s, round: round, logDir: filepath.Join(e.outputDir, "logs", fmt.Sprintf("%s-round-%d", s.label, round))}
	if err := os.MkdirAll(t.logDir, 0o700); err != nil {
		return measured, err
	}
	if t.dataDir, err = os.MkdirTemp(e.dir, "keelson-swap-"); err != nil {
		return measured, err
	}
	defer os.RemoveAll(t.dataDir)
	t.logf("starting")
	withStore := func(run func(stores.Access) error) error { return t.withNewStore(ctx, run) }
	if s.Kind == stores.External {
		withStore = func(run func(stores.Access) error) error { return stores.WithOwnPrefix(ctx, s.Access, t.logf, run) }
	}
	err = withStore(func(access stores.Access) (err error) {
		t.access = access
		measured, err = t.runCluster(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx) // any other error follows from it
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w\nThe logs are in %s", err, t.logDir)
	}
	return measured, err
}

func (t *trial) withNewStore(ctx context.Context, run func(stores.Access) error) error {
	spec := t.store.Spec
	if spec.FaultRules != "" {
		spec.FaultRules = t.rulesFile()
		if err := os.WriteFile(t.rulesFile(), []byte("rules: [] # until the workload starts\n"), 0o600); err != nil {
			return err
		}
	}
	options, database, err := spec.Prepare(t.dataDir)
	if t.database = database; database != nil {
		defer database.Remove()
	}
	if err != nil {
		return err
	}
	if t.server, err = harness.Prepare(options); err != nil {
		return err
	}
	t.server.LogFile = filepath.Join(t.logDir, "store.log")
	if err := t.server.Start(); err != nil {
		return err
	}
	defer t.server.Kill()
	err = run(stores.Access{Endpoints: []string{t.server.ClientURL}, Prefix: registry})
	if err != nil && ctx.Err() == nil && t.storeHasExited() { // Ctrl-C reaches the store too
		return fmt.Errorf("the store has ended (%s):\n%s", t.server.Ending(), t.server.LogTail(2000))
	}
	return err
}

func (t *trial) storeHasExited() bool {
	select {
	case <-t.server.Exited():
		return true
	default:
		return false
	}
}

func (t *trial) runCluster(ctx context.Context) (sample, error) {
	if len(t.initial.objects) > 0 {
		t.logf("copying %d objects", len(t.initial.objects))
		if err := t.initial.copyTo(ctx, t.access); err != nil {
			return sample{}, err
		}
	}
	flags, err := t.allAPIServerFlags()
	if err != nil {
		return sample{}, err
	}
	defer t.keepLogs()
	if t.api, err = kube.LaunchAPIServer(ctx, t.dataDir, flags...); err != nil {
		return sample{}, err
	}
	defer t.api.Kill()
	defer context.AfterFunc(ctx, t.api.Kill)() // the built-in workload then fails
	if t.nodes > 0 {
		t.logf("starting the controllers and %d nodes", t.nodes)
		stop, err := t.api.StartSimulatedNodes(ctx, t.nodes)
		defer stop()
		if err != nil {
			return sample{}, err
		}
	}
	return t.runWorkload(ctx)
}

func (t *trial) allAPIServerFlags() ([]string, error) {
	flags := []string{"--etcd-servers=" + t.access.Endpoints[0]}
	if t.store.Kind == stores.External {
		flags = t.access.APIServerFlags()
	}
	audit, err := auditFlags(t.dataDir)
	var isolation []string
	if err == nil && t.from != nil {
		isolation, err = isolationFlags(t.dataDir)
	}
	return slices.Concat(flags, audit, isolation, t.chosenAPIServerFlags()), err
}

// chosenAPIServerFlags are the same for all stores. Events get Kubernetes' lifetime in place of that of the tests.
func (o options) chosenAPIServerFlags() []string {
	return append([]string{"--event-ttl=1h", fmt.Sprintf("--watch-cache=%t", o.watchCache)}, o.apiServerFlags...)
}

// keepLogs copies those of Kubernetes' components out of the data directory.
func (t *trial) keepLogs() {
	logs, _ := os.ReadDir(t.dataDir)
	for _, log := range logs {
		if filepath.Ext(log.Name()) != ".log" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(t.dataDir, log.Name()))
		if err = cmp.Or(err, os.WriteFile(filepath.Join(t.logDir, log.Name()), text, 0o600)); err != nil {
			t.logf("warning: cannot keep a log: %v", err)
		}
	}
}
