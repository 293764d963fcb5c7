// Package suite is the interface between `./dev conformance` and the upstream test suites that it runs.
package suite

import (
	"context"
	"regexp"
	"time"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/stores"
)

// Suite is one upstream test suite.
type Suite interface {
	// Name identifies the suite in --suite, in the summary and in file names.
	Name() string
	// Supports returns nil if the suite can run on the backend, and otherwise the reason why not.
	Supports(backend harness.Kind) error
	// Tools lists what compat/tools/build must build before Run, apart from the backend's own server.
	Tools(backend harness.Kind) []string
	// Run runs the selected tests and reports each one. A failed test or an empty selection is not an error:
	// an error means that the suite could not run to its end. When ctx is cancelled, Run stops its processes
	// and returns.
	Run(ctx context.Context, config Config, report Reporter) error
}

// Config holds the settings that all suites share.
type Config struct {
	Store    stores.Spec
	Pattern  *regexp.Regexp // selects tests by name; nil selects all
	Quick    bool           // leave out slow tests
	Parallel int            // tests that run at once; 0 is the suite's default
	LogDir   string         // absolute and empty; kept after the run
	WorkDir  string         // absolute, empty and short enough for Unix sockets; removed after the run

	Workspace *localkube.Workspace // of WorkDir; if this run is killed, the next one removes it
}

// Selects reports whether Pattern selects the test.
func (c Config) Selects(name string) bool { return c.Pattern == nil || c.Pattern.MatchString(name) }

// Reporter receives the progress of one suite. It is safe for concurrent use.
type Reporter interface {
	// Plan announces the selected tests, once, before the first result. A planned test that gets no result
	// counts as failed.
	Plan(plan Plan)
	// Result records the result of one planned test. It replaces an earlier result of that test.
	Result(result Result)
	// Logf prints one line of progress.
	Logf(format string, arguments ...any)
}

// Plan describes what a suite is about to run.
type Plan struct {
	Tests     []string // the names of the selected tests
	Total     int      // the number of tests upstream, selected or not
	Qualifier string   // optional; follows "N of Total" in the summary, such as "on simulated nodes"
}

// Outcome classifies a result. Only Failed makes the run fail.
type Outcome string

const (
	// Passed means that the test ran and passed.
	Passed Outcome = "passed"
	// Failed means that the test failed, was skipped or did not finish, and that this was not expected.
	Failed Outcome = "FAILED"
	// Exception means that the test is known not to pass on this backend.
	Exception Outcome = "exception"
	// NotApplicable means that the test has no meaning on this backend or machine.
	NotApplicable Outcome = "n/a"
)

// Result is the result of one test.
type Result struct {
	Name     string
	Outcome  Outcome
	Duration time.Duration
	Reason   string // one line; required unless the test passed
	Output   string // optional details of a failure, for the JUnit file
}
