package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"keelson/compat/figures"
)

const restartWrites = "written during the restart: MiB"

func largeStoreGoals() []goal {
	// Without a limit, Keelson keeps as much of the store in memory as the machine has room for.
	memory := noGoal
	if *memoryLimit > 0 && *memoryLimit <= 2<<30 {
		memory = bound{Limit: 2048, Absolute: true}
	}
	written := func(s sample) float64 { return s.written }
	workingSet := func(s sample) float64 { return s.workingSet }
	seconds := func(s sample) float64 { return s.seconds }
	return []goal{
		{"restart", "restart after SIGKILL: s", seconds, atMost(.25)},
		{"paced update", "slowest write " + atOfferedRate + ": ms", worstOf, atMost(.5)},
		{"paced compaction", "the same in a compaction: ms", worstOf, atMost(.5)},
		{"load", "slowest write at each store's limit: ms", worstOf, atMost(.5)},
		{"compaction", "the same in a compaction of all objects: ms", worstOf, atMost(.5)},
		{"load, device", "written to the device: MiB", written, atMost(.7)},
		{"restart", "anonymous memory after the restart: MiB", anonOf, memory},
		{"random get", "anonymous memory after the gets: MiB", anonOf, memory},
		{"compaction", "anonymous memory at its peak: MiB", peakOf, memory},
		{"restart, cgroup", "working set after the restart: MiB", workingSet, noGoal},
		{"random get, cgroup", "working set after the gets: MiB", workingSet, noGoal},
		{"restart, device", restartWrites, written, noGoal},
		{"load", "write: per second", rateOf, noGoal},
		{"load", "write: CPU us", cpuOf, noGoal},
		{"load", "write: p99 ms", p99Of, noGoal},
		{"random get", "random get: per second", rateOf, noGoal},
		{"random get", "random get: CPU us", cpuOf, noGoal},
		{"random get", "random get: p99 ms", p99Of, noGoal},
	}
}

// largeStore creates objects and updates each once, kills and restarts the server, reads at random, and compacts.
func largeStore() (bool, error) {
	r := newRunner(scaleContenders(), nil, largeStoreGoals())
	r.shape = shape{members: 1, valueBytes: choose(*valueBytes, 4096, 4096), unique: true, inCgroup: true}
	r.heed(sizes{rounds: 1, gets: 50_000, pauseLoad: 10 * time.Second}, sizes{rounds: 1, gets: 5_000, pauseLoad: time.Second})
	r.size.stored = choose(*objects, 400_000, 10_000)
	if err := r.oneAtATime(r.largeStoreRound); err != nil {
		return false, err
	}
	r.note("Writes %s come last: updates for %s, and other puts while what those have replaced is compacted.", atOfferedRate, r.pacedLength())
	if *coldRestart {
		r.note("The data files were evicted from the page cache before the restart.")
	} else {
		r.note("The page cache was kept over the restart; -cold evicts the data files.")
	}
	if *memoryLimit > 0 {
		r.note("Keelson's memory limit was %s MiB.", figures.Number(float64(*memoryLimit)/(1<<20)))
	}
	title := fmt.Sprintf("%s objects of %s, each updated once; %s", count(r.size.stored), byteSize(r.shape.valueBytes), r.shape)
	t := r.table("large-store", title)
	t.addLargest(restartWrites, "the most of those: MiB")
	return t.publish()
}

func (r *runner) largeStoreRound(t *target) error {
	peak := watchMemory(t)
	defer peak()
	if err := r.measureWithDevice(phase{"load", loadAndKill}, t, "load"); err != nil {
		return err
	}
	if *coldRestart {
		if err := evictFromPageCache(t.server.DataDir); err != nil {
			return err
		}
	}
	if err := r.measureWithDevice(phase{"restart", recoverStore}, t, "restart"); err != nil {
		return err
	}
	if err := r.measureWorkingSet("restart", t); err != nil {
		return err
	}
	if err := r.measure(phase{"random get", runRandomGet}, []*target{t}); err != nil {
		return err
	}
	if err := r.measureWorkingSet("random get", t); err != nil {
		return err
	}
	s, err := compactUnderLoad(t, r.size)
	if err != nil {
		return fmt.Errorf("compaction: %w", err)
	}
	s.peakAnon = peak()
	r.add("compaction", t.name, s)
	if err := r.pacedPhases(t); err != nil {
		return err
	}
	return r.furtherRestarts(t)
}

