// Package kubernetes runs Kubernetes' [Conformance] specs on a real control plane, with real nodes or with nodes that
// KWOK simulates.
//
// A worker process runs the cluster and the specs in namespaces that have no route out: see package localkube.
// It reaches an existing store through a tunnel.
package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/harness/kwok"
	"keelson/compat/localkube"
	"keelson/compat/stores"
	"keelson/compat/upstream/netns"
	"keelson/compat/upstream/suite"
)

const toolsManifest = "kube_conformance"

// Suite implements suite.Suite.
type Suite struct {
	RealNodes  bool
	WatchCache bool // kube-apiserver's --watch-cache
}

func (*Suite) Name() string { return "kubernetes" }

func (*Suite) Supports(harness.Kind) error { return nil }

func (s *Suite) Tools(harness.Kind) []string {
	nodes := []string{"kwok"}
	if s.RealNodes {
		nodes = slices.Concat(localkube.NodeTools, imageTools)
	}
	return slices.Concat(localkube.ControlPlaneTools, nodes, []string{"ginkgo", "kube-e2e.test"})
}

// Packages lists the Debian packages that the tools and the run need.
func (s *Suite) Packages() []string {
	if s.RealNodes {
		return slices.Concat(localkube.NodePackages, imagePackages)
	}
	return nil
}

func (s *Suite) Run(ctx context.Context, config suite.Config, report suite.Reporter) error {
	j, err := s.plan(ctx, config, report)
	if err != nil || len(j.Specs) == 0 {
		return err
	}
	if err := netns.Check(ctx); err != nil {
		return err
	}
	workspace := config.Workspace
	if s.RealNodes {
		if err := workspace.PrepareNodes(); err != nil {
			return err
		}
	}
	if config.Store.Kind != stores.External {
		return runWorker(ctx, workspace, j, report)
	}
	return stores.WithOwnPrefix(ctx, config.Store.Access, report.Logf, func(store stores.Access) error {
		j.Store.Access = store
		tunnel, err := startTunnel(filepath.Join(workspace.Dir, tunnelSocket), store.Addresses())
		if err != nil {
			return err
		}
		defer tunnel.Close()
		return runWorker(ctx, workspace, j, report)
	})
}

// plan announces the selected specs, and returns a job with those that can run.
func (s *Suite) plan(ctx context.Context, config suite.Config, report suite.Reporter) (j job, err error) {
	j = job{Store: config.Store, RealNodes: s.RealNodes, WatchCache: s.WatchCache, LogDir: config.LogDir}
	if j.KubernetesModule, err = builder.ModuleDir(ctx, toolsManifest, "k8s.io/kubernetes"); err != nil {
		return j, err
	}
	upstream, err := readUpstreamSpecs(j.KubernetesModule)
	if err != nil {
		return j, err
	}
	// The specs mostly wait, but containers take CPU time to start.
	specs, qualifier, parallel := realNodeSpecs(upstream), "on real nodes with rebuilt images", 12
	if !s.RealNodes {
		specs, qualifier, parallel = simulatedNodeSpecs(), "on simulated nodes", 16
		j.KWOKStages, err = kwok.StagesDir(ctx)
	}
	selected := selectSpecs(specs, config)
	report.Plan(suite.Plan{Tests: selected, Total: len(upstream), Qualifier: qualifier})
	for _, name := range selected {
		if config.Store.Kind == stores.External && !config.Store.Access.Compact && strings.Contains(name, compactionSpec) {
			report.Result(suite.Result{Name: name, Outcome: suite.NotApplicable,
				Reason: "needs --allow-compaction, which affects all keys in the store"})
		} else {
			j.Specs = append(j.Specs, name)
		}
	}
	j.Parallel = min(cmp.Or(config.Parallel, parallel), len(j.Specs))
	return j, err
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
