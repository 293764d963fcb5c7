package kubernetes

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/upstream/suite"
)

func TestFocusMatchesExactlyTheSelection(t *testing.T) {
	all, quick := selectSpecs(simulatedNodeSpecs(), suite.Config{}), selectSpecs(simulatedNodeSpecs(), suite.Config{Quick: true})
	if len(all) != 221 || len(quick) != 192 {
		t.Errorf("%d specs, %d quick ones: update docs/conformance.md and this test", len(all), len(quick))
	}
	pattern := regexp.MustCompile(focus(quick))
	for _, name := range all {
		text := "Kubernetes e2e suite " + name
		if pattern.MatchString(text) != slices.Contains(quick, name) || pattern.MatchString(text+" [Other]") {
			t.Errorf("the focus is not exact for %q", name)
		}
	}
	if names := selectSpecs(simulatedNodeSpecs(), suite.Config{Pattern: regexp.MustCompile(compactionSpec)}); len(names) != 1 {
		t.Errorf("expected one compaction spec, got %q", names)
	}
}

func TestRealNodesRunAllSpecsButOne(t *testing.T) {
	module := harness.MustValue(builder.ModuleDir(t.Context(), toolsManifest, "k8s.io/kubernetes"))(t)
	upstream := harness.MustValue(readUpstreamSpecs(module))(t)
	onRealNodes := realNodeSpecs(upstream)
	if len(upstream) != 462 || len(onRealNodes) != 461 {
		t.Errorf("%d of %d specs: update docs/conformance.md and this test", len(onRealNodes), len(upstream))
	}
	for _, name := range simulatedNodeSpecs() {
		if !slices.Contains(onRealNodes, name) {
			t.Errorf("%q runs only on simulated nodes", name)
		}
	}
}

func TestParseReport(t *testing.T) {
	results, err := parseReport([]byte(`[{"SpecReports": [
		{"LeafNodeType": "It", "ContainerHierarchyTexts": ["group "], "LeafNodeText": "a", "State": "passed", "RunTime": 1000},
		{"LeafNodeType": "It", "LeafNodeText": "b", "State": "skipped", "Failure": {"Message": "needs\n2 nodes"}},
		{"LeafNodeType": "It", "LeafNodeText": "not selected", "State": "skipped"},
		{"LeafNodeType": "AfterSuite", "State": "failed", "Failure": {"Message": "timeout"}}]}]`), []string{"group a", "b"})
	want := []suite.Result{
		{Name: "group a", Outcome: suite.Passed, Duration: time.Microsecond},
		{Name: "b", Outcome: suite.Failed, Reason: "skipped: needs 2 nodes", Output: "needs\n2 nodes\n\n"},
	}
	if !slices.Equal(results, want) || err == nil || err.Error() != "AfterSuite failed: timeout" {
		t.Errorf("got %+v, %v", results, err)
	}
	if _, err := parseReport([]byte(`[{"SpecRep`), nil); err == nil {
		t.Error("a truncated report was accepted")
	}
}

func TestNarrowStage(t *testing.T) {
	stage, err := narrowStage("  selector:\n    matchExpressions:\n    - key: old\n", `.a == "b"`)
	if err != nil || !strings.HasSuffix(stage, `{key: ".a == \"b\"", operator: In, values: ['true']}`+"\n    - key: old\n") {
		t.Errorf("got %v and\n%s", err, stage)
	}
	if _, err := narrowStage("selector: {}\n", ".a"); err == nil {
		t.Error("a stage with an unknown layout was accepted")
	}
}

func TestProgressParser(t *testing.T) {
	const output = `• [FAILED] [3.142 seconds]
[sig-a] group [It] parallel [Conformance] [sig-a, Conformance]
------------------------------
[ReportAfterSuite] PASSED [0.250 seconds]
------------------------------
[sig-a] serial [Conformance] [sig-a, Conformance]
  STEP: waiting
• [0.5 seconds]
------------------------------
`
	want := []suite.Result{
		{Name: "[sig-a] group parallel [Conformance]", Outcome: suite.Failed, Reason: "failed: see specs.log"},
		{Name: "[sig-a] serial [Conformance]", Outcome: suite.Passed},
	}
	var got []suite.Result
	parser := progressParser{specs: []string{want[0].Name, want[1].Name}, report: func(r suite.Result) { got = append(got, r) }}
	for chunk := range slices.Chunk([]byte(output), 7) {
		_, err := parser.Write(chunk)
		harness.Must(t, err)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}
