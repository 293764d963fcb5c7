package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The store of an API server without workloads.
const (
	smallObjects, smallValueBytes = 275, 4096
	smallWatches                  = 60 // each on a connection of its own
	smallRestarts                 = 5

	idlePhase, restartPhase = "idle", "restart"
)

// idleGoals has `cpu` as the goal for the CPU time.
func idleGoals(cpu bound) []goal {
	return []goal{
		{idlePhase, "idle: CPU ms per minute", func(s sample) float64 { return 60e3 * s.cpu / s.seconds }, cpu},
		{idlePhase, "idle: wake-ups per minute", func(s sample) float64 { return 60 * s.wakeUps / s.seconds }, noGoal},
		{idlePhase, "idle: anonymous memory of a member: MiB", anonOf, noGoal},
	}
}

var restartGoals = []goal{
	{restartPhase, "restart: CPU ms", func(s sample) float64 { return 1e3 * s.cpu }, atMost(1)},
	{restartPhase, "restart: peak resident memory: MiB", func(s sample) float64 { return s.peakResident }, atMost(1)},
	// In tenths, because it also counts requests and the system's configuration.
	{restartPhase, "restart: read or mapped: MiB", func(s sample) float64 { return math.Round(10*s.read) / 10 }, noGoal},
}

// small measures what it costs to keep a store for a tenant that does little, and to restart it.
func small() (bool, error) {
	one := shape{members: 1, valueBytes: smallValueBytes, unique: true}
	three := shape{members: 3, mutualTLS: true, valueBytes: smallValueBytes, unique: true}
	alone := append(idleGoals(atMost(1)), restartGoals...)
	onSQLite := func(root string) []contender { return comparison{synchronous: "FULL"}.onSQLite(root) }
	native := func(string) []contender { return etcdContenders() }
	good := true
	for _, deployment := range []struct {
		title      string
		shape      shape
		contenders func(root string) []contender
		goals      []goal
	}{
		{one.String(), one, native, alone},
		{three.String(), three, native, idleGoals(atMost(.15))},
		{"SQLite", one, onSQLite, alone},
	} {
		r := newRunner(nil, nil, deployment.goals)
		r.shape = deployment.shape
		err := r.inFolder(func() error {
			r.contenders = deployment.contenders(r.root)
			r.heed(sizes{rounds: 1}, sizes{rounds: 1})
			return r.smallRounds()
		})
		if err != nil {
			return false, err
		}
		met, err := r.table("small", fmt.Sprintf("%d objects of %s; %s", smallObjects, byteSize(smallValueBytes), deployment.title)).publish()
		if err != nil {
			return false, err
		}
		good = good && met
	}
	return good, nil
}

// smallRounds lets the servers idle side by side, since they hardly disturb each other.
func (r *runner) smallRounds() error {
	for range r.size.rounds {
		targets, end, err := r.open()
		if err != nil {
			return err
		}
		err = r.idleSideBySide(targets)
		for i := 0; err == nil && r.shape.members == 1 && i < smallRestarts; i++ {
			err = r.measure(phase{restartPhase, smallRestart}, targets)
		}
		end()
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) idleSideBySide(targets []*target) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var all []int
	for _, t := range targets {
		if err := errors.Join(t.load(writePrefix, smallObjects), t.openQuietWatches(ctx)); err != nil {
			return err
		}
		all = append(all, t.pids()...)
	}
	if _, err := awaitIdle(all); err != nil {
		return err
	}
	meters := make([]*meter, len(targets))
	for i, t := range targets {
		var err error
		if meters[i], err = startMeter(t.pids()); err != nil {
			return err
		}
	}
	time.Sleep(choose(*duration, time.Minute, 3*time.Second))
	for i, t := range targets {
		s, err := meters[i].stop(1, nil)
		if err != nil {
			return err
		}
		r.add(idlePhase, t.name, s)
	}
	return nil
}

// openQuietWatches opens the connections and watches of an API server. They end with the target's other connections.
func (t *target) openQuietWatches(ctx context.Context) error {
	if err := t.connect(smallWatches); err != nil {
		return err
	}
	for i, client := range t.clients {
		events := client.Watch(ctx, fmt.Sprintf("/registry/resource-%d/", i), clientv3.WithPrefix(), clientv3.WithPrevKV(),
			clientv3.WithCreatedNotify())
		if created := <-events; !created.Created {
			return errors.Join(fmt.Errorf("%s: a watch was not created", t.name), created.Err())
		}
	}
	return nil
}

// smallRestart measures a new process until a second after its first linearizable read, for the work that it defers.
func smallRestart(t *target, _ sizes) (sample, error) {
	t.disconnect()
	if err := t.server.Stop(); err != nil {
		return sample{}, err
	}
	took, err := t.startAndRead()
	if err != nil {
		return sample{}, err
	}
	time.Sleep(time.Second)
	sinceStart := meter{pids: t.pids()}
	s, err := sinceStart.stop(1, []time.Duration{took})
	if err != nil {
		return s, err
	}
	s.seconds = took.Seconds()
	mapped, err := mappedMiB(t.server.Pid(), t.server.DataDir)
	if err != nil {
		return s, err
	}
	toLoad, err := readToLoadMiB(t.server.Binary)
	if err != nil {
		return s, err
	}
	s.read += mapped - toLoad
	s.peakResident, err = peakResidentMiB(t.server.Pid())
	return s, err
}
