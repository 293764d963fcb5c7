package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	diskRate     = 50              // puts per second, and as many gets
	diskDeadline = 5 * time.Second // etcdctl's default
)

// situation is a fault of the disks or the network, and what clients may notice of it.
type situation struct {
	name  string
	goals []goal // of the phases "put", "get" and "all"
	// fault begins with the load, or `settle` before it. The first member leads.
	fault         func(*target) error
	settle        time.Duration
	followersOnly bool // the leader has no clients
	relative      bool // p90 is the increase over the same load before the fault
	onLines       bool // see shape
}

func valueAtMost(limit float64) bound { return bound{Limit: limit, Absolute: true} }

func p90Of(s sample) float64    { return s.p90 }
func failedOf(s sample) float64 { return s.failed }

func situations() []situation {
	const ms = time.Millisecond
	p90 := func(phase string, limit float64) goal {
		return goal{phase, phase + ": p90 ms", p90Of, valueAtMost(limit)}
	}
	noneFails := goal{"all", "requests: failed", failedOf, valueAtMost(0)}
	return []situation{
		{name: "leader syncs in 200 ms", goals: []goal{p90("put", 30), p90("get", 30)},
			fault: func(t *target) error { return delaySyncs(200*ms, 200*ms, t.members[0]) }},
		{name: "follower syncs in 200 ms", goals: []goal{p90("put", 30), p90("get", 30)},
			fault: func(t *target) error { return delaySyncs(200*ms, 200*ms, t.members[1]) }},
		{name: "all sync in 20 ms", goals: []goal{{"put", "put: p50 ms", p50Of, valueAtMost(45)}, p90("get", 15)},
			fault: func(t *target) error { return delaySyncs(20*ms, 20*ms, t.members...) }},
		{name: "added by uneven syncs", goals: []goal{p90("put", 12), p90("get", 3)}, relative: true,
			fault: func(t *target) error { return delaySyncs(4*ms, 25*ms, t.members...) }},
		{name: "leader's disk stalls for 5 s", goals: []goal{noneFails, {"all", "requests: worst ms", worstOf, valueAtMost(1000)}},
			fault: func(t *target) error {
				err := delaySyncs(time.Hour, time.Hour, t.members[0])
				time.Sleep(5 * time.Second)
				return errors.Join(err, delaySyncs(0, 0, t.members[0]))
			}},
		{name: "leader freezes", goals: []goal{noneFails}, followersOnly: true,
			fault: func(t *target) error { return syscall.Kill(t.members[0].Pid(), syscall.SIGSTOP) }},
		{name: "link down for 20 s", goals: []goal{noneFails}, settle: 20 * time.Second, onLines: true,
			fault: func(t *target) error {
				t.lines.Hold(t.members[0], t.members[1])
				t.lines.Hold(t.members[1], t.members[0])
				return nil
			}},
	}
}

func delaySyncs(median, p99 time.Duration, members ...*harness.Server) (err error) {
	for _, m := range members {
		err = errors.Join(err, harness.SetSyncDelay(m.Dir, median, p99))
	}
	return err
}

// disks compares Keelson with etcd in each situation that -only matches, each on a new cluster.
func disks() (bool, error) {
	r := newRunner(etcdContenders(), nil, nil)
	r.heed(sizes{rounds: 1}, sizes{rounds: 1})
	length := choose(*duration, 15*time.Second, 2*time.Second)
	for _, s := range situations() {
		if !r.wanted(s.name) {
			continue
		}
		for _, g := range s.goals {
			g.phase, g.what = s.name+", "+g.phase, s.name+", "+g.what
			r.goals = append(r.goals, g)
		}
		r.shape = shape{members: 3, mutualTLS: true, valueBytes: objectSize, adjustableSyncs: true, onLines: s.onLines}
		if err := r.oneAtATime(func(t *target) error { return r.disksRound(t, s, length) }); err != nil {
			return false, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if len(r.samples) == 0 {
		return false, fmt.Errorf("-only: no situation matches %q", *only)
	}
	r.note("For %s, %d puts and %d linearizable gets per second go to the members in turn, except to a frozen one.", length, diskRate, diskRate)
	r.note("A request has a deadline of %s. One that fails counts with that latency.", diskDeadline)
	r.note("Uneven syncs wait 4 ms at the median and 25 ms at p99. The link is between the leader and a follower, and stays down.")
	return r.table("disks", "Slow disks and lost leaders; "+r.shape.String()).publish()
}

func (r *runner) disksRound(t *target, s situation, length time.Duration) error {
	warmUp := time.Second
	if s.relative {
		warmUp = length
	}
	before := s.load(t, warmUp)
	if failed := before["all"].failed; failed > 0 {
		return fmt.Errorf("%s: %.0f requests failed before the fault", t.name, failed)
	}
	faulted := make(chan error)
	go func() { faulted <- s.fault(t) }()
	if s.settle > 0 {
		s.load(t, s.settle)
	}
	for phase, during := range s.load(t, length) {
		if s.relative {
			during.p90 = max(0, during.p90-before[phase].p90)
		}
		r.keep(s.name+", "+phase, t.name, during)
	}
	return <-faulted
}

// load offers puts and gets at a fixed rate, and gives a sample for each phase.
func (s situation) load(t *target, length time.Duration) map[string]sample {
	clients := t.clients[:len(t.members)]
	if s.followersOnly {
		clients = clients[1:]
	}
	loop := openLoop{every: time.Second / diskRate, duration: length, workers: 2 * diskRate * int(diskDeadline.Seconds()), patience: diskDeadline}
	offer := func(start time.Time, operation clientv3.Op) loopResult {
		return loop.run(start, func(ctx context.Context, i int) error {
			ctx, cancel := context.WithTimeout(ctx, diskDeadline)
			defer cancel()
			_, err := clients[i%len(clients)].Do(ctx, operation)
			return err
		})
	}
	start, written := time.Now(), make(chan loopResult)
	go func() { written <- offer(start, clientv3.OpPut("key", t.value)) }()
	gets := offer(start.Add(loop.every/2), clientv3.OpGet("key"))
	puts := <-written
	all := loopResult{offered: puts.offered + gets.offered, completed: slices.Concat(puts.completed, gets.completed)}
	return map[string]sample{"put": withFailures(puts), "get": withFailures(gets), "all": withFailures(all)}
}

// withFailures counts a failed request as one that took until its deadline, so that failures improve no latency.
func withFailures(r loopResult) sample {
	failed := r.offered - len(r.completed)
	r.completed = slices.Concat(r.completed, slices.Repeat([]completion{{latency: diskDeadline}}, failed))
	s := r.sample()
	s.failed = float64(failed)
	return s
}
