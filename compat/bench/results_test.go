// Tests how samples become a table: medians, ratios, verdicts, the printed text and the JSON file.
package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"keelson/compat/figures"
)

func TestVerdicts(t *testing.T) {
	memory := bound{Limit: 100, Absolute: true}
	for _, c := range []struct {
		name   string
		rounds [][]float64
		goal   bound
		want   string
	}{
		{"medians ignore an outlier", [][]float64{{10, 10, 1}, {90, 2, 1}}, atMost(.25), "0.200|<= 0.25|met|"},
		{"at the limit", [][]float64{{4}, {1}}, atMost(.25), "0.250|<= 0.25|met|"},
		{"over the limit", [][]float64{{4}, {2}}, atMost(.25), "0.500|<= 0.25|NOT MET|"},
		{"under a lower limit", [][]float64{{4}, {6}}, atLeast(2), "1.500|>= 2.00|NOT MET|"},
		{"over a lower limit", [][]float64{{4}, {8}}, atLeast(2), "2.000|>= 2.00|met|"},
		{"no goal", [][]float64{{4}, {8}}, noGoal, "2.000|||"},
		{"one server", [][]float64{{4}}, atMost(.25), "|||"},
		{"a baseline of zero", [][]float64{{0}, {1}}, atMost(.25), "|||"},
		{"an absolute goal", [][]float64{{50}, {200}}, memory, "4.000|value <= 100|NOT MET|"},
		{"an absolute goal of one server", [][]float64{{99}}, memory, "|value <= 100|met|"},
	} {
		r := newRow("figure", c.rounds, c.goal)
		if got := strings.ReplaceAll(r.comparison(), "\t", "|"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if met := (table{Rows: []row{r}}).met(); met == strings.Contains(c.want, "NOT") {
			t.Errorf("%s: the table's verdict is %t", c.name, met)
		}
	}
}

func exampleTable() table {
	list := headlineGoals[2]
	r := newRunner(etcdContenders(), nil, []goal{headlineGoals[0], headlineGoals[1], {"list", list.what, list.figure, atMost(.12)}})
	r.keep("create", "etcd", sample{ops: 1000, cpu: 2})
	r.keep("create", "keelson", sample{ops: 1000, cpu: .2})
	r.keep("list", "etcd", sample{ops: 10, cpu: .4})
	r.keep("list", "keelson", sample{ops: 10, cpu: .8})
	r.note("a note")
	r.note("a note")
	return r.table("headline", "A <title> & more")
}

func TestPrintedTableHasOnlyMeasuredPhases(t *testing.T) {
	var text strings.Builder
	exampleTable().print(&text)
	var got []string
	for line := range strings.Lines(strings.TrimSpace(text.String())) {
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	want := []string{
		"A <title> & more",
		"figure etcd keelson ratio goal",
		"create, 100 callers: CPU us 2,000 200 0.100 <= 0.15 met",
		"list: CPU ms 40 80 2.000 <= 0.12 NOT MET",
		"a note",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJSONFileKeepsEveryTable(t *testing.T) {
	directory := t.TempDir()
	t.Setenv("KEELSON_CALLER_DIR", directory)
	*jsonFile = "results.json"
	defer func() { *jsonFile, recorded.Tables = "", nil }()
	want := []table{exampleTable(), exampleTimelines()}
	for _, one := range want {
		if err := record(one); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(filepath.Join(directory, "results.json"))
	if err != nil {
		t.Fatal(err)
	}
	var got results
	if err := json.Unmarshal(text, &got); err != nil || !reflect.DeepEqual(got.Tables, want) {
		t.Errorf("error %v, file:\n%s", err, text)
	}
}

func TestNumber(t *testing.T) {
	for value, want := range map[float64]string{
		0: "0", .126: "0.13", 9.996: "10.0", 45.84: "45.8", 99.97: "100", 999.6: "1,000", 2e6: "2,000,000", -123: "-123",
	} {
		if got := figures.Number(value); got != want {
			t.Errorf("%v: got %q, want %q", value, got, want)
		}
	}
}
