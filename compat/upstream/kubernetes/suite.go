// Package kubernetes runs Kubernetes' [Conformance] specs on a real control plane whose nodes KWOK simulates.
//
// kube-apiserver dials the made-up addresses of pods and services, so a worker process runs the control plane
// and the specs in a loopback-only network namespace. The store stays outside, behind a tunnel.
package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/upstream/netns"
	"keelson/compat/upstream/suite"
)

const (
	toolsManifest   = "kube_conformance"
	defaultParallel = 16 // the specs mostly wait
)

// Suite implements suite.Suite.
type Suite struct {
	WatchCache bool  // kube-apiserver's --watch-cache
	External   Store // the store of the backend suite.External, after Normalize
}

func (*Suite) Name() string { return "kubernetes" }

func (*Suite) Supports(harness.Kind) error { return nil }

func (*Suite) Tools(harness.Kind) []string {
	return []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "kwok", "ginkgo", "kube-e2e.test"}
}

func (s *Suite) Run(ctx context.Context, config suite.Config, report suite.Reporter) error {
	specs, err := s.plan(ctx, config, report)
	if err != nil || len(specs) == 0 {
		return err
	}
	if err := netns.Check(ctx); err != nil {
		return err
	}
	j := job{
		Specs: specs, Parallel: min(cmp.Or(config.Parallel, defaultParallel), len(specs)), WatchCache: s.WatchCache,
		LogDir: config.LogDir, WorkDir: config.WorkDir, Tools: map[string]string{},
	}
	for _, name := range s.Tools(config.Backend) {
		if j.Tools[name], err = harness.Tool(name); err != nil {
			return err
		}
	}
	if j.KWOKModule, err = suite.ModuleDir(ctx, toolsManifest, "sigs.k8s.io/kwok"); err != nil {
		return err
	}
	run := func(ctx context.Context, store Store) error {
		j.Store = store
		tunnel, err := startTunnel(j.path(tunnelSocket), store.addresses())
		if err != nil {
			return err
		}
		defer tunnel.Close()
		if err := runWorker(ctx, j, report); err != nil {
			return err
		}
		return checkCacheConsistency(j.logFile("kube-apiserver"))
	}
	if config.Backend == suite.External {
		return withExternalStore(ctx, s.External, report, run)
	}
	return withLocalStore(ctx, config, report, run)
}

// plan announces the selected specs and returns those that can run.
func (s *Suite) plan(ctx context.Context, config suite.Config, report suite.Reporter) (specs []string, err error) {
	total, err := countUpstreamSpecs(ctx)
	if err != nil {
		return nil, err
	}
	selected := selectSpecs(config)
	report.Plan(suite.Plan{Tests: selected, Total: total, Qualifier: "on simulated nodes"})
	for _, name := range selected {
		if config.Backend == suite.External && !s.External.Compact && strings.Contains(name, compactionSpec) {
			report.Result(suite.Result{Name: name, Outcome: suite.NotApplicable,
				Reason: "needs --allow-compaction, which affects all keys in the store"})
		} else {
			specs = append(specs, name)
		}
	}
	return specs, nil
}

// checkCacheConsistency fails if kube-apiserver's watch cache differed from the store, which no spec would notice.
func checkCacheConsistency(logFile string) error {
	const message = "Cache consistency check failed"
	log, err := os.ReadFile(logFile)
	if bytes.Contains(log, []byte(message)) {
		return fmt.Errorf("%s has %q: a watch lost or changed an event", filepath.Base(logFile), message)
	}
	return err
}
