package monitoring

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

type dashboard struct {
	Templating struct {
		List []struct{ Name, Type, Query string }
	}
	Panels []struct {
		ID          int
		Type, Title string
		Datasource  struct{ UID string }
		GridPos     struct{ X, Y, W, H int }
		Targets     []struct{ Expr, LegendFormat string }
	}
}

func shippedDashboard(t *testing.T) dashboard {
	t.Helper()
	var d dashboard
	harness.Must(t, json.Unmarshal([]byte(readFile(t, shipped("dashboard.json"))), &d))
	return d
}

func TestDashboardLayout(t *testing.T) {
	panels := shippedDashboard(t).Panels
	for i, panel := range panels {
		if panel.Type != "row" && (panel.Datasource.UID != "${datasource}" || len(panel.Targets) == 0) {
			t.Errorf("%q has %d queries of the data source %q", panel.Title, len(panel.Targets), panel.Datasource.UID)
		}
		for _, target := range panel.Targets {
			if !strings.Contains(target.Expr, `job="$job"`) {
				t.Errorf("%q mixes stores: %s", panel.Title, target.Expr)
			}
		}
		for _, other := range panels[:i] {
			p, o := panel.GridPos, other.GridPos
			if panel.ID == other.ID || p.X < o.X+o.W && o.X < p.X+p.W && p.Y < o.Y+o.H && o.Y < p.Y+p.H {
				t.Errorf("%q has the ID or the place of %q", panel.Title, other.Title)
			}
		}
	}
}

// checkDashboard expects data for the variables, and for all queries outside the rows and panels that are `excluded`.
// A series must have the labels that its legend shows.
func checkDashboard(t *testing.T, s *stack, job string, excluded ...string) {
	t.Helper()
	d := shippedDashboard(t)
	variables := strings.NewReplacer("$job", job, "$instance", ".+")
	checked := 0
	check := func(query string, legend ...string) {
		t.Helper()
		query = variables.Replace(shortenWindows(query))
		checked++
		harness.Eventually(t, func() error {
			series, err := s.query(query)
			if err != nil || len(series) == 0 {
				return fmt.Errorf("no data (%v) for %s", err, query)
			}
			if slices.ContainsFunc(legend, func(label string) bool { return series[0][label] == "" }) {
				return fmt.Errorf("%s returns %v, but its legend shows %v", query, series[0], legend)
			}
			return nil
		})
	}
	for _, variable := range d.Templating.List {
		if variable.Type == "query" {
			parts := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).FindStringSubmatch(variable.Query)
			check(parts[1], parts[2])
		}
	}
	row := ""
	for _, panel := range d.Panels {
		if panel.Type == "row" {
			row = panel.Title
		}
		if slices.Contains(excluded, row) || slices.Contains(excluded, panel.Title) {
			continue
		}
		for _, target := range panel.Targets {
			var legend []string
			for _, label := range regexp.MustCompile(`\{\{(\w+)\}\}`).FindAllStringSubmatch(target.LegendFormat, -1) {
				legend = append(legend, label[1])
			}
			check(target.Expr, legend...)
		}
	}
	t.Logf("%d queries returned data", checked)
}
