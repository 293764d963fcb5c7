package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"keelson/compat/harness"
)

// isolatedName is the name of this comparison for -only, and of the server that has quotas and scheduling.
const isolatedName = "isolated"

// The example of docs/operating/quotas.md, with limits that are not reached.
const generousQuotas = `quotas:
  - {prefix: "/registry/{resource}/", bytes: 512Mi, keys: 1000000, writes-per-second: 1000000}
  - {prefix: /registry/pods/, bytes: 2Gi}
  - {prefix: /registry/leases/, writes-per-second: unlimited}
`

// isolated measures what quotas and fair scheduling cost, on two Keelsons.
func isolated(size sizes) (bool, error) {
	directory, err := os.MkdirTemp(*folder, "keelson-bench-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(directory)
	file := filepath.Join(directory, "quotas.yaml")
	if err := os.WriteFile(file, []byte(generousQuotas), 0o600); err != nil {
		return false, err
	}
	r := newRunner([]contender{
		{"plain", harness.Options{Kind: harness.Native, Flags: []string{"--fair-scheduling=false"}}, nil},
		{isolatedName, harness.Options{Kind: harness.Native, Flags: []string{"--quota-config=" + file}}, nil},
	}, nil, []goal{
		{"create", "create with quotas and scheduling: CPU us", cpuOf, atMost(1.05)},
		{"get", "get with quotas and scheduling: CPU us", cpuOf, atMost(1.05)},
	})
	r.root = directory
	pairs := 2 * size.rounds
	for range pairs {
		if err := r.interleave(choose(0, 60, 10)); err != nil {
			return false, err
		}
		slices.Reverse(r.contenders)
	}
	// The medians would come from one pair, and the ratios of pairs differ by as much as the goal allows.
	for _, servers := range r.samples {
		for name, samples := range servers {
			var total sample
			for _, s := range samples {
				total.ops, total.cpu = total.ops+s.ops, total.cpu+s.cpu
			}
			servers[name] = []sample{total}
		}
	}
	r.note("Means of %d pairs of servers, which take turns every %s creates and twice as many gets.", pairs, count(interleavedWrites))
	return r.table(isolatedName, "Quotas and fair scheduling").publish()
}

const interleavedWrites = 2_000

// interleave runs one round in short turns, because the machine's speed drifts by more than the difference in a second.
// A server's CPU time includes what it defers to the other's turn.
func (r *runner) interleave(turns int) error {
	targets, end, err := r.open()
	if err != nil {
		return err
	}
	defer end()
	for _, t := range targets {
		t.objects[writePrefix] = make([]int64, turns*interleavedWrites)
	}
	for _, p := range []struct {
		name string
		each int
		call func(*target, context.Context, int, string, int) error
	}{{"create", interleavedWrites, (*target).swap}, {"get", 2 * interleavedWrites, (*target).get}} {
		meters := make([]*meter, len(targets))
		for i, t := range targets {
			if meters[i], err = startMeter(t.pids()); err != nil {
				return err
			}
		}
		for turn := range turns * len(targets) {
			if _, err := drive(callers, p.each, func(ctx context.Context, caller, i int) error {
				return p.call(targets[turn%len(targets)], ctx, caller, writePrefix, turn/len(targets)*p.each+i)
			}); err != nil {
				return err
			}
		}
		_, idleErr := awaitIdle(append(targets[0].pids(), targets[1].pids()...))
		for i, t := range targets {
			s, err := meters[i].stop(turns*p.each, nil)
			if err := errors.Join(idleErr, err); err != nil {
				return err
			}
			r.add(p.name, t.name, s)
		}
	}
	return nil
}
