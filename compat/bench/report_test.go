// Tests that report writes one run into the docs and the README, or leaves them as they were.
package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"keelson/compat/figures"
)

const (
	examplePage = "# Performance\n<!-- bench:origin -->\n<!-- /bench -->\nprose $1\n<!-- bench:headline -->\nstale\n<!-- /bench -->\n" +
		"<!-- bench:kine -->\n<!-- /bench -->\nend\n"
	exampleReadme = "# Keelson\n<!-- bench:summary -->\nstale\n<!-- /bench -->\n"
)

func exampleResults() results {
	r := newRunner(etcdContenders(), nil, headlineGoals)
	for range 3 {
		r.keep("create", "etcd", sample{ops: 1000, seconds: 1, cpu: 2, p99: 10})
		r.keep("create", "keelson", sample{ops: 1000, seconds: 2, cpu: .1, p99: 10})
		r.keep("get", "etcd", sample{ops: 1000, seconds: 1, cpu: 1, p99: 4})
		r.keep("get", "keelson", sample{ops: 1000, seconds: .5, cpu: .5, p99: 6})
	}
	r.note("A note.")
	r.note(pauseNote + "5 revisions, goal 0: met")
	onDatabase := func(title string) table {
		return table{Name: "kine", Title: title, Servers: []string{"kine", "keelson"},
			Rows: []row{newRow("create: per second", [][]float64{{400}, {9000}}, atLeast(5))}}
	}
	return results{Started: time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC), Cores: 2,
		Origin: figures.Origin{Version: "1.2.3", Commit: "abcdef12", Processor: "Z80", MemoryGiB: 7.8, Command: "./dev bench -run=all"},
		Tables: []table{r.table("headline", "Three members"), onDatabase("PostgreSQL"), onDatabase("SQLite")}}
}

// reportOn runs report in a directory with the two pages, and gives its files afterwards.
func reportOn(t *testing.T, from results, page, readme string) (map[string]string, error) {
	t.Helper()
	t.Setenv("KEELSON_CALLER_DIR", t.TempDir())
	encoded, err := json.Marshal(from)
	if err == nil {
		err = writeFiles(map[string]string{"results.json": string(encoded), "docs/performance.md": page, "README.md": readme})
	}
	if err != nil {
		t.Fatal(err)
	}
	err = writeReport("docs", "results.json")
	files := map[string]string{}
	for _, path := range []string{"docs/performance.md", "README.md", "docs/images/bench-headline.svg"} {
		text, _ := os.ReadFile(callerPath(path))
		files[filepath.Base(path)] = string(text)
	}
	return files, err
}

func TestReport(t *testing.T) {
	files, err := reportOn(t, exampleResults(), examplePage, exampleReadme)
	if err != nil {
		t.Fatal(err)
	}
	for name, lines := range map[string][]string{
		"performance.md": {
			"Keelson 1.2.3 at commit abcdef12, measured on 2026-01-31 by `./dev bench -run=all` with 2 cores (Z80) and 8 GiB of memory.",
			"Unless its table says otherwise, a figure is the median of its rounds: headline 3, kine 1.",
			"![Three members](images/bench-headline.svg)",
			"| create, 100 callers: CPU µs | 2,000 | 100 | 0.050 |",
			"| create, 100 callers: per second | 1,000 | 500 | **0.50 (behind)** |",
			"| create, 100 callers: p99 ms | 10 | 10 | 1.00 |",
			"| get, 100 callers: per second | 1,000 | 2,000 | 2.00 |",
			"| get, 100 callers: p99 ms | 4 | 6 | **1.50 (behind)** |",
			"| PostgreSQL | kine | Keelson | ratio |", "| SQLite | kine | Keelson | ratio |", "A note.", "prose $1", "end",
		},
		"README.md": {
			"| Three members | create, 100 callers: CPU µs | etcd: 2,000 | 100 | 0.050 |",
			"|  | create, 100 callers: per second | etcd: 1,000 | 500 | **0.50 (behind)** |",
			"| SQLite | create: per second | kine: 400 | 9,000 | 22.5 |",
		},
		"bench-headline.svg": {`<title id="title">Three members</title>`},
	} {
		for _, line := range lines {
			if !slices.Contains(strings.Split(files[name], "\n"), line) {
				t.Errorf("%s lacks the line %q:\n%s", name, line, files[name])
			}
		}
		if strings.Contains(files[name], "goal") || strings.Contains(files[name], "stale") {
			t.Errorf("%s has a goal or old text:\n%s", name, files[name])
		}
	}
	again, err := reportOn(t, exampleResults(), files["performance.md"], files["README.md"])
	if err != nil || again["performance.md"] != files["performance.md"] || again["README.md"] != files["README.md"] {
		t.Errorf("a second report changed the pages, or failed: %v", err)
	}
}

