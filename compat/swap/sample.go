package main

import (
	"maps"
	"math"
	"slices"
	"time"

	"keelson/compat/figures"
)

const mebibyte = 1 << 20

// section orders the groups of the results.
type section string

const (
	wholeRun     section = "The whole workload"
	byRequest    section = "Requests, as the API server saw them"
	builtInPhase section = "Phases of the built-in workload, as its clients saw them"
)

// The figures that other code looks for.
const (
	storeCPUPerCall = "CPU of the store per call, µs"
	totalCPU        = "CPU of store and database, s"
	totalMemory     = "memory of store and database, MiB"
	totalWrites     = "disk writes of store and database, MiB"
	requestsRow     = "requests"
	failedRow       = "failed"
	ruleFaultsRow   = "faults of the rule " // and its name
	medianRow       = "p50, ms"
	tailRow         = "p99, ms"
	timeRow         = "time, s"
)

// sample is the figures of one trial.
type sample struct {
	versions versions
	groups   []measuredGroup
}

// measuredGroup is the figures of the same requests.
type measuredGroup struct {
	section section
	name    string // empty for the whole workload
	reach   reach
	values  []value
}

type value struct {
	figure string // ends with its unit
	number float64
}

func (g *measuredGroup) add(figure string, number float64) {
	g.values = append(g.values, value{figure, number})
}

func (g *measuredGroup) addLatencies(took []time.Duration) {
	sorted := slices.Sorted(slices.Values(took))
	quantile := func(q float64) float64 { return sorted[int(math.Ceil(q*float64(len(sorted))))-1].Seconds() * 1e3 }
	g.add(medianRow, quantile(.5))
	g.add(tailRow, quantile(.99))
}

func (t *trial) groups(recorded recording) []measuredGroup {
	groups := []measuredGroup{t.wholeGroup(recorded)}
	byName := map[string][]request{}
	for _, r := range recorded.requests {
		byName[r.name] = append(byName[r.name], r)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		g := t.requestGroup(recorded.whole, byName[name])
		groups = append(groups, g)
		if g.reach != reachedNot {
			groups[0].reach = reachedFully
		}
	}
	for _, p := range recorded.phases {
		groups = append(groups, t.phaseGroup(p, recorded.requests))
	}
	return groups
}

func (t *trial) hasDatabases() bool {
	return slices.ContainsFunc(t.stores, func(s store) bool { return s.DatabaseServer() != "" })
}

func (t *trial) wholeGroup(r recording) measuredGroup {
	i := r.whole
	g := measuredGroup{section: wholeRun, reach: reachedNot} // until one of its requests has
	g.add(timeRow, r.seconds())
	g.add("requests to the API server", float64(len(r.requests)))
	g.add("requests to the store", i.allStoreRequests())
	g.add("sent to the store, MiB", i.traffic().sent/mebibyte)
	g.add("received from the store, MiB", i.traffic().received/mebibyte)
	if t.server != nil {
		store, database := used(i.before.store, i.after.store), used(i.before.database, i.after.database)
		g.add(totalCPU, (store.CPU + database.CPU).Seconds())
		g.add(totalMemory, (store.MemoryBytes+database.MemoryBytes)/mebibyte)
		if r.diskBytes != nil {
			g.add(totalWrites, *r.diskBytes/mebibyte)
		}
		if t.hasDatabases() {
			g.addUsage("store", store)
			g.addUsage("database", database)
		}
	}
	var apiServerCPU time.Duration
	for _, busy := range r.busy() {
		apiServerCPU += used(busy.before.apiServer, busy.after.apiServer).CPU
	}
	g.add("CPU of the API server, s", apiServerCPU.Seconds())
	for _, rule := range slices.Sorted(maps.Keys(i.after.faults)) {
		g.add(ruleFaultsRow+rule, i.after.faults[rule]-i.before.faults[rule])
	}
	return g
}

func (g *measuredGroup) addUsage(owner string, usage figures.Usage) {
	g.add("CPU of the "+owner+", s", usage.CPU.Seconds())
	g.add("memory of the "+owner+", MiB", usage.MemoryBytes/mebibyte)
}

func (t *trial) requestGroup(i interval, requests []request) measuredGroup {
	g := measuredGroup{section: byRequest, name: requests[0].name, reach: reachOf(requests, i.storeRequests(), t.watchCache)}
	var took []time.Duration
	failed := 0.0
	for _, r := range requests {
		took = append(took, r.took)
		if r.failed {
			failed++
		}
	}
	g.add(requestsRow, float64(len(requests)))
	g.add(failedRow, failed)
	g.addLatencies(took)
	return g
}

func (t *trial) phaseGroup(p phase, requests []request) measuredGroup {
	g := measuredGroup{section: builtInPhase, name: p.verb}
	switch {
	case p.verb == "watch" && t.watchCache:
		g.reach = reachedOnce
	case p.verb == "watch":
		g.reach = reachedFully
	default:
		own := slices.DeleteFunc(p.during(requests), func(r request) bool { return r.verb != p.verb })
		g.reach = reachOf(own, p.storeRequests(), t.watchCache)
	}
	calls := float64(len(p.took))
	perCall := func(before, after figures.Usage) float64 { return used(before, after).CPU.Seconds() * 1e6 / calls }
	g.add("calls", calls)
	g.add("calls per second", calls/p.seconds())
	g.addLatencies(p.took)
	g.add("bytes from the store per call", p.traffic().received/calls)
	if t.server != nil {
		g.add(storeCPUPerCall, perCall(p.before.store, p.after.store))
		if t.hasDatabases() {
			g.add("CPU of the database per call, µs", perCall(p.before.database, p.after.database))
		}
		g.add("memory of the store, MiB", p.after.store.MemoryBytes/mebibyte)
	}
	g.add("CPU of the API server per call, µs", perCall(p.before.apiServer, p.after.apiServer))
	return g
}
