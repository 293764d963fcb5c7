package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"keelson/compat/figures"
)

// A plot has two columns of panels. A panel is one row of the results, with a bar for each store. In pixels:
const (
	plotTop     = 62.0
	panelWidth  = (figures.PlotWidth - figures.PlotMargin) / 2
	panelHead   = 38.0
	panelGap    = 14.0
	labelWidth  = 104.0
	barLength   = 170.0
	barDistance = 19.0

	maxLabel, maxTitle = 15, 52 // characters
	plottedRequests    = 12     // the most frequent ones; the table has all
)

type plot struct {
	Name, Title, SVG string
}

func (r results) plots() (plots []plot) {
	add := func(name, title string, rows []row) {
		if len(rows) > 0 {
			plots = append(plots, plot{name, title, r.draw(title, rows)})
		}
	}
	frequent := r.frequentRequests()
	add("overview", "The whole workload, and its most frequent request", slices.Concat(
		r.pick(wholeRun, []string{""}, timeRow, totalCPU, totalMemory, totalWrites),
		r.pick(byRequest, frequent[:min(1, len(frequent))], medianRow, tailRow)))
	add("requests", "Latency of the most frequent requests, as the API server saw it",
		r.pick(byRequest, frequent[:min(plottedRequests, len(frequent))], medianRow, tailRow))
	add("phases", string(builtInPhase),
		r.pick(builtInPhase, []string{"create", "get", "patch", "list", "watch", "delete"}, medianRow, storeCPUPerCall))
	return plots
}

// frequentRequests names the groups of requests, the most frequent first.
func (r results) frequentRequests() (groups []string) {
	counts := slices.DeleteFunc(slices.Clone(r.Rows), func(one row) bool { return one.Section != byRequest || one.Figure != requestsRow })
	slices.SortStableFunc(counts, func(a, b row) int { return cmp.Compare(b.largest(), a.largest()) })
	for _, one := range counts {
		groups = append(groups, one.Group)
	}
	return groups
}

func (r results) pick(in section, groups []string, names ...string) (picked []row) {
	for _, group := range groups {
		for _, one := range r.Rows {
			if one.Section == in && one.Group == group && slices.Contains(names, one.Figure) {
				picked = append(picked, one)
			}
		}
	}
	return picked
}

func (r results) draw(title string, rows []row) string {
	var c figures.Canvas
	c.Text("soft", figures.PlotMargin, 45, fmt.Sprintf(
		"Lower is better. Bars are medians of %d rounds, and lines span the rounds. ≈ marks no difference from %s.", r.Rounds, r.Stores[0].Label))
	panelHeight := panelHead + barDistance*float64(len(r.Stores)) + panelGap
	var description []string
	for i, one := range rows {
		r.drawPanel(&c, one, figures.PlotMargin+panelWidth*float64(i%2), plotTop+panelHeight*float64(i/2))
		var values []string
		for store, s := range r.Stores {
			values = append(values, s.Label+" "+one.Value(store))
		}
		description = append(description, one.Label()+": "+strings.Join(values, ", ")+".")
	}
	return c.Image(title, strings.Join(description, " "), plotTop+panelHeight*float64((len(rows)+1)/2))
}

func (r results) drawPanel(c *figures.Canvas, one row, left, top float64) {
	c.Text("", left, top+14, shorten(one.Label(), maxTitle))
	c.Text("soft", left, top+30, shorten("reached the store: "+one.Reached(), maxTitle))
	axis, scale := left+labelWidth, barLength/cmp.Or(one.largest(), 1)
	c.Line("grid", axis, top+panelHead, axis, top+panelHead+barDistance*float64(len(r.Stores)))
	for store, cell := range one.Cells {
		y := top + panelHead + barDistance*(float64(store)+.5)
		c.Text("soft end", axis-6, y+4, shorten(r.Stores[store].Label, maxLabel))
		if cell == nil {
			c.Text("soft", axis+6, y+4, "not measured")
			continue
		}
		class, text := "bar", figures.Number(cell.Median)
		if store == 0 {
			class = "behind" // the other colour
		}
		if cell.Verdict == noDifference {
			text += " ≈"
		}
		c.Element(`<rect class="%s" x="%.1f" y="%.1f" width="%.1f" height="13"/>`, class, axis, y-6.5, cell.Median*scale)
		least, most := axis+slices.Min(cell.Rounds)*scale, axis+slices.Max(cell.Rounds)*scale
		c.Element(`<path d="M%.1f %.1fH%.1f" stroke="var(--ink)" stroke-width="1.5"/>`, least, y, most)
		c.Text("", most+6, y+4, text)
	}
}

// shorten cuts out the middle, because labels tend to differ at their ends.
func shorten(text string, limit int) string {
	runes := []rune(text)
	if len(runes) <= limit {
		return text
	}
	return string(runes[:limit/2]) + "…" + string(runes[len(runes)-(limit-1)/2:])
}
