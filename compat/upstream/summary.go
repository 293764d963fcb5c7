package main

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"keelson/compat/upstream/suite"
)

// summary lists the results that have a reason, and ends with a table of the suites. It is Markdown.
func summary(reports []*report) string {
	var text strings.Builder
	for _, outcome := range []suite.Outcome{suite.Passed, suite.NotApplicable, suite.Exception, suite.Failed} {
		for _, r := range reports {
			for _, result := range r.results {
				// An error explains all missing results at once.
				if result.Outcome == outcome && result.Reason != "" && (result.Reason != noResult || r.err == nil) {
					fmt.Fprintf(&text, "- %s (%s) %s: %s\n", outcome, r.name, result.Name, result.Reason)
				}
			}
		}
	}
	for _, r := range reports {
		if r.err != nil {
			fmt.Fprintf(&text, "- ERROR (%s; tests without a result count as failed): %v\n", r.name, r.err)
		}
	}
	if text.Len() > 0 {
		text.WriteString("\n")
	}
	table := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	fmt.Fprintln(table, "| Suite\t| Backend\t| Passed\t| Failed\t| Exceptions\t| Not applicable\t| Not selected\t| Time\t|")
	fmt.Fprintln(table, strings.Repeat("| ---\t", 8)+"|")
	for _, r := range reports {
		passed := fmt.Sprintf("%d of %d", r.count(suite.Passed), r.plan.Total)
		if r.plan.Qualifier != "" {
			passed += ", " + r.plan.Qualifier
		}
		fmt.Fprintf(table, "| %s\t| %s\t| %s\t| %d\t| %d\t| %d\t| %d\t| %s\t|\n", r.name, r.backend, passed,
			r.count(suite.Failed), r.count(suite.Exception), r.count(suite.NotApplicable),
			r.plan.Total-len(r.plan.Tests), r.duration.Round(time.Second))
	}
	_ = table.Flush() // a strings.Builder does not fail
	return text.String()
}