// furtherRestarts adds samples of what a restart writes, which depends on the moment of the kill.
func (r *runner) furtherRestarts(t *target) error {
	const restarts = 4
	for range restarts {
		_, err := drive(callers, r.size.stored/40, func(ctx context.Context, caller, i int) error {
			return t.swap(ctx, caller, writePrefix, i)
		})
		if err != nil {
			return err
		}
		t.disconnect()
		t.server.Kill()
		if err := r.measureWithDevice(phase{"further restart", recoverStore}, t, "restart"); err != nil {
			return err
		}
	}
	r.note("What a restart writes is the median of %d: after the load, and after further bursts of updates.", 1+restarts)
	return nil
}

func (r *runner) pacedLength() time.Duration { return 6 * r.size.pauseLoad }

func (r *runner) pacedPhases(t *target) error {
	if _, err := awaitIdle(t.pids()); err != nil {
		return err
	}
	s, err := pacedWrites(t, r.pacedLength(), func(ctx context.Context, i int) error {
		return t.swap(ctx, i, writePrefix, i%r.size.stored)
	}, nil)
	if err != nil {
		return fmt.Errorf("paced update: %w", err)
	}
	r.add("paced update", t.name, s)
	revision, err := t.revision()
	if err != nil {
		return err
	}
	if s, err = pacedWrites(t, r.size.pauseLoad, t.putLoadKey, t.compactTo(revision)); err != nil {
		return fmt.Errorf("paced compaction: %w", err)
	}
	r.add("paced compaction", t.name, s)
	return nil
}

// measureWorkingSet adds the sample "PHASE, cgroup", if the server has a cgroup.
func (r *runner) measureWorkingSet(phase string, t *target) error {
	if t.noCgroup != nil {
		r.note("The working set was NOT MEASURED: %v.", t.noCgroup)
		return nil
	}
	bytes, err := t.cgroup.WorkingSetBytes()
	r.keep(phase+", cgroup", t.name, sample{workingSet: bytes / (1 << 20)})
	r.note("The working set is the kubelet's: the memory of the server's cgroup without the inactive page cache.")
	return err
}

// measureWithDevice measures a phase. If the block device can be found, it adds the sample "NAME, device" with the
// bytes that were written to it.
func (r *runner) measureWithDevice(p phase, t *target, name string) error {
	before, noDevice := figures.SyncedDeviceStats(t.folder)
	if noDevice != nil {
		progress("  bytes written are not measured: %v", noDevice)
		r.note("Bytes written were NOT MEASURED: %v.", noDevice)
	}
	if err := r.measure(p, []*target{t}); err != nil || noDevice != nil {
		return err
	}
	after, err := figures.SyncedDeviceStats(t.folder)
	if err != nil {
		return err
	}
	written := float64(after.Written-before.Written) / (1 << 20)
	progress("  %.2f MiB were written", written)
	r.keep(name+", device", t.name, sample{written: written})
	r.note("Bytes written are counted at %s, and include those of any other process.", after.Name)
	return nil
}

// loadAndKill kills the server right after the last write, so that the restart pays for the work that it deferred.
func loadAndKill(t *target, size sizes) (sample, error) {
	t.objects[writePrefix] = make([]int64, size.stored)
	s, err := measured(t, func() (int, []time.Duration, error) {
		var all []time.Duration
		for _, pass := range []string{"creating", "updating"} {
			progress("  %s %s objects", pass, count(size.stored))
			latencies, err := drive(callers, size.stored, func(ctx context.Context, caller, i int) error {
				return t.swap(ctx, caller, writePrefix, i)
			})
			if err != nil {
				return 0, nil, err
			}
			all = append(all, latencies...)
		}
		return len(all), all, nil
	})
	t.disconnect()
	t.server.Kill()
	return s, err
}

// recoverStore measures the time to the first linearizable read, and the memory once the server is idle.
func recoverStore(t *target, _ sizes) (sample, error) {
	took, err := t.startAndRead()
	if err != nil {
		return sample{}, fmt.Errorf("%s: %w", t.name, err)
	}
	if _, err := awaitIdle(t.pids()); err != nil {
		return sample{}, err
	}
	sinceStart := meter{pids: t.pids()}
	s, err := sinceStart.stop(1, []time.Duration{took})
	if err != nil {
		return s, err
	}
	s.seconds = took.Seconds()
	return s, t.connect(connections)
}

func runRandomGet(t *target, size sizes) (sample, error) {
	return measured(t, calls(callers, size.gets, func(ctx context.Context, caller, _ int) error {
		return t.getObject(ctx, caller, writePrefix, rand.IntN(size.stored))
	}))
}

// compactUnderLoad measures writes while the first version of every object is removed.
func compactUnderLoad(t *target, size sizes) (sample, error) {
	revision, err := t.revision()
	if err != nil {
		return sample{}, err
	}
	return putLoad(t, size.pauseLoad, t.compactTo(revision))
}
