// Package etcdtests runs etcd's own tests/common and tests/e2e, unpatched, with Keelson as the etcd binary.
//
// The tests use fixed ports and mostly wait. So each top-level test gets its own process and network namespace,
// and several run at once. Without namespaces they run one at a time.
package etcdtests

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync"

	"keelson/compat/harness"
	"keelson/compat/upstream/netns"
	"keelson/compat/upstream/suite"
)

// maxAttempts bounds the runs of a failing test. Many tests have deadlines that a busy machine misses.
const maxAttempts = 3

// testPackage is one package of go.etcd.io/etcd/tests/v3.
type testPackage struct {
	dir string
	// lastRelease offers etcd 3.6 for upgrades, downgrades and mixed clusters.
	lastRelease bool
	// instances replaces a cluster with as many instances of one PostgreSQL.
	instances bool
}

var (
	common = testPackage{dir: "common", instances: true}
	e2e    = testPackage{dir: "e2e", lastRelease: true}
)

// Suites returns tests/common and tests/e2e.
func Suites() []suite.Suite { return []suite.Suite{common, e2e} }

func (p testPackage) Name() string { return "etcd-" + p.dir }

func (p testPackage) binary() string { return p.Name() + ".test" }

func (testPackage) Supports(backend harness.Kind) error {
	if !slices.Contains(everywhere, backend) {
		return errors.New("the tests start the server themselves, with etcd's flags")
	}
	return nil
}

func (p testPackage) Tools(backend harness.Kind) []string {
	tools := []string{p.binary(), "etcd", "etcdctl", "etcdutl"}
	if p.lastRelease && !slices.Contains(withoutRaft, backend) {
		tools = append(tools, lastRelease)
	}
	return tools
}

func (p testPackage) Run(ctx context.Context, config suite.Config, report suite.Reporter) error {
	err := netns.Check(ctx)
	if err != nil {
		report.Logf("running one test at a time: %v", err)
		if err := checkPortsFree(); err != nil {
			return err
		}
	}
	return p.run(ctx, config, report, err == nil)
}

// checkPortsFree keeps the tests away from a server that already runs on etcd's default ports or on theirs.
func checkPortsFree() error {
	for _, address := range []string{"127.0.0.1:2379", "127.0.0.1:2380", "127.0.0.1:20000"} {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return fmt.Errorf("etcd's tests need a port that is taken; stop the server that uses it: %w", err)
		}
		_ = listener.Close()
	}
	return nil
}

func (p testPackage) run(ctx context.Context, config suite.Config, report suite.Reporter, isolated bool) error {
	launcher, err := newLauncher(ctx, p, config, isolated)
	if err != nil {
		return err
	}
	defer launcher.close()
	all, err := launcher.list(ctx)
	if err != nil {
		return err
	}
	selected := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return !config.Selects(name) || config.Quick && (slow.has(name) || runAlone.has(name))
	})
	report.Plan(suite.Plan{Tests: selected, Total: len(all)})

	var together, alone []*test
	for _, name := range selected {
		t := newTest(name, config.Store.Kind)
		if result, known := t.resultWithoutRunning(isolated); known {
			report.Result(result)
		} else if !isolated || runAlone.has(name) {
			alone = append(alone, t)
		} else if slow.has(name) {
			together = slices.Insert(together, 0, t)
		} else {
			together = append(together, t)
		}
	}
	parallel := config.Parallel
	if parallel <= 0 {
		parallel = 2 * runtime.GOMAXPROCS(0)
	}
	alone = append(alone, runEach(ctx, together, parallel, launcher.launch, report)...)
	for len(alone) > 0 {
		alone = runEach(ctx, alone, 1, launcher.launch, report)
	}
	return ctx.Err()
}

// runEach makes one attempt at each test, and returns those that get another one.
func runEach(ctx context.Context, tests []*test, parallel int, launch launchFunc, report suite.Reporter) []*test {
	again := make([]*test, len(tests))
	slots := make(chan struct{}, parallel)
	var running sync.WaitGroup
	for i, t := range tests {
		if slots <- struct{}{}; ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			switch result := t.attempt(ctx, launch); {
			case ctx.Err() != nil:
			case result.Outcome == suite.Failed && t.attempts < maxAttempts && !t.crashed:
				report.Logf("%s will be retried alone: %s", t.name, result.Reason)
				again[i] = t
			default:
				report.Result(result)
			}
		})
	}
	running.Wait()
	return slices.DeleteFunc(again, func(t *test) bool { return t == nil })
}
