package main

import (
	"cmp"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"keelson/compat/figures"
	"keelson/compat/kube"
)

// results is the content of the JSON file.
type results struct {
	Started time.Time `json:"started"`
	Cores   int       `json:"cores"`
	Kernel  string    `json:"kernel"`
	figures.Origin
	APIServer       program        `json:"api_server"`
	Stores          []storeResult  `json:"stores"`
	BuiltIn         *kube.Workload `json:"built_in_workload,omitempty"`
	Nodes           int            `json:"nodes,omitempty"`
	InitialObjects  int            `json:"initial_objects,omitempty"`
	InitialRevision int64          `json:"initial_revision,omitempty"`
	Rounds          int            `json:"rounds"` // that were complete
	Rows            []row          `json:"rows"`
}

type program struct {
	Version string   `json:"version"`
	Flags   []string `json:"flags,omitempty"`
}

type storeResult struct {
	Label string `json:"label"`
	Name  string `json:"name"`
	program
	Database   string `json:"database,omitempty"`
	FaultRules string `json:"fault_rules,omitempty"` // the text of the file
}

// row is one figure on all stores.
type row struct {
	Section section `json:"section"`
	Group   string  `json:"group,omitempty"`
	Figure  string  `json:"figure"`
	Cells   []*cell `json:"cells"` // in the order of the stores; null where a store has no such figure
}

type cell struct {
	Rounds  []float64 `json:"rounds"` // in no fixed order
	Median  float64   `json:"median"`
	Spread  float64   `json:"spread"` // the largest distance of a round from the median
	Reached reach     `json:"reached_store,omitempty"`
	Verdict verdict   `json:"difference,omitempty"` // from the first store
}

type verdict string

const (
	noDifference verdict = "none"
	higher       verdict = "higher"
	lower        verdict = "lower"
	unknown      verdict = "unknown" // too few rounds
)

const (
	minRounds = 3
	// A few rounds can agree more closely by chance than the machine repeats.
	resolution = 0.05
)

func newCell(rounds []float64, reached reach) *cell {
	c := &cell{Rounds: rounds, Median: figures.Median(rounds), Reached: reached}
	c.Spread = max(slices.Max(rounds)-c.Median, c.Median-slices.Min(rounds))
	return c
}

// judge calls a difference none unless it exceeds both spreads together, and the resolution.
func judge(first, other *cell) verdict {
	if first == nil || min(len(first.Rounds), len(other.Rounds)) < minRounds {
		return unknown
	}
	difference := other.Median - first.Median
	switch {
	case math.Abs(difference) <= max(first.Spread+other.Spread, resolution*first.Median):
		return noDifference
	case difference > 0:
		return higher
	}
	return lower
}

func (e *experiment) summarize(rounds [][]sample) results {
	kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	r := results{
		Started: e.started.UTC().Truncate(time.Second), Cores: runtime.NumCPU(), Kernel: strings.TrimSpace(string(kernel)),
		Origin:    figures.CurrentOrigin(commandLine(e.arguments)),
		APIServer: program{rounds[0][0].versions.apiServer, withoutPasswords(e.chosenAPIServerFlags())},
		Nodes:     e.nodes, InitialObjects: len(e.initial.objects), InitialRevision: e.initial.revision,
		Rounds: len(rounds), Rows: rowsOf(rounds),
	}
	if len(e.command) == 0 {
		r.BuiltIn = &e.builtIn
	}
	for i, s := range e.stores {
		seen := rounds[0][i].versions
		r.Stores = append(r.Stores, storeResult{Label: s.label, Name: s.Name(), program: program{seen.store, withoutPasswords(s.Flags)},
			Database: seen.database, FaultRules: s.rules})
	}
	return r
}

// rowsOf takes a sample for each round and store. Of requests and phases, rows that are 0 everywhere are left out.
func rowsOf(rounds [][]sample) (rows []row) {
	type rowKey struct {
		section       section
		group, figure string
	}
	type measurements struct {
		numbers []float64
		reaches []reach
	}
	var keys []rowKey
	byStore := map[rowKey][]measurements{}
	for _, samples := range rounds {
		for i, s := range samples {
			for _, g := range s.groups {
				for _, v := range g.values {
					key := rowKey{g.section, g.name, v.figure}
					if byStore[key] == nil {
						keys, byStore[key] = append(keys, key), make([]measurements, len(samples))
					}
					m := &byStore[key][i]
					m.numbers, m.reaches = append(m.numbers, v.number), append(m.reaches, g.reach)
				}
			}
		}
	}
	for _, key := range keys {
		r := row{Section: key.section, Group: key.group, Figure: key.figure, Cells: make([]*cell, len(byStore[key]))}
		for i, m := range byStore[key] {
			// A round without such a request has no latency, but it has a count.
			if key.figure == requestsRow || key.figure == failedRow {
				m.numbers = append(m.numbers, make([]float64, len(rounds)-len(m.numbers))...)
			}
			if len(m.numbers) == 0 {
				continue
			}
			if r.Cells[i] = newCell(m.numbers, commonest(m.reaches)); i > 0 {
				r.Cells[i].Verdict = judge(r.Cells[0], r.Cells[i])
			}
		}
		if r.Section == wholeRun || r.largest() > 0 {
			rows = append(rows, r)
		}
	}
	slices.SortStableFunc(rows, compareRows)
	return rows
}

// compareRows keeps the order within a group, and that of the phases.
func compareRows(a, b row) int {
	sections := []section{wholeRun, byRequest, builtInPhase}
	if a.Section == byRequest && b.Section == byRequest {
		return strings.Compare(a.Group, b.Group)
	}
	return cmp.Compare(slices.Index(sections, a.Section), slices.Index(sections, b.Section))
}

// commonest is empty for none.
func commonest(reaches []reach) (most reach) {
	counts := map[reach]int{}
	for _, r := range reaches {
		if counts[r]++; counts[r] > counts[most] {
			most = r
		}
	}
	return most
}

// largest is the highest value of any round and store.
func (r row) largest() (largest float64) {
	for _, c := range r.Cells {
		if c != nil {
			largest = max(largest, slices.Max(c.Rounds))
		}
	}
	return largest
}
