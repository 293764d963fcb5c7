package main

import (
	"context"
	"fmt"
	"time"
)

const (
	warmUpCompactions = 3
	steadyCycles      = 3 // that a phase measures

	watchedUpdate, unwatchedUpdate = "watched update", "unwatched update"
)

var steadyGoals = []goal{
	{watchedUpdate, "update: CPU us", cpuOf, atMost(.15)},
	{unwatchedUpdate, "update without watchers: CPU us", cpuOf, noGoal},
	{watchedUpdate, "update: per second", rateOf, noGoal},
	{watchedUpdate, "update: p99 ms", p99Of, noGoal},
	{watchedUpdate, "page faults per 1,000 updates", func(s sample) float64 { return 1e3 * s.faults / s.ops }, noGoal},
}

// steady measures a store of constant size that has been rewritten several times, as that of a cluster is for months.
func steady() (bool, error) {
	r := newRunner(scaleContenders(), nil, steadyGoals)
	r.shape = productionShape()
	r.heed(sizes{rounds: 3}, sizes{rounds: 1})
	r.size.stored = choose(*objects, 20_000, 1_000)
	if err := r.oneAtATime(r.steadyRound); err != nil {
		return false, err
	}
	r.note("In a cycle, %d callers update each object once, and the store is compacted to the end of the cycle before.", callers)
	r.note("A figure is that of %d cycles after compaction %d, with the CPU of all members.", steadyCycles, warmUpCompactions)
	r.note("Each member has one watcher of all objects, with prev_kv.")
	title := fmt.Sprintf("%s objects of %s that are rewritten; %s", count(r.size.stored), byteSize(r.shape.valueBytes), r.shape)
	return r.table("steady", title).publish()
}

func (r *runner) steadyRound(t *target) error {
	if err := t.loadFast(writePrefix, r.size.stored); err != nil {
		return err
	}
	caches, err := startWatchCaches(t, []string{writePrefix})
	if err != nil {
		return err
	}
	defer caches.stop()
	if _, err := rewrite(t, warmUpCompactions); err != nil {
		return err
	}
	if err := caches.awaitCurrent(); err != nil {
		return err
	}
	cycles := func(wait func() error) func(*target, sizes) (sample, error) {
		return func(t *target, _ sizes) (sample, error) {
			return measured(t, func() (int, []time.Duration, error) {
				latencies, err := rewrite(t, steadyCycles)
				if err == nil {
					err = wait()
				}
				return len(latencies), latencies, err
			})
		}
	}
	if err := r.measure(phase{watchedUpdate, cycles(caches.awaitCurrent)}, []*target{t}); err != nil {
		return err
	}
	_, restarts, err := caches.result(int64((warmUpCompactions + steadyCycles) * r.size.stored))
	if err != nil {
		return err
	}
	if restarts > 0 {
		r.note("%s: %d watches were canceled and started again, so they missed events.", t.name, restarts)
	}
	return r.measure(phase{unwatchedUpdate, cycles(func() error { return nil })}, []*target{t})
}

// rewrite runs cycles of updates and a compaction, and gives the latencies of the updates. The compaction is that of
// kube-apiserver: it keeps one cycle of history, and nobody waits for the removal.
func rewrite(t *target, cycles int) (all []time.Duration, err error) {
	for range cycles {
		before, err := t.revision()
		if err != nil {
			return nil, err
		}
		latencies, err := drive(callers, len(t.objects[writePrefix]), func(ctx context.Context, caller, i int) error {
			return t.swap(ctx, caller, writePrefix, i)
		})
		if err != nil {
			return nil, err
		}
		all = append(all, latencies...)
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		_, err = t.client(0).Compact(ctx, before)
		cancel()
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
