package etcdtests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"keelson/compat/harness"
	"keelson/compat/upstream/suite"
)

// needsRaft matches Keelson's errors for a cluster or a membership change on a backend without Raft.
var needsRaft = regexp.MustCompile(`other backends do not form Raft clusters|` +
	`membership and leadership cannot be changed on an SQL backend|this server is limited to a single member`)

// crash matches how the tests report a process that died of SIGILL, SIGABRT, SIGBUS, SIGFPE or SIGSEGV.
var crash = regexp.MustCompile(`(unexpected exit code \[|"code": )13[24569]\b`)

// maxOutputBytes bounds the output of a failed test in its result. The log file has all of it.
const maxOutputBytes = 16 << 10

// test is one top-level test across its attempts. Its cases are its innermost subtests, or else the test itself.
type test struct {
	name      string
	backend   harness.Kind
	exception *exception // for the whole test, or for the subtests in `excepted`; may be nil
	excepted  []string

	attempts      int
	duration      time.Duration
	startedServer bool
	crashed       bool
	failed        []string // cases that must pass in a later attempt
	// Cases that do not run again.
	passed, skipped, raftOnly []string
}

func newTest(name string, backend harness.Kind) *test {
	t := &test{name: name, backend: backend}
	t.exception, t.excepted = findException(name, backend)
	return t
}

func (t *test) wholeException() bool { return t.exception != nil && len(t.excepted) == 0 }

func (t *test) resultWithoutRunning(isolated bool) (result suite.Result, known bool) {
	switch {
	case t.wholeException() && !(t.exception.checkOnEtcd && t.backend == harness.Etcd):
		return t.result(t.exception.outcome, t.exception.reason), true
	case !isolated && needsNamespace.has(t.name):
		return t.result(suite.NotApplicable, "uses addresses other than loopback, so it needs a network namespace"), true
	}
	return suite.Result{}, false
}

// attempt runs the cases that have no result yet.
func (t *test) attempt(ctx context.Context, launch launchFunc) suite.Result {
	t.attempts++
	for {
		started, raftOnly := time.Now(), len(t.raftOnly)
		run := launch(ctx, t.name, slices.Concat(t.excepted, t.passed, t.skipped, t.raftOnly))
		t.duration += time.Since(started)
		t.startedServer = t.startedServer || run.startedServer
		failed := t.record(run)
		t.failed = append(t.failed, failed...)
		t.crashed = crash.MatchString(run.output)
		switch {
		case t.crashed:
			run.err = errors.New("a process crashed")
		case t.wholeException() && run.err == nil && len(t.passed) > 0:
			return t.result(suite.Failed, "passes on etcd, but is listed as an exception")
		case t.wholeException():
			return t.result(t.exception.outcome, t.exception.reason)
		case run.err == nil || slices.Contains(t.raftOnly, t.name):
			return t.conclude()
		case len(failed) == 0 && len(t.raftOnly) > raftOnly:
			continue // the rest must succeed without those cases
		}
		result := t.result(suite.Failed, fmt.Sprintf("attempt %d of %d: %s: %v", t.attempts, maxAttempts,
			cmp.Or(append(failed, t.name)...), run.err))
		result.Output = run.output[max(0, len(run.output)-maxOutputBytes):]
		return result
	}
}

// record files the cases of a run, and returns those that failed or did not finish.
func (t *test) record(run execution) (failed []string) {
	cases := parseOutput(run.output)
	names := slices.Sorted(maps.Keys(cases))
	known := slices.Concat(names, t.excepted, t.passed, t.skipped, t.raftOnly)
	var passed []string
	refused := false
	for _, name := range names {
		if hasSubtest(known, name) {
			continue
		}
		switch c := cases[name]; {
		case c.status == "PASS":
			passed = append(passed, name)
		case c.status == "SKIP":
			t.skipped = append(t.skipped, name)
		case slices.Contains(withoutRaft, t.backend) && needsRaft.MatchString(c.output.String()):
			t.raftOnly, refused = append(t.raftOnly, name), true
		default:
			failed = append(failed, name)
		}
	}
	// A failure outside every case, such as in the clean-up of their parent, may have its cause in any of them.
	if run.err == nil || len(failed) > 0 || refused {
		t.passed = append(t.passed, passed...)
	}
	return failed
}

func hasSubtest(cases []string, parent string) bool {
	return slices.ContainsFunc(cases, func(name string) bool { return strings.HasPrefix(name, parent+"/") })
}

// conclude classifies a test that has no failed case.
func (t *test) conclude() suite.Result {
	// A case that skips itself only after its cluster has started may have failed before that.
	resolved := slices.Concat(t.passed, t.skipped, t.raftOnly)
	for _, name := range t.failed {
		if !slices.Contains(resolved, name) && !hasSubtest(resolved, name) {
			return t.result(suite.Failed, name+" failed, and did not run again")
		}
	}
	switch {
	case len(t.passed) == 0 && len(t.raftOnly) > 0:
		return t.result(suite.NotApplicable, "needs a Raft cluster or a membership change")
	case len(t.passed) == 0:
		return t.result(suite.Failed, "was skipped, but is not listed as an exception")
	case !t.startedServer:
		return t.result(suite.NotApplicable, "does not start the server")
	}
	outcome := suite.Passed
	var notes []string
	if t.attempts > 1 {
		notes = append(notes, fmt.Sprintf("needed %d attempts", t.attempts))
	}
	if len(t.raftOnly) > 0 {
		notes = append(notes, fmt.Sprintf("subtests that need Raft: %d", len(t.raftOnly)))
	}
	if len(t.skipped) > 0 {
		notes = append(notes, fmt.Sprintf("subtests that skip themselves: %d", len(t.skipped)))
	}
	if t.exception != nil {
		notes = append(notes, "passes without "+strings.Join(t.excepted, ", ")+": "+t.exception.reason)
		if t.exception.outcome == suite.Exception {
			outcome = suite.Exception
		}
	}
	return t.result(outcome, strings.Join(notes, "; "))
}

func (t *test) result(outcome suite.Outcome, reason string) suite.Result {
	return suite.Result{Name: t.name, Outcome: outcome, Duration: t.duration, Reason: reason}
}

// caseOutput is what -test.v printed about one test or subtest.
type caseOutput struct {
	status string // PASS, FAIL or SKIP; empty if it did not finish
	output strings.Builder
}

var (
	startLine  = regexp.MustCompile(`^=== (?:RUN|CONT|NAME) +(\S+)`)
	statusLine = regexp.MustCompile(`^ *--- (PASS|FAIL|SKIP): (\S+) \(`)
)

func parseOutput(output string) map[string]*caseOutput {
	cases := map[string]*caseOutput{}
	named := func(name string) *caseOutput {
		if cases[name] == nil {
			cases[name] = &caseOutput{}
		}
		return cases[name]
	}
	current := &caseOutput{}
	for line := range strings.Lines(output) {
		if match := startLine.FindStringSubmatch(line); match != nil {
			current = named(match[1])
		} else if match := statusLine.FindStringSubmatch(line); match != nil {
			named(match[2]).status = match[1]
		} else {
			current.output.WriteString(line)
		}
	}
	return cases
}
