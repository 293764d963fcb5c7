package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
)

// plots draws the tables that have a picture, by their names.
var plots = map[string]func(table) (string, error){"headline": ratioPlot, "large-store": ratioPlot, "cluster": latencyPlot}

// plot writes bench-NAME.svg into the directory for each such table in the files of -json.
func plot(directory string, files []string) error {
	var tables []table
	for _, file := range files {
		text, err := os.ReadFile(callerPath(file))
		if err != nil {
			return err
		}
		var read results
		if err := json.Unmarshal(text, &read); err != nil {
			return fmt.Errorf("%s is not a file of -json: %w", file, err)
		}
		for _, t := range read.Tables {
			if plots[t.Name] != nil {
				tables = append(tables, t)
			}
		}
	}
	if len(tables) == 0 {
		return errors.New("nothing to plot: the files have no results of headline, large-store or cluster")
	}
	if err := os.MkdirAll(callerPath(directory), 0o755); err != nil {
		return err
	}
	for _, t := range tables {
		image, err := plots[t.Name](t)
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
		path := filepath.Join(directory, "bench-"+t.Name+".svg")
		if err := os.WriteFile(callerPath(path), []byte(image), 0o644); err != nil {
			return err
		}
		fmt.Println(path)
	}
	return nil
}

func displayName(server string) string { return strings.Replace(server, "keelson", "Keelson", 1) }

// ratioPlot draws a bar for each figure whose ratio has an upper goal.
func ratioPlot(t table) (string, error) {
	const left, right, top, step = 240.0, 510.0, 74.0, 30.0
	var rows []row
	scale := 1.0 // the ratio at the right edge
	for _, r := range t.Rows {
		if r.Ratio != nil && len(r.Values) == 2 && r.Goal != noGoal && !r.Goal.Absolute && !r.Goal.AtLeast {
			rows, scale = append(rows, r), max(scale, *r.Ratio, r.Goal.Limit)
		}
	}
	if len(rows) == 0 || len(t.Servers) != 2 {
		return "", errors.New("there are no ratios to plot: measure both servers")
	}
	x := func(ratio float64) float64 { return left + (right-left)*ratio/scale }
	baseline, ours := displayName(t.Servers[0]), displayName(t.Servers[1])
	bottom := top + step*float64(len(rows))
	var c canvas
	c.text("soft", point{plotMargin, 45}, fmt.Sprintf("%s as a ratio to %s in the same run. Shorter is better; the tick marks the goal.", ours, baseline))
	c.line("grid", point{left, top}, point{left, bottom})
	c.text("soft middle", point{left, bottom + 16}, "0")
	c.line("theirs", point{x(1), top}, point{x(1), bottom})
	c.text("soft middle", point{x(1), bottom + 16}, baseline+" = 1")
	columns := func(class string, y float64, cells ...string) {
		for i, edge := range []float64{556, 626, 686, plotWidth - plotMargin} {
			c.text(class, point{edge, y}, cells[i])
		}
	}
	columns("soft end", top-4, "ratio", "goal", ours, baseline)
	var description []string
	for i, r := range rows {
		y := top + step*(float64(i)+.5)
		label := strings.Replace(r.Figure, " us", " µs", 1)
		c.text("end", point{left - 8, y + 4}, label)
		c.element(`<rect class="bar" x="%.1f" y="%.1f" width="%.1f" height="14"/>`, left, y-7, x(*r.Ratio)-left)
		c.line("goal", point{x(r.Goal.Limit), y - 11}, point{x(r.Goal.Limit), y + 11})
		outcome := "met"
		if r.missed() {
			outcome = "missed"
		}
		columns("end", y+4, fmt.Sprintf("%.2f", *r.Ratio), outcome, number(r.Values[1]), number(r.Values[0]))
		description = append(description, fmt.Sprintf("%s: %s %s, %s %s, ratio %.2f, goal %.2f %s.",
			label, ours, number(r.Values[1]), baseline, number(r.Values[0]), *r.Ratio, r.Goal.Limit, outcome))
	}
	return c.image(t.Title, strings.Join(description, " "), bottom+30), nil
}

