package main

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"keelson/compat/figures"
)

// plots draws the tables that have a picture, by their names.
var plots = map[string]func(table) (string, error){"headline": ratioPlot, "large-store": ratioPlot, "cluster": latencyPlot}

// plot writes bench-NAME.svg into the directory for each such table in the files of -json.
func plot(directory string, files []string) error {
	var tables []table
	for _, file := range files {
		read, err := readResults(file)
		if err != nil {
			return err
		}
		tables = append(tables, read.Tables...)
	}
	images, err := drawAll(directory, tables)
	if err != nil {
		return err
	}
	if len(images) == 0 {
		return errors.New("nothing to plot: the files have no results of headline, large-store or cluster")
	}
	return writeFiles(images)
}

func imageName(t table) string { return "bench-" + t.Name + ".svg" }

// drawAll gives the images of the tables that have one, by their paths in the directory.
func drawAll(directory string, tables []table) (map[string]string, error) {
	images := map[string]string{}
	for _, t := range tables {
		if plots[t.Name] == nil {
			continue
		}
		image, err := plots[t.Name](t)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.Name, err)
		}
		images[filepath.Join(directory, imageName(t))] = image
	}
	return images, nil
}

// writeFiles writes each text to its path, and prints the paths.
func writeFiles(texts map[string]string) error {
	for _, path := range slices.Sorted(maps.Keys(texts)) {
		if err := os.MkdirAll(filepath.Dir(callerPath(path)), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(callerPath(path), []byte(texts[path]), 0o644); err != nil {
			return err
		}
		fmt.Println(path)
	}
	return nil
}

func displayName(server string) string { return strings.Replace(server, "keelson", "Keelson", 1) }

// ratioPlot draws a bar from 1 to the ratio of each cost. The scale is logarithmic, so that ten times the baseline's
// cost is as visible as a tenth of it.
func ratioPlot(t table) (string, error) {
	const left, right, top, step = 300.0, 550.0, 74.0, 24.0
	exponent := func(r row) float64 { return math.Log10(min(max(*r.Ratio, .01), 100)) }
	var rows []row
	low, high := -1.0, 0.0 // exponents of ten at the edges
	for _, r := range t.Rows {
		if r.Ratio != nil && len(r.Values) == 2 && !r.higherIsBetter() {
			rows, low, high = append(rows, r), min(low, math.Floor(exponent(r))), max(high, math.Ceil(exponent(r)))
		}
	}
	if len(rows) == 0 || len(t.Servers) != 2 {
		return "", errors.New("there are no ratios to plot: measure both servers")
	}
	x := func(exponent float64) float64 { return left + (right-left)*(exponent-low)/(high-low) }
	baseline, ours := displayName(t.Servers[0]), displayName(t.Servers[1])
	bottom := top + step*float64(len(rows))
	var c figures.Canvas
	c.Text("soft", figures.PlotMargin, 45,
		fmt.Sprintf("%[1]s as a ratio to %[2]s, on a logarithmic scale. Left of 1, %[1]s is ahead; right of it, behind.", ours, baseline))
	for e := low; e <= high; e++ {
		c.Line("grid", x(e), top, x(e), bottom)
		c.Text("soft middle", x(e), bottom+16, fmt.Sprint(math.Pow10(int(e))))
	}
	c.Line("theirs", x(0), top, x(0), bottom)
	columns := func(class string, y float64, cells ...string) {
		for i, edge := range []float64{610, 680, figures.PlotWidth - figures.PlotMargin} {
			c.Text(class, edge, y, cells[i])
		}
	}
	columns("soft end", top-4, baseline, ours, "ratio")
	var description []string
	for i, r := range rows {
		y, end, class := top+step*(float64(i)+.5), x(exponent(r)), "bar"
		if t.behind(r) {
			class = "behind"
		}
		c.Text("end", left-8, y+4, r.label())
		c.Element(`<rect class="%s" x="%.1f" y="%.1f" width="%.1f" height="14"/>`, class, min(end, x(0)), y-7, math.Abs(end-x(0)))
		columns("end", y+4, figures.Number(r.Values[0]), figures.Number(r.Values[1]), r.ratioText())
		description = append(description, fmt.Sprintf("%s: %s %s, %s %s, ratio %s.",
			r.label(), baseline, figures.Number(r.Values[0]), ours, figures.Number(r.Values[1]), r.ratioText()))
	}
	return c.Image(t.Title, strings.Join(description, " "), bottom+30), nil
}

// timeAxes places seconds and, on a logarithmic scale, milliseconds.
type timeAxes struct {
	seconds   int
	low, high float64 // exponents of ten
}

const axesLeft, axesRight, axesTop, axesBottom = 76.0, figures.PlotWidth - 24.0, 96.0, 300.0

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

func (a timeAxes) draw(c *figures.Canvas) {
	for exponent := a.low; exponent <= a.high; exponent++ {
		value := math.Pow(10, exponent)
		c.Line("grid", axesLeft, a.y(value), axesRight, a.y(value))
		c.Text("soft end", axesLeft-6, a.y(value)+4, figures.Number(value)+" ms")
	}
	step := 1
	for i := 0; a.seconds/step > 10; i++ {
		step = []int{2, 5, 10}[i%3] * int(math.Pow10(i/3))
	}
	for s := 0; s <= a.seconds; s += step {
		c.Text("soft middle", a.x(float64(s)), axesBottom+18, fmt.Sprintf("%d s", s))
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
	var c figures.Canvas
	const subtitle = "Latency of node lease renewals: p99 of each second, on a logarithmic scale. Lower is better."
	c.Text("soft", figures.PlotMargin, 45, subtitle)
	axes.draw(&c)
	for _, at := range t.Timelines[len(t.Timelines)-1].Compactions {
		c.Line("mark", axes.x(at), axesTop, axes.x(at), axesBottom)
		c.Text("soft middle", axes.x(at), axesTop-5, "compaction")
	}
	description := subtitle
	for i, line := range t.Timelines {
		class := "theirs"
		if line.Server == "keelson" {
			class = "ours"
		}
		c.Element(`<path class="%s" d="%s"/>`, class, axes.path(line.Seconds))
		var p99s []float64
		for _, s := range line.Seconds {
			if s.P99 > 0 {
				p99s = append(p99s, s.P99)
			}
		}
		// A latency means little without the load that was served.
		legend := fmt.Sprintf("%s: served %s %% of the renewals", displayName(line.Server), figures.Number(line.Share))
		x := figures.PlotMargin + 320*float64(i)
		c.Line(class, x, 64, x+24, 64)
		c.Text("", x+32, 68, legend)
		description += fmt.Sprintf(" %s, with a p99 of %s ms in the median second.", legend, figures.Number(figures.Median(p99s)))
	}
	return c.Image(t.Title, description, axesBottom+32), nil
}
