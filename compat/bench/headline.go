package main

import (
	"context"
	"fmt"
)

const loneGet = "get, one caller"

var headlineGoals = []goal{
	{"create", "create, 100 callers: CPU us", cpuOf, atMost(.15)},
	{"get", "get, 100 callers: CPU us", cpuOf, atMost(.06)},
	{"list", "list: CPU ms", func(s sample) float64 { return s.cpuMicro() / 1e3 }, noGoal},
	{"watch", "watch event: CPU us", func(s sample) float64 { return s.whole * 1e6 / s.ops }, noGoal},
	{loneCreate, "create, 1 caller: CPU us", cpuOf, atMost(.25)},
	{loneGet, "get, 1 caller: CPU us", cpuOf, atMost(.20)},
	{"create", "create, 100 callers: per second", rateOf, noGoal},
	{"create", "create, 100 callers: p99 ms", p99Of, noGoal},
	{"get", "get, 100 callers: per second", rateOf, noGoal},
	{"get", "get, 100 callers: p99 ms", p99Of, noGoal},
	{"list", "list: per second", rateOf, noGoal},
	{"list", "list: p99 ms", p99Of, noGoal},
	{"watch", "watch event: per second", rateOf, noGoal},
	{"watch", "watch event: p99 ms", p99Of, noGoal},
	{"watch", "watch event without its update: CPU us", cpuOf, noGoal},
	{loneCreate, "create, 1 caller: per second", rateOf, noGoal},
	{loneCreate, "create, 1 caller: p99 ms", p99Of, noGoal},
	{loneGet, "get, 1 caller: per second", rateOf, noGoal},
	{loneGet, "get, 1 caller: p99 ms", p99Of, noGoal},
}

// headline measures the deployment that Kubernetes clusters have.
func headline() (bool, error) {
	r := newRunner(etcdContenders(), []phase{
		{"list", runList}, {"watch", settled(runWatch)}, {"create", settled(runCreate)}, {"get", runGet},
		{loneCreate, settled(runLoneCreate)}, {loneGet, runLoneGet},
	}, headlineGoals)
	r.shape = productionShape()
	r.heed(sizes{rounds: 3, writes: 50_000, gets: 80_000, listed: 10_000, lists: 40, updates: 4_000, passes: 1,
		lone: 3_000, loneGets: 9_000},
		sizes{rounds: 1, writes: 3_000, gets: 5_000, listed: 2_000, lists: 8, updates: 400, passes: 1,
			lone: 300, loneGets: 600})
	r.prepare = func(targets []*target) error {
		for _, t := range targets {
			if _, err := awaitIdle(t.pids()); err != nil {
				return err
			}
		}
		return nil
	}
	if err := r.inFolder(r.allRounds); err != nil {
		return false, err
	}
	if len(r.samples) == 0 {
		return false, fmt.Errorf("-only: no phase of the headline matches %q", *only)
	}
	r.noteSizes()
	r.note("CPU is that of all members. %d callers list %s objects in pages of 500.", listCallers, count(r.size.listed))
	r.note("A watch event is one update at one of %d watchers, with prev_kv and with its share of the update.", watcherCount)
	met, err := r.table("headline", fmt.Sprintf("%s, %s objects", r.shape, byteSize(r.shape.valueBytes))).publish()
	if err != nil || *peers {
		return met, err
	}
	floor, err := r.floorTable()
	if err != nil {
		return false, err
	}
	floorMet, err := floor.publish()
	return met && floorMet, err
}

// runLoneCreate calls the members in turn, as a client with several endpoints does.
func runLoneCreate(t *target, size sizes) (sample, error) {
	t.objects[lonePrefix] = make([]int64, size.lone)
	return measured(t, calls(1, size.lone, func(ctx context.Context, _, i int) error {
		return t.swap(ctx, i%len(t.members), lonePrefix, i)
	}))
}

func runLoneGet(t *target, size sizes) (sample, error) {
	return measured(t, calls(1, size.loneGets, func(ctx context.Context, _, i int) error {
		return t.get(ctx, i%len(t.members), writePrefix, i)
	}))
}
