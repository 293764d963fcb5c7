package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"keelson/compat/figures"
)

// goal is one line of the table: a figure of a phase, as a ratio of Keelson's to the peer's.
type goal struct {
	phase  string
	what   string // the operation and the figure, for the reader
	figure func(sample) float64
	bound  bound
}

func cpuOf(s sample) float64   { return s.cpuMicro() }
func rateOf(s sample) float64  { return s.rate() }
func p50Of(s sample) float64   { return s.p50 }
func worstOf(s sample) float64 { return s.worst }
func rssOf(s sample) float64   { return s.rss }
func anonOf(s sample) float64  { return s.anon }
func peakOf(s sample) float64  { return s.peakAnon }

var etcdGoals = []goal{
	{"create", "create: CPU us", cpuOf, atMost(.25)},
	{"create", "create: per second", rateOf, atLeast(1.6)},
	{"update", "update: CPU us", cpuOf, atMost(.25)},
	{"delete", "delete: CPU us", cpuOf, atMost(.25)},
	{"get", "get: CPU us", cpuOf, atMost(.15)},
	{gatewayGet, "get through the JSON gateway: CPU us", cpuOf, atMost(.25)},
	{"list", "list of 10,000: CPU us", cpuOf, atMost(.15)},
	{"list beside churn", "the same beside 5,000 creates and deletes/s: CPU us", cpuOf, atMost(.25)},
	{"watch", "event at one of 50 watchers: CPU us", cpuOf, atMost(.12)},
	{loneCreate, "create by one caller: p50 ms", p50Of, atMost(.9)},
	{"large list", "two large lists at once: s until both", worstSeconds, atMost(.05)},
	{"restart", "start-up: ms", p50Of, atMost(.5)},
	{"restart", "resident after restart and a list: MiB", rssOf, atMost(.7)},
	{"paced compaction", "slowest put " + atOfferedRate + " during a compaction: ms", worstOf, atMost(.5)},
	{"paced compaction", "slowest put " + atOfferedRate + " without one: ms", worstWithoutOf, atMost(.5)},
	{"compaction", "slowest put at each store's limit during a compaction: ms", worstOf, noGoal},
	{"compaction", "slowest put at each store's limit without one: ms", worstWithoutOf, noGoal},
}

func worstWithoutOf(s sample) float64 { return s.worstWithout }

func worstSeconds(s sample) float64 { return s.worst / 1e3 }

func medianOf(samples []sample, figure func(sample) float64) float64 {
	values := make([]float64, len(samples))
	for i, s := range samples {
		values[i] = figure(s)
	}
	return figures.Median(values)
}

func (r *runner) medianOf(phase, server string, figure func(sample) float64) float64 {
	return medianOf(r.samples[phase][server], figure)
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "NOT MET"
}

// table gives the figures of the phases that ran.
func (r *runner) table(name, title string) table {
	t := table{Name: name, Title: title, Notes: r.notes}
	for _, c := range r.contenders {
		t.Servers = append(t.Servers, c.name)
	}
	for _, g := range r.measuredGoals() {
		t.Rows = append(t.Rows, r.row(g))
	}
	return t
}

func (r *runner) measuredGoals() []goal {
	var out []goal
	for _, g := range r.goals {
		if len(r.samples[g.phase][r.contenders[0].name]) > 0 {
			out = append(out, g)
		}
	}
	return out
}

func (r *runner) row(g goal) row {
	rounds := make([][]float64, len(r.contenders))
	for i, c := range r.contenders {
		for _, s := range r.samples[g.phase][c.name] {
			rounds[i] = append(rounds[i], g.figure(s))
		}
	}
	// An absolute goal is Keelson's, and the row checks it against the last server. Ratios are set for etcd.
	if g.bound.Absolute && *peers || !g.bound.Absolute && r.contenders[0].name == "baseline" {
		g.bound = noGoal
	}
	return newRow(g.what, rounds, g.bound)
}

// report prints the table with the throughput and latency of each phase, records it, and tells whether every goal
// in it was met.
func (r *runner) report(name, title string) (bool, error) {
	t := r.table(name, title)
	if len(r.samples) == 0 {
		return true, nil
	}
	fmt.Printf("\n%s\n", title)
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, _ = fmt.Fprint(out, "figure\t")
	for _, c := range r.contenders {
		_, _ = fmt.Fprintf(out, "%s ops/s\tp50 ms\tp99 ms\t", c.name)
		if r.database != nil {
			_, _ = fmt.Fprint(out, "database us\t")
		}
		_, _ = fmt.Fprintf(out, "%s\t", c.name)
	}
	_, _ = fmt.Fprintln(out, "ratio\tgoal\t\t")
	for i, g := range r.measuredGoals() {
		r.reportGoal(out, g.phase, t.Rows[i])
	}
	_ = out.Flush()
	var pauses strings.Builder
	met := r.reportPause(io.MultiWriter(os.Stdout, &pauses))
	for line := range strings.Lines(pauses.String()) {
		t.Notes = append(t.Notes, strings.TrimSpace(line))
	}
	return met && t.met(), record(t)
}

func (r *runner) reportGoal(out io.Writer, phase string, line row) {
	_, _ = fmt.Fprintf(out, "%s\t", line.Figure)
	for i, c := range r.contenders {
		of := func(figure func(sample) float64) float64 { return r.medianOf(phase, c.name, figure) }
		_, _ = fmt.Fprintf(out, "%.0f\t%.2f\t%.2f\t", of(rateOf), of(p50Of), of(p99Of))
		if r.database != nil {
			_, _ = fmt.Fprintf(out, "%.1f\t", of(sample.databaseMicro))
		}
		_, _ = fmt.Fprintf(out, "%.2f\t", line.Values[i])
	}
	_, _ = fmt.Fprintln(out, line.comparison())
}

func p99Of(s sample) float64 { return s.p99 }

// pauseNote begins the notes of reportPause.
const pauseNote = "compaction of "

// reportPause holds each server's worst put during a compaction against its own worst without one.
func (r *runner) reportPause(to io.Writer) bool {
	const limit = 1.5
	good := true
	for _, c := range r.contenders {
		server := c.name
		samples := r.samples["compaction"][server]
		if len(samples) == 0 {
			continue
		}
		with, without := medianOf(samples, worstOf), medianOf(samples, worstWithoutOf)
		_, _ = fmt.Fprintf(to, pauseNote+"%d revisions under load, %s: worst put %.1f ms, without %.1f ms, ratio %.2f",
			r.size.compacted, server, with, without, with/without)
		if server == "keelson" {
			met := with/without <= limit
			good = good && met
			_, _ = fmt.Fprintf(to, ", goal <= %.1f: %s", limit, verdict(met))
			last := samples[len(samples)-1]
			good = good && last.longSlices == 0
			_, _ = fmt.Fprintf(to, "; %.0f slices, %.0f over 1 ms, goal 0: %s", last.slices, last.longSlices,
				verdict(last.longSlices == 0))
		}
		_, _ = fmt.Fprintln(to)
	}
	return good
}