// timeAxes places seconds and, on a logarithmic scale, milliseconds.
type timeAxes struct {
	seconds   int
	low, high float64 // exponents of ten
}

const axesLeft, axesRight, axesTop, axesBottom = 76.0, plotWidth - 24.0, 96.0, 300.0

func newTimeAxes(lines []timeline) (timeAxes, error) {
	a := timeAxes{low: math.Inf(1), high: math.Inf(-1)}
	for _, line := range lines {
		a.seconds = max(a.seconds, len(line.Seconds))
		for _, s := range line.Seconds {
			if s.P99 > 0 {
				a.low, a.high = min(a.low, math.Floor(math.Log10(s.P99))), max(a.high, math.Floor(math.Log10(s.P99))+1)
			}
		}
	}
	if a.low > a.high {
		return a, errors.New("there are no latencies to plot")
	}
	return a, nil
}

func (a timeAxes) x(seconds float64) float64 {
	return axesLeft + (axesRight-axesLeft)*seconds/float64(a.seconds)
}

func (a timeAxes) y(milliseconds float64) float64 {
	return axesBottom - (axesBottom-axesTop)*(math.Log10(milliseconds)-a.low)/(a.high-a.low)
}

func (a timeAxes) draw(c *canvas) {
	for exponent := a.low; exponent <= a.high; exponent++ {
		value := math.Pow(10, exponent)
		c.line("grid", point{axesLeft, a.y(value)}, point{axesRight, a.y(value)})
		c.text("soft end", point{axesLeft - 6, a.y(value) + 4}, number(value)+" ms")
	}
	step := 1
	for i := 0; a.seconds/step > 10; i++ {
		step = []int{2, 5, 10}[i%3] * int(math.Pow10(i/3))
	}
	for s := 0; s <= a.seconds; s += step {
		c.text("soft middle", point{a.x(float64(s)), axesBottom + 18}, fmt.Sprintf("%d s", s))
	}
}

// path connects the p99 of each second, with a gap where no request succeeded.
func (a timeAxes) path(seconds []second) string {
	var path strings.Builder
	for i, s := range seconds {
		if s.P99 <= 0 {
			continue
		}
		format := "L%.1f %.1f"
		if i == 0 || seconds[i-1].P99 <= 0 {
			format = "M%.1f %.1fh0" // shows as a dot if it stays alone
		}
		_, _ = fmt.Fprintf(&path, format, a.x(float64(i)+.5), a.y(s.P99))
	}
	return path.String()
}

// latencyPlot draws each server's p99 of lease renewals over time.
func latencyPlot(t table) (string, error) {
	axes, err := newTimeAxes(t.Timelines)
	if err != nil {
		return "", err
	}
	var c canvas
	const subtitle = "Latency of node lease renewals: p99 of each second, on a logarithmic scale. Lower is better."
	c.text("soft", point{plotMargin, 45}, subtitle)
	axes.draw(&c)
	for _, at := range t.Timelines[len(t.Timelines)-1].Compactions {
		c.line("mark", point{axes.x(at), axesTop}, point{axes.x(at), axesBottom})
		c.text("soft middle", point{axes.x(at), axesTop - 5}, "compaction")
	}
	description := subtitle
	for i, line := range t.Timelines {
		class := "theirs"
		if line.Server == "keelson" {
			class = "ours"
		}
		c.element(`<path class="%s" d="%s"/>`, class, axes.path(line.Seconds))
		var p99s []float64
		for _, s := range line.Seconds {
			if s.P99 > 0 {
				p99s = append(p99s, s.P99)
			}
		}
		// A latency means little without the load that was served.
		legend := fmt.Sprintf("%s: served %s %% of the renewals", displayName(line.Server), number(line.Share))
		x := plotMargin + 320*float64(i)
		c.line(class, point{x, 64}, point{x + 24, 64})
		c.text("", point{x + 32, 68}, legend)
		description += fmt.Sprintf(" %s, with a p99 of %s ms in the median second.", legend, number(median(p99s)))
	}
	return c.image(t.Title, description, axesBottom+32), nil
}
