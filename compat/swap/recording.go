package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"keelson/compat/figures"
	"keelson/compat/kube"
)

// settleLimit bounds a wait for idleness, which a cluster with controllers may never reach.
const settleLimit = 10 * time.Second

// awaitIdle lets the servers finish their start.
func (t *trial) awaitIdle() error {
	pids := []int{t.api.Pid()}
	if t.server != nil {
		pids = append(pids, t.server.Pid())
	}
	_, err := figures.AwaitIdle(pids, 2*figures.IdleStep, settleLimit)
	return err
}

func (t *trial) runWorkload(ctx context.Context) (s sample, err error) {
	workload := func() ([]phase, error) { return nil, t.runCommand(ctx) }
	if len(t.command) == 0 {
		steps, err := t.api.Phases(t.builtIn)
		if err != nil {
			return s, err
		}
		workload = func() ([]phase, error) { return t.runPhases(steps) }
	}
	s.versions = t.versions(ctx)
	if err := t.awaitIdle(); err != nil {
		return s, err
	}
	if err := t.startFaults(); err != nil {
		return s, err
	}

	t.logf("running the workload")
	r, err := t.record(workload)
	if err != nil {
		return s, err
	}
	t.logf("%d requests in %.1f s", len(r.requests), r.seconds())
	s.groups = t.groups(r)
	return s, nil
}

// recording is what happened during a workload.
type recording struct {
	whole     interval // its counters include the work that the store has deferred
	phases    []phase
	requests  []request
	diskBytes *float64 // nil if it was not measured
}

// busy lists the intervals in which the workload ran. Between phases, the counters were read.
func (r recording) busy() (intervals []interval) {
	for _, p := range r.phases {
		intervals = append(intervals, p.interval)
	}
	if len(intervals) == 0 {
		return []interval{r.whole}
	}
	return intervals
}

func (r recording) seconds() (total float64) {
	for _, i := range r.busy() {
		total += i.seconds()
	}
	return total
}

func (t *trial) record(workload func() ([]phase, error)) (r recording, err error) {
	diskBefore, diskErr := t.diskBytes()
	if r.whole.before, err = t.readBefore(); err != nil {
		return r, err
	}
	if r.phases, err = workload(); err != nil {
		return r, err
	}
	ended := time.Now()
	// The same time for every store: one that waited until it is idle would count more of the controllers' requests.
	time.Sleep(figures.DeferredWorkInterval)
	if r.whole.after, err = t.readAfter(); err != nil {
		return r, err
	}
	r.whole.after.time = ended
	if diskAfter, err := t.diskBytes(); cmp.Or(diskErr, err) == nil {
		r.diskBytes = new(max(0, diskAfter-diskBefore))
	} else if t.server != nil && t.round == 1 {
		t.logf("warning: disk writes are not measured: %v", cmp.Or(diskErr, err))
	}
	requests, err := readAuditLog(t.dataDir)
	r.requests = r.whole.during(requests)
	return r, err
}

// phase is a measured part of the built-in workload.
type phase struct {
	interval
	verb string
	took []time.Duration
}

func (t *trial) runPhases(steps []kube.Phase) (phases []phase, err error) {
	for _, step := range steps {
		p := phase{verb: step.Verb}
		if p.before, err = t.readBefore(); err != nil {
			return nil, err
		}
		if p.took, err = step.Run(); err != nil {
			return nil, fmt.Errorf("%s: %w", step.Verb, err)
		}
		if p.after, err = t.readAfter(); err != nil {
			return nil, err
		}
		if len(p.took) > 0 {
			phases = append(phases, p)
		}
	}
	return phases, nil
}
