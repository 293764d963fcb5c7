package main

import (
	"math"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// TestCalibration needs an idle machine, so only the long form runs it. With one caller, no request waits for another.
func TestCalibration(t *testing.T) {
	const delay = 10.0 // milliseconds
	rules := harness.TempFile(t, "rules.yaml", "rules: [{action: delay, duration: 10ms, resource: secrets, operations: create}]")
	r := run(t, "-rounds 7 -callers 1 -objects 300 -lists 200 native native 'native --fault-rules="+rules+"'")
	delayed := []string{"create secrets: p50, ms", "create secrets: p99, ms"}
	// Only a quarter of this phase's calls are delayed, so its quantiles move by other amounts.
	mixed := []string{"create: p50, ms", "create: p99, ms"}
	for _, one := range r.Rows {
		if strings.HasPrefix(one.Figure, ruleFaultsRow) { // only the third store has it
			continue
		}
		first, same, slowed := one.Cells[0], one.Cells[1], one.Cells[2]
		if same.Verdict != noDifference {
			t.Errorf("%s: Keelson differs from itself by %s", one.Label(), one.Difference(1))
		}
		switch difference := slowed.Median - first.Median; {
		case slices.Contains(delayed, one.Label()):
			if slowed.Verdict != higher || math.Abs(difference-delay) > delay/5 {
				t.Errorf("%s: the delay shows as %.2f, with the verdict %s", one.Label(), difference, slowed.Verdict)
			}
		case slices.Contains(mixed, one.Label()):
		case strings.HasSuffix(one.Figure, ", ms") && slowed.Verdict != noDifference:
			t.Errorf("%s: a delay of other requests shows as %s", one.Label(), one.Difference(2))
		}
	}
}
