// Tests that the plots are well-formed SVG whose geometry and description follow the figures.
package main

import (
	"encoding/json"
	"encoding/xml"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

type svgElement struct {
	Class string  `xml:"class,attr"`
	X     float64 `xml:"x,attr"`
	X1    float64 `xml:"x1,attr"`
	Width string  `xml:"width,attr"`
	Path  string  `xml:"d,attr"`
}

type svgImage struct {
	Title       string       `xml:"title"`
	Description string       `xml:"desc"`
	Elements    []svgElement `xml:",any"`
}

func (image svgImage) class(name string) (found []svgElement) {
	for _, e := range image.Elements {
		if e.Class == name {
			found = append(found, e)
		}
	}
	return found
}

func draw(t *testing.T, from table) (image svgImage) {
	t.Helper()
	text, err := plots[from.Name](from)
	if err == nil {
		err = xml.Unmarshal([]byte(text), &image)
	}
	if err != nil || strings.Contains(text, "NaN") || strings.Contains(text, "Inf") {
		t.Fatalf("error %v, image:\n%s", err, text)
	}
	return image
}

func exampleTimelines() table {
	return table{Name: "cluster", Title: "nodes", Timelines: []timeline{
		{Server: "etcd", Share: 75, Seconds: []second{{P99: 100}, {P99: 100}, {}, {P99: 500}}},
		{Server: "keelson", Share: 100, Seconds: []second{{P99: 1}, {P99: 10}, {P99: 1}, {P99: 1}}, Compactions: []float64{2}},
	}}
}

func TestRatioPlot(t *testing.T) {
	from := exampleTable()
	from.Rows = append(from.Rows, newRow("create: per second", [][]float64{{1}, {3}}, noGoal)) // not a cost
	image := draw(t, from)
	ahead, behind, baseline, decades := image.class("bar"), image.class("behind"), image.class("theirs"), image.class("grid")
	if len(ahead) != 1 || len(behind) != 1 || len(baseline) != 1 || len(decades) != 3 {
		t.Fatalf("unexpected elements: %+v", image.Elements)
	}
	ratioAt := func(x float64) float64 { return math.Pow(10, (x-baseline[0].X1)/(decades[1].X1-decades[0].X1)) }
	for bar, want := range map[svgElement][2]float64{ahead[0]: {.1, 1}, behind[0]: {1, 2}} {
		width, err := json.Number(bar.Width).Float64()
		if from, to := ratioAt(bar.X), ratioAt(bar.X+width); err != nil || math.Abs(from-want[0])+math.Abs(to-want[1]) > .01 {
			t.Errorf("a bar goes from %v to %v, want %v (error %v)", from, to, want, err)
		}
	}
	if image.Title != "A <title> & more" || !strings.HasSuffix(image.Description, "etcd 40, Keelson 80, ratio 2.00.") {
		t.Errorf("title %q, description %q", image.Title, image.Description)
	}
}

func TestRatioPlotOfZero(t *testing.T) {
	from := exampleTable()
	from.Rows = []row{newRow("written: MiB", [][]float64{{5}, {0}}, noGoal)}
	if image := draw(t, from); len(image.class("bar")) != 1 {
		t.Errorf("unexpected elements: %+v", image.Elements)
	}
}

func TestLatencyPlot(t *testing.T) {
	image := draw(t, exampleTimelines())
	// The axis has three decades, from 1 ms at y = 300 to 1,000 ms at y = 96.
	if got, want := image.class("ours")[0].Path, "M158.5 300.0h0L323.5 232.0L488.5 300.0L653.5 300.0"; got != want {
		t.Errorf("got the path %q, want %q", got, want)
	}
	if path := image.class("theirs")[0].Path; strings.Count(path, "M") != 2 {
		t.Errorf("no gap for the second in which nothing completed: %q", path)
	}
	if marks := image.class("mark"); len(marks) != 1 || marks[0].X1 != (axesLeft+axesRight)/2 {
		t.Errorf("compaction marks: %+v", marks)
	}
	if !strings.Contains(image.Description, "etcd: served 75 %") {
		t.Errorf("description: %q", image.Description)
	}
}

func TestPlotCommand(t *testing.T) {
	alone := table{Name: "headline", Servers: []string{"keelson"}, Rows: []row{newRow("x", [][]float64{{1}}, atMost(1))}}
	for name, c := range map[string]struct {
		tables []table
		files  int // 0: an error
	}{
		"two plots":    {[]table{exampleTable(), {Name: "growth"}, exampleTimelines()}, 2},
		"no such run":  {[]table{{Name: "growth"}}, 0},
		"one server":   {[]table{alone}, 0},
		"no latencies": {[]table{{Name: "cluster"}}, 0},
	} {
		directory := t.TempDir()
		file := filepath.Join(directory, "results.json")
		text, err := json.Marshal(results{Tables: c.tables})
		if err == nil {
			err = os.WriteFile(file, text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		err = plot(filepath.Join(directory, "images"), []string{file})
		written, _ := filepath.Glob(filepath.Join(directory, "images", "bench-*.svg"))
		if len(written) != c.files || (err == nil) != (c.files > 0) {
			t.Errorf("%s: wrote %q, error %v", name, written, err)
		}
	}
}
