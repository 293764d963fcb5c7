package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"keelson/compat/figures"
)

// Label is the group and the figure.
func (r row) Label() string {
	if r.Group == "" {
		return r.Figure
	}
	return r.Group + ": " + r.Figure
}

// Value is the median of a store, with its spread.
func (r row) Value(store int) string {
	switch c := r.Cells[store]; {
	case c == nil:
		return "-"
	case len(c.Rounds) == 1:
		return figures.Number(c.Median)
	default:
		return figures.Number(c.Median) + " ±" + figures.Number(c.Spread)
	}
}

// Difference is that of a store from the first one; empty if it is unknown.
func (r row) Difference(store int) string {
	c := r.Cells[store]
	switch {
	case store == 0 || c == nil || c.Verdict == unknown:
		return ""
	case c.Verdict == noDifference:
		return string(noDifference)
	case c.Verdict == higher:
		return "+" + figures.Number(c.Median-r.Cells[0].Median)
	}
	return figures.Number(c.Median - r.Cells[0].Median)
}

// Reached has one answer if all stores agree, and otherwise one for each.
func (r row) Reached() string {
	var each, known []string
	for _, c := range r.Cells {
		if c == nil || c.Reached == "" {
			each = append(each, "-")
			continue
		}
		each, known = append(each, string(c.Reached)), append(known, string(c.Reached))
	}
	if len(slices.Compact(known)) == 1 {
		return known[0]
	}
	return strings.Join(each, " / ")
}

// Sections splits the rows.
func (r results) Sections() (sections [][]row) {
	for i, one := range r.Rows {
		if i == 0 || one.Section != r.Rows[i-1].Section {
			sections = append(sections, nil)
		}
		sections[len(sections)-1] = append(sections[len(sections)-1], one)
	}
	return sections
}

// print shows the whole workload last, where a terminal keeps it in view.
func (r results) print(to io.Writer) {
	for _, rows := range slices.Backward(r.Sections()) {
		_, _ = fmt.Fprintf(to, "\n%s\n", rows[0].Section)
		table := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
		line := func(label string, cell, difference func(store int) string, reached string) {
			cells := []string{label, cell(0)}
			for store := 1; store < len(r.Stores); store++ {
				cells = append(cells, cell(store), difference(store))
			}
			_, _ = fmt.Fprintln(table, strings.Join(append(cells, reached), "\t"))
		}
		line("", func(store int) string { return r.Stores[store].Label }, func(int) string { return "difference" }, "reached the store")
		for _, one := range rows {
			line(one.Label(), one.Value, one.Difference, one.Reached())
		}
		_ = table.Flush()
	}
	_, _ = fmt.Fprintf(to, "\n%s\n", strings.Join(r.notes(), "\n"))
}

// notes say how to read the figures.
func (r results) notes() (notes []string) {
	if r.Rounds < minRounds {
		notes = append(notes, fmt.Sprintf("A spread needs %d rounds, and this run has %d: a difference may be chance.", minRounds, r.Rounds))
	} else {
		notes = append(notes, fmt.Sprintf("Medians of %d rounds, ± the farthest round. A difference from %s is none if it is within "+
			"both spreads together, or within %.0f %%.", r.Rounds, r.Stores[0].Label, resolution*100))
	}
	if slices.ContainsFunc(r.Rows, func(one row) bool { return strings.Contains(one.Reached(), string(reachedForRevision)) }) {
		notes = append(notes, "The API server's watch cache has answered lists. To measure them on the stores, pass -watch-cache=false.")
	}
	for _, one := range r.Rows {
		if rule, isRule := strings.CutPrefix(one.Figure, ruleFaultsRow); isRule && one.largest() == 0 {
			notes = append(notes, fmt.Sprintf("The rule %s has injected no fault. Check what it selects.", rule))
		}
	}
	if len(r.frequentRequests()) == 0 {
		notes = append(notes, "The workload has sent no request to the API server. Does it use KUBECONFIG?")
	}
	return notes
}
