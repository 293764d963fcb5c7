package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"keelson/compat/figures"
)

func shareOf(s sample) float64 { return s.share }

var clusterGoals = []goal{
	{renewals, "renewals achieved: % of offered", shareOf, noGoal},
	{podChurn, "pod lifecycles achieved: % of offered", shareOf, noGoal},
	{podLists, "lists achieved: % of offered", shareOf, noGoal},
	{"all", "CPU of all members: cores", func(s sample) float64 { return s.cpu / s.seconds }, noGoal},
	{"all", "the same per achieved renewal: us", cpuOf, noGoal},
	{renewals, "renewal: p50 ms", p50Of, noGoal},
	{renewals, "renewal: p99 ms", p99Of, atMost(.05)},
	{renewals, "renewal: max ms", worstOf, noGoal},
	{"watch", "watch delay: p50 ms", p50Of, noGoal},
	{"watch", "watch delay: p99 ms", p99Of, noGoal},
	{"watch", "watch delay: max ms", worstOf, noGoal},
	{podLists, "list of all pods: p50 ms", p50Of, noGoal},
	{"all", "peak anonymous memory of a member: MiB", peakOf, noGoal},
	{"all", "resident at the end, all members: MiB", rssOf, noGoal},
}

// clusterLoad offers each server the requests of a Kubernetes cluster, at the rate at which the cluster makes them.
func clusterLoad() (bool, error) {
	r := newRunner(scaleContenders(), nil, clusterGoals)
	r.shape = productionShape()
	r.heed(sizes{rounds: 1}, sizes{rounds: 1})
	k := kubernetes{nodes: choose(*nodes, 100_000, 5_000), duration: choose(*duration, time.Minute, 8*time.Second)}
	timelines := map[string]timeline{} // of the last round
	err := r.oneAtATime(func(t *target) (err error) {
		if timelines[t.name], err = r.clusterRound(t, k); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		return nil
	})
	if err != nil {
		return false, err
	}
	r.note("Offered for %s: %s renewals and %s pod lifecycles of %d writes per second, a list of %s pods every %s, "+
		"and a compaction every %s.", k.duration, figures.Number(k.renewalRate()), figures.Number(k.podRate()), podUpdates+2,
		count(k.pods()), listInterval, k.compactionInterval())
	r.note("Latency counts from when a request was due; one that cannot start within %s is dropped. "+
		"Watch delay counts from when the write was sent.", queueLimit)
	t := r.table("cluster", fmt.Sprintf("A Kubernetes cluster of %s nodes; %s", count(k.nodes), r.shape))
	for _, server := range t.Servers {
		t.Timelines = append(t.Timelines, timelines[server])
	}
	return t.publish()
}

func (r *runner) clusterRound(t *target, k kubernetes) (timeline, error) {
	servers, err := k.populate(t)
	if err != nil {
		return timeline{}, err
	}
	caches, err := startWatchCaches(t, []string{leasePrefix, writePrefix})
	if err != nil {
		return timeline{}, err
	}
	defer caches.stop()
	peak := watchMemory(t)
	defer peak()
	var loops map[string]loopResult
	all, err := measured(t, func() (int, []time.Duration, error) {
		loops = runLoops(servers.loops())
		if len(loops[renewals].completed) == 0 {
			return 0, nil, errors.Join(errors.New("no renewal succeeded"), loops[renewals].firstError)
		}
		return len(loops[renewals].completed), nil, caches.awaitCurrent()
	})
	if err != nil {
		return timeline{}, err
	}
	all.peakAnon = peak()
	r.add("all", t.name, all)
	for _, name := range slices.Sorted(maps.Keys(loops)) {
		r.keep(name, t.name, loops[name].sample())
		if loop := loops[name]; loop.failed > 0 {
			r.note("%s: %d %s failed, the first with: %v", t.name, loop.failed, name, loop.firstError)
		}
	}
	events, restarts, err := caches.result(servers.puts.Load())
	if restarts > 0 {
		r.note("%s: %d watches were canceled and started again; the events that they missed have no delay.", t.name, restarts)
	}
	r.keep("watch", t.name, events)
	line := timeline{Server: t.name, Share: loops[renewals].sample().share,
		Seconds: bySecond(loops[renewals].completed, k.duration)}
	for _, c := range loops[compactions].completed {
		if c.due > 0 { // the first call only notes the revision
			line.Compactions = append(line.Compactions, c.due.Seconds())
		}
	}
	return line, err
}

// namedLoop is one kind of request of a load.
type namedLoop struct {
	name string
	loop openLoop
	call func(ctx context.Context, i int) error
}

func runLoops(loops []namedLoop) map[string]loopResult {
	results := map[string]loopResult{}
	var lock sync.Mutex
	var group sync.WaitGroup
	start := time.Now()
	for _, l := range loops {
		group.Go(func() {
			result := l.loop.run(start, l.call)
			lock.Lock()
			defer lock.Unlock()
			results[l.name] = result
		})
	}
	group.Wait()
	return results
}
