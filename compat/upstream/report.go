package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"keelson/compat/harness"
	"keelson/compat/upstream/suite"
)

const (
	heartbeatInterval = 30 * time.Second
	noResult          = "the suite ended before this test had a result"
)

// report implements suite.Reporter: it prints the progress of one suite and collects its results.
// After finish, its fields may be read without the lock.
type report struct {
	name    string
	backend harness.Kind
	started time.Time

	lock     sync.Mutex
	progress io.Writer
	lastLine time.Time
	plan     suite.Plan
	results  []suite.Result
	duration time.Duration
	err      error // why the suite did not run to its end
}

func newReport(name string, backend harness.Kind, progress io.Writer) *report {
	return &report{name: name, backend: backend, started: time.Now(), progress: progress}
}

func (r *report) Plan(plan suite.Plan) {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.plan = plan
	r.printf("selected %d of %d tests", len(plan.Tests), plan.Total)
}

func (r *report) Result(result suite.Result) {
	r.lock.Lock()
	defer r.lock.Unlock()
	i := r.index(result.Name)
	if i < 0 {
		i, r.results = len(r.results), append(r.results, suite.Result{})
	}
	if r.results[i].Outcome != result.Outcome {
		r.printf("%d/%d %s %s", len(r.results), len(r.plan.Tests), result.Outcome, result.Name)
	}
	r.results[i] = result
}

func (r *report) Logf(format string, arguments ...any) {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.printf(format, arguments...)
}

func (r *report) printf(format string, arguments ...any) {
	r.lastLine = time.Now()
	seconds := int(time.Since(r.started).Seconds())
	fmt.Fprintf(r.progress, "%s %02d:%02d %s\n", r.name, seconds/60, seconds%60, fmt.Sprintf(format, arguments...))
}

func (r *report) index(name string) int {
	return slices.IndexFunc(r.results, func(result suite.Result) bool { return result.Name == name })
}

// startHeartbeat shows that the run is alive while a build or a test is silent.
func (r *report) startHeartbeat() (stop func()) {
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(heartbeatInterval):
				r.heartbeat()
			}
		}
	}()
	return func() { done <- struct{}{} }
}

func (r *report) heartbeat() {
	r.lock.Lock()
	defer r.lock.Unlock()
	switch {
	case time.Since(r.lastLine) < heartbeatInterval:
	case len(r.plan.Tests) == 0:
		r.printf("still preparing; the first run builds the tools, which takes several minutes")
	default:
		r.printf("%d/%d still running, %d failed", len(r.results), len(r.plan.Tests), r.count(suite.Failed))
	}
}

// finish records the error of Suite.Run, and fails every planned test that has no result.
func (r *report) finish(err error) {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.err, r.duration = err, time.Since(r.started)
	for _, name := range r.plan.Tests {
		if r.index(name) < 0 {
			r.results = append(r.results, suite.Result{Name: name, Outcome: suite.Failed, Reason: noResult})
		}
	}
}

func (r *report) count(outcome suite.Outcome) (n int) {
	for _, result := range r.results {
		if result.Outcome == outcome {
			n++
		}
	}
	return n
}

// verdict returns nil if the run succeeded. At least one test must have passed: in each suite if `inEach`.
func verdict(reports []*report, inEach bool) error {
	const empty = "the selection has no test that can pass on this backend; check --run and --quick"
	var problems []error
	passed := 0
	for _, r := range reports {
		passed += r.count(suite.Passed)
		switch failed := r.count(suite.Failed); {
		case r.err != nil:
			problems = append(problems, fmt.Errorf("%s ended with an error", r.name))
		case failed > 0:
			problems = append(problems, fmt.Errorf("%s: %d of %d tests failed", r.name, failed, len(r.results)))
		case inEach && r.count(suite.Passed) == 0:
			problems = append(problems, fmt.Errorf("%s: %s", r.name, empty))
		}
	}
	if len(problems) == 0 && passed == 0 {
		return errors.New(empty)
	}
	return errors.Join(problems...)
}
