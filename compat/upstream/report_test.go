package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/upstream/suite"
)

const unreported suite.Outcome = ""

// finished returns the report of a suite with one test per outcome.
func finished(err error, outcomes ...suite.Outcome) *report {
	r := newReport("demo", harness.SQLite, io.Discard)
	plan := suite.Plan{Total: 10, Qualifier: "simulated"}
	for i := range outcomes {
		plan.Tests = append(plan.Tests, "test"+strconv.Itoa(i))
	}
	r.Plan(plan)
	for i, outcome := range outcomes {
		if outcome != unreported {
			r.Result(suite.Result{Name: plan.Tests[i], Outcome: suite.Passed}) // a preliminary result
			r.Result(suite.Result{Name: plan.Tests[i], Outcome: outcome, Reason: "a < b", Output: "\x00\x1b]]>"})
		}
	}
	r.finish(err)
	return r
}

func TestVerdict(t *testing.T) {
	good, empty := finished(nil, suite.Passed, suite.Exception, suite.NotApplicable), finished(nil)
	if err := verdict([]*report{good, empty}, false); err != nil {
		t.Errorf("a pattern may select from one suite only: %v", err)
	}
	if verdict([]*report{good, empty}, true) == nil {
		t.Error("a named suite without tests was accepted")
	}
	for name, reports := range map[string][]*report{
		"a failure":          {good, finished(nil, suite.Passed, suite.Failed)},
		"a missing result":   {good, finished(nil, suite.Passed, unreported)},
		"a suite error":      {good, finished(errors.New("crash"), suite.Passed)},
		"an empty selection": {empty},
		"no applicable test": {finished(nil, suite.NotApplicable)},
	} {
		if verdict(reports, false) == nil {
			t.Errorf("a run with %s was accepted", name)
		}
	}
}

func TestSummary(t *testing.T) {
	text := summary([]*report{finished(nil, suite.Passed, suite.Failed, unreported, suite.Exception)})
	for _, want := range []string{"| demo | sqlite | 1 of 10, simulated | 2 | 1 | 0 | 6 |",
		"FAILED (demo) test1: a < b", "FAILED (demo) test2: " + noResult, "exception (demo) test3"} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("%q is missing from\n%s", want, text)
		}
	}
}

func TestJUnit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "junit.xml")
	writeErr := writeJUnit(path, []*report{finished(errors.New("crash"), suite.Passed, suite.Failed, suite.Exception)})
	content, readErr := os.ReadFile(path)
	var file junitFile
	harness.Must(t, errors.Join(writeErr, readErr, xml.Unmarshal(content, &file)))
	for _, want := range []string{`<testsuite name="demo.sqlite" tests="4" failures="1" errors="1" skipped="1"`,
		`<failure message="a &lt; b">`, `<skipped message="exception: a &lt; b">`, `<error message="crash">`} {
		if !strings.Contains(string(content), want) {
			t.Errorf("%s is missing from\n%s", want, content)
		}
	}
}
