package etcdtests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/upstream/suite"
)

// fakeExecution imitates -test.v. The script is a list of words: STATUS for the test, subtest=STATUS, "leak" for
// a failure after the test, and "idle" if no server starts. The status RAFT is a failure with Keelson's refusal,
// CRASH one with a server's SIGSEGV, and HANG is a case that never finishes.
func fakeExecution(test, script string) execution {
	run := execution{startedServer: !strings.Contains(script, "idle")}
	statuses := ""
	for word := range strings.FieldsSeq(strings.ReplaceAll(script, "idle", "")) {
		name, status := test, word
		if subtest, rest, found := strings.Cut(word, "="); found {
			name, status = test+"/"+subtest, rest
		}
		if status != "PASS" && status != "SKIP" {
			run.err = errors.New("exit status 1")
		}
		run.output += "=== RUN   " + name + "\n"
		if status == "RAFT" {
			run.output, status = run.output+"    other backends do not form Raft clusters\n", "FAIL"
		}
		if status == "CRASH" {
			run.output, status = run.output+"    unexpected exit code [139] after running [etcd]\n", "FAIL"
		}
		statuses += fmt.Sprintf("    --- %s: %s (0.10s)\n", status, name)
	}
	run.output += statuses
	return run
}

func TestOutcomes(t *testing.T) {
	always := func(script string) []string { return slices.Repeat([]string{script}, maxAttempts) }
	for name, c := range map[string]struct {
		test     string
		backend  harness.Kind
		runs     []string
		outcome  suite.Outcome
		reason   string
		lastSkip string
	}{
		"pass":              {"T", harness.Native, []string{"PASS"}, suite.Passed, "", ""},
		"failure":           {"T", harness.Native, always("FAIL"), suite.Failed, "attempt 3 of 3", ""},
		"timeout":           {"T", harness.Native, always("HANG a=HANG"), suite.Failed, "T/a", ""},
		"failure at exit":   {"T", harness.Native, always("PASS a=PASS leak"), suite.Failed, "exit status 1", ""},
		"unlisted skip":     {"T", harness.Native, []string{"PASS a=SKIP", "PASS", "PASS"}, suite.Failed, "skipped", "T/a"},
		"no server":         {"T", harness.Native, []string{"PASS idle"}, suite.NotApplicable, "does not start", ""},
		"retry":             {"T", harness.Native, []string{"FAIL a=PASS b=FAIL", "PASS b=PASS"}, suite.Passed, "2 attempts", "T/a"},
		"crash":             {"T", harness.Native, []string{"CRASH"}, suite.Failed, "crashed", ""},
		"vanished failure":  {"T", harness.Native, []string{"FAIL a=PASS b=FAIL", "PASS", "PASS"}, suite.Failed, "T/b failed", "T/a"},
		"refusal on native": {"T", harness.Native, always("RAFT"), suite.Failed, "", ""},
		"needs Raft":        {"T", harness.SQLite, []string{"RAFT"}, suite.NotApplicable, "Raft", ""},
		"part needs Raft":   {"T", harness.SQLite, []string{"FAIL a=PASS b=RAFT", "PASS"}, suite.Passed, "Raft: 1", "T/a T/b"},
		"refusal hides no failure": {"T", harness.SQLite, append([]string{"FAIL a=PASS b=RAFT"}, always("FAIL")...),
			suite.Failed, "", "T/a T/b"},
		"confirmed exception": {"TestDefragNoSpace", harness.Etcd, []string{"SKIP"}, suite.Exception, "failpoints", ""},
		"stale exception": {"TestDefragNoSpace", harness.Etcd, []string{"PASS", "", ""}, suite.Failed, "passes on etcd",
			"TestDefragNoSpace"},
		"excepted subtest": {"TestHTTPLivezReadyzHandler", harness.Native, []string{"PASS a=PASS"}, suite.Exception,
			"passes without", "TestHTTPLivezReadyzHandler/corrupt"},
	} {
		t.Run(name, func(t *testing.T) {
			runs, lastSkip := 0, ""
			launch := func(_ context.Context, name string, skip []string) execution {
				runs, lastSkip = runs+1, strings.Join(skip, " ")
				return fakeExecution(name, c.runs[min(runs, len(c.runs))-1])
			}
			report := newRecorder(t)
			for pending := []*test{newTest(c.test, c.backend)}; len(pending) > 0; {
				pending = runEach(t.Context(), pending, 1, launch, report)
			}
			got := report.results[c.test]
			if got.Outcome != c.outcome || !strings.Contains(got.Reason, c.reason) || runs != len(c.runs) || lastSkip != c.lastSkip {
				t.Errorf("%s (%s) after %d runs, the last without %q", got.Outcome, got.Reason, runs, lastSkip)
			}
		})
	}
}
