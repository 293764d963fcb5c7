package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"keelson/compat/figures"
)

// results is the file that -json writes and that plot and report read.
type results struct {
	Started   time.Time `json:"started"`
	Cores     int       `json:"cores"`
	Arguments []string  `json:"arguments"`
	figures.Origin
	Tables []table `json:"tables"`
}

func readResults(file string) (read results, err error) {
	text, err := os.ReadFile(callerPath(file))
	if err != nil {
		return read, err
	}
	if err := json.Unmarshal(text, &read); err != nil {
		return read, fmt.Errorf("%s is not a file of -json: %w", file, err)
	}
	return read, nil
}

// table holds the figures of one run.
type table struct {
	Name      string     `json:"name"`
	Title     string     `json:"title"`
	Servers   []string   `json:"servers"` // the baseline first
	Rows      []row      `json:"rows"`
	Notes     []string   `json:"notes,omitempty"`
	Timelines []timeline `json:"timelines,omitempty"`
}

// row is one figure. Values and Rounds are in the order of the table's servers.
type row struct {
	Figure string      `json:"figure"`
	Values []float64   `json:"values"` // medians of the rounds
	Rounds [][]float64 `json:"rounds"`
	Ratio  *float64    `json:"ratio,omitempty"` // of the second value to the first, if there is one
	Goal   bound       `json:"goal,omitzero"`
	Met    *bool       `json:"met,omitempty"` // absent if there is no goal, or nothing to hold against it
}

// bound is a goal for a row's ratio.
type bound struct {
	Limit    float64 `json:"limit"`
	AtLeast  bool    `json:"at_least,omitempty"` // instead of at most
	Absolute bool    `json:"absolute,omitempty"` // for the last server's value instead of the ratio
}

var noGoal bound

func atMost(ratio float64) bound  { return bound{Limit: ratio} }
func atLeast(ratio float64) bound { return bound{Limit: ratio, AtLeast: true} }

func (b bound) admits(value float64) bool {
	if b.AtLeast {
		return value >= b.Limit
	}
	return value <= b.Limit
}

func (b bound) String() string {
	sign := "<="
	if b.AtLeast {
		sign = ">="
	}
	if b.Absolute {
		return fmt.Sprintf("value %s %s", sign, figures.Number(b.Limit))
	}
	return fmt.Sprintf("%s %.2f", sign, b.Limit)
}

func newRow(figure string, rounds [][]float64, goal bound) row {
	r := row{Figure: figure, Rounds: rounds, Goal: goal}
	for _, values := range rounds {
		r.Values = append(r.Values, figures.Median(values))
	}
	if len(r.Values) == 2 && r.Values[0] > 0 {
		r.Ratio = new(r.Values[1] / r.Values[0])
	}
	switch {
	case goal == noGoal:
	case goal.Absolute:
		r.Met = new(goal.admits(r.Values[len(r.Values)-1]))
	case r.Ratio != nil:
		r.Met = new(goal.admits(*r.Ratio))
	}
	return r
}

func (r row) missed() bool { return r.Met != nil && !*r.Met }

// higherIsBetter goes by the unit, with which the name of a figure ends.
func (r row) higherIsBetter() bool {
	return strings.HasSuffix(r.Figure, ": per second") || strings.HasSuffix(r.Figure, ": % of offered")
}

// behind tells whether Keelson's value in the row is worse than another store's, as far as the printed digits show.
func (t table) behind(r row) bool {
	return t.Name != floorName && len(t.Servers) == 2 && t.Servers[1] == "keelson" && figures.Number(r.Values[0]) != figures.Number(r.Values[1]) &&
		(r.Values[1] < r.Values[0]) == r.higherIsBetter()
}

// label is the name of the figure in the docs.
func (r row) label() string { return strings.Replace(r.Figure, " us", " µs", 1) }

// ratioText gives the ratio with at least two significant digits, or nothing if there is none.
func (r row) ratioText() string {
	switch {
	case r.Ratio == nil:
		return ""
	case *r.Ratio < .1:
		return fmt.Sprintf("%.3f", *r.Ratio)
	case *r.Ratio < 10:
		return fmt.Sprintf("%.2f", *r.Ratio)
	}
	return figures.Number(*r.Ratio)
}

// comparison gives the cells for the ratio, the goal and the verdict.
func (r row) comparison() string {
	ratio := ""
	if r.Ratio != nil {
		ratio = fmt.Sprintf("%.3f", *r.Ratio)
	}
	if r.Met == nil {
		return ratio + "\t\t\t"
	}
	return fmt.Sprintf("%s\t%s\t%s\t", ratio, r.Goal, verdict(*r.Met))
}

// addLargest puts a row with the largest samples of a figure below that figure, if it was measured.
func (t *table) addLargest(figure, name string) {
	i := slices.IndexFunc(t.Rows, func(r row) bool { return r.Figure == figure })
	if i < 0 {
		return
	}
	largest := newRow(name, t.Rows[i].Rounds, noGoal)
	for server, samples := range largest.Rounds {
		largest.Values[server] = slices.Max(samples)
	}
	if largest.Ratio != nil {
		largest.Ratio = new(largest.Values[1] / largest.Values[0])
	}
	t.Rows = slices.Insert(t.Rows, i+1, largest)
}

func (t table) met() bool {
	for _, r := range t.Rows {
		if r.missed() {
			return false
		}
	}
	return true
}

func (t table) print(to io.Writer) {
	_, _ = fmt.Fprintf(to, "\n%s\n", t.Title)
	out := tabwriter.NewWriter(to, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, _ = fmt.Fprintf(out, "figure\t%s\tratio\tgoal\t\t\n", strings.Join(t.Servers, "\t"))
	for _, r := range t.Rows {
		_, _ = fmt.Fprintf(out, "%s\t", r.Figure)
		for _, value := range r.Values {
			_, _ = fmt.Fprintf(out, "%s\t", figures.Number(value))
		}
		_, _ = fmt.Fprintln(out, r.comparison())
	}
	_ = out.Flush()
	for _, note := range t.Notes {
		_, _ = fmt.Fprintln(to, note)
	}
}

// publish prints and records a table, and tells whether its goals were met.
func (t table) publish() (bool, error) {
	t.print(os.Stdout)
	return t.met(), record(t)
}

func count(n int) string { return figures.Number(float64(n)) }

func byteSize(bytes int) string {
	if bytes%1024 == 0 {
		return count(bytes/1024) + " KiB"
	}
	return count(bytes) + " B"
}

var recorded = results{Started: programStart.UTC().Truncate(time.Second), Cores: runtime.NumCPU(), Arguments: os.Args[1:]}

// record adds a table to the file of -json at once, so that it survives the failure of a later run.
func record(t table) error {
	if *jsonFile == "" {
		return nil
	}
	recorded.Tables = append(recorded.Tables, t)
	text, err := json.MarshalIndent(recorded, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(callerPath(*jsonFile), append(text, '\n'), 0o644)
}
