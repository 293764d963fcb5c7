package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const hotKeys = 100

var growthGoals = []goal{
	{"create", "create: CPU us", cpuOf, atMost(1.3)},
	{"hot get", "hot get: CPU us", cpuOf, atMost(1.3)},
}

// growth compares two Keelsons, one with ten times the objects of the other. They take turns in short windows, so
// that a change in the machine's speed affects both.
func growth() (bool, error) {
	large := choose(*objects, 2_000_000, 50_000)
	stored := []int{large / 10, large}
	r := newRunner(nil, nil, growthGoals)
	for _, n := range stored {
		r.contenders = append(r.contenders, contender{count(n), harness.Options{Kind: harness.Native, Flags: keelsonFlags()}, nil})
	}
	r.shape = shape{members: 1, valueBytes: choose(*valueBytes, 1024, 1024), unique: true}
	full := sizes{rounds: 9, writes: 20_000, gets: 50_000}
	if runningAll() {
		full.rounds = 5
	}
	r.size = choose(sizes{}, full, sizes{rounds: 3, writes: 1_000, gets: 3_000})
	r.size.rounds *= max(1, *rounds)
	if err := r.inFolder(func() error { return r.growthWindows(stored) }); err != nil {
		return false, err
	}
	r.note("Medians of %d windows of %s creates and %s gets of %d keys. The mean includes rare checkpoints.",
		r.size.rounds, count(r.size.writes), count(r.size.gets), hotKeys)
	t := r.table("growth", fmt.Sprintf("Keelson by the number of objects of %s; %s", byteSize(r.shape.valueBytes), r.shape))
	var means [][]float64
	for _, windows := range t.Rows[0].Rounds {
		means = append(means, []float64{mean(windows)})
	}
	t.Rows = append(t.Rows, newRow("create, mean of the windows: CPU us", means, noGoal))
	return t.publish()
}

func (r *runner) growthWindows(stored []int) error {
	targets, end, err := r.open()
	if err != nil {
		return err
	}
	defer end()
	for i, t := range targets {
		progress("loading %s objects", t.name)
		if err := t.loadFast(writePrefix, stored[i]); err != nil {
			return err
		}
		// Unmeasured: it opens the connections, and brings the hot keys into memory.
		if _, err := settled(runHotGet)(t, r.size); err != nil {
			return err
		}
	}
	order := slices.Clone(targets)
	for range r.size.rounds {
		for _, p := range []phase{{"create", runScatteredCreate}, {"hot get", runHotGet}} {
			if err := r.measure(p, order); err != nil {
				return err
			}
		}
		slices.Reverse(order)
	}
	return nil
}

// runScatteredCreate measures creates all over the key space, and then removes them, so that the store keeps its size.
func runScatteredCreate(t *target, size sizes) (sample, error) {
	keys := make([]string, size.writes)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s-%d", objectKey(writePrefix, rand.IntN(len(t.objects[writePrefix]))), i)
	}
	s, err := settled(func(t *target, _ sizes) (sample, error) {
		return measured(t, calls(callers, len(keys), func(ctx context.Context, caller, i int) error {
			_, err := t.update(ctx, caller, keys[i], 0, len(t.value))
			return err
		}))
	})(t, size)
	if err != nil {
		return s, err
	}
	if err := t.purge(keys); err != nil {
		return s, err
	}
	_, err = awaitIdle(t.pids())
	return s, err
}

// purge deletes keys and compacts their history.
func (t *target) purge(keys []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	var revision int64
	for batch := range slices.Chunk(keys, 100) {
		var deletes []clientv3.Op
		for _, key := range batch {
			deletes = append(deletes, clientv3.OpDelete(key))
		}
		response, err := t.client(0).Txn(ctx).Then(deletes...).Commit()
		if err != nil {
			return err
		}
		revision = response.Header.Revision
	}
	_, err := t.client(0).Compact(ctx, revision, clientv3.WithCompactPhysical())
	return err
}

func runHotGet(t *target, size sizes) (sample, error) {
	return measured(t, calls(callers, size.gets, func(ctx context.Context, caller, i int) error {
		return t.get(ctx, caller, writePrefix, i%hotKeys)
	}))
}