func TestReportWritesNothingOnError(t *testing.T) {
	type input struct {
		results
		page, readme string
	}
	for want, change := range map[string]func(*input){
		"shows kine, which the results lack": func(in *input) { in.Tables = in.Tables[:1] },
		"the version or the commit":          func(in *input) { in.Origin = figures.Origin{} },
		"does not compare two servers":       func(in *input) { in.Tables[1].Servers = []string{"keelson"} },
		"lacks the figure":                   func(in *input) { in.Tables[0].Rows = in.Tables[0].Rows[1:] },
		"lacks the lines <!-- bench:growth":  func(in *input) { in.Tables[2].Name = "growth" },
		"lacks the lines <!-- bench:summary": func(in *input) { in.readme = "# Keelson\n" },
		"origin --> has no <!-- /bench -->":  func(in *input) { in.page = strings.Replace(in.page, "<!-- /bench -->", "", 1) },
	} {
		in := input{exampleResults(), examplePage, exampleReadme}
		change(&in)
		files, err := reportOn(t, in.results, in.page, in.readme)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
		if files["performance.md"] != in.page || files["README.md"] != in.readme || files["bench-headline.svg"] != "" {
			t.Errorf("%s: files were written", want)
		}
	}
}

// The report depends on the names of figures: for the README's rows, and for the direction in which a row is better.
func TestNamesOfFigures(t *testing.T) {
	for name, goals := range map[string][]goal{"headline": headlineGoals, "single": etcdGoals, "large-store": largeStoreGoals(),
		"growth": growthGoals, "cluster": clusterGoals, "members": memberGoals, "kine": kineGoals, "tenants": tenantGoals,
		"ordinary": ordinaryGoals(1), "steady": steadyGoals, "small": append(idleGoals(noGoal), restartGoals...)} {
		for _, figure := range summaryFigures[name] {
			if !slices.ContainsFunc(goals, func(g goal) bool { return g.what == figure }) {
				t.Errorf("%s does not measure %q", name, figure)
			}
		}
		for _, g := range goals {
			// Only rates and achieved shares grow when more operations succeed.
			few, many := sample{ops: 1, seconds: 1, cpu: 1, share: 50}, sample{ops: 2, seconds: 1, cpu: 1, share: 100}
			if got := (row{Figure: g.what}).higherIsBetter(); got != (g.figure(many) > g.figure(few)) {
				t.Errorf("%s: %q: higherIsBetter is %t", name, g.what, got)
			}
		}
	}
}

func TestOnlyAnotherStoreCanBeAhead(t *testing.T) {
	overhead := table{Servers: []string{"plain", "encrypted"}}
	if overhead.behind(newRow("create: CPU us", [][]float64{{10}, {12}}, noGoal)) {
		t.Error("the cost of a feature is marked as behind")
	}
	for rate, want := range map[float64]string{8000: "2.00 (under more load)", 500: "**2.00 (behind)**"} {
		atLimit := table{Servers: []string{"kine", "keelson"}, Rows: []row{
			newRow("event: p99 ms", [][]float64{{10}, {20}}, noGoal), newRow(rateAtLimit, [][]float64{{1000}, {rate}}, noGoal)}}
		if got := atLimit.ratioCell(atLimit.Rows[0]); got != want {
			t.Errorf("at %v events a second against 1000: got %q, want %q", rate, got, want)
		}
	}
	if got := exampleTable().ratioCell(newRow("written: MiB", [][]float64{{0}, {3}}, noGoal)); got != "**(behind)**" {
		t.Errorf("against a baseline of zero: got %q", got)
	}
}
