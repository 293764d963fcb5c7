package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

const (
	getAtLeader   = "get at the leader"
	getAtFollower = "get at a follower"
)

var memberGoals = []goal{
	{"create", "create: per second", rateOf, atLeast(2)},
	{"create", "create: CPU us of all members", cpuOf, atMost(.35)},
	{"create", "create: p99 ms", p99Of, atMost(.6)},
	{getAtLeader, "get at the leader: CPU us of all members", cpuOf, noGoal},
	{getAtFollower, "get at a follower: CPU us of all members", cpuOf, noGoal},
	{"kill", "next write after a kill of the leader: median ms", p50Of, atMost(1)},
	{"kill", "the same: worst ms", worstOf, atMost(1)},
}

func memberPhases() []phase {
	return []phase{{"create", settledInAll(runCreate)}, {getAtLeader, getAt(0)}, {getAtFollower, getAt(1)}, {"kill", runKills}}
}

// clusters measures a cluster of Keelson's against one of etcd's, all members on this machine.
func clusters(members int) run {
	return func() (bool, error) {
		r := newRunner(etcdContenders(), memberPhases(), memberGoals)
		r.shape.members = members
		full := sizes{rounds: 5, writes: 100_000, gets: 50_000, kills: 5}
		if runningAll() {
			full.rounds = 1
		}
		r.heed(full, sizes{rounds: 1, writes: 5_000, gets: 5_000, kills: 1})
		if err := r.inFolder(r.allRounds); err != nil {
			return false, err
		}
		r.noteSizes()
		r.note("Leader kills per round: %d.", r.size.kills)
		return r.report("members", r.shape.String()+", 1 KiB objects")
	}
}

// getAt measures linearizable reads of single objects through one member.
func getAt(member int) func(*target, sizes) (sample, error) {
	return func(t *target, size sizes) (sample, error) {
		each := len(t.clients) / len(t.members) // connections to a member, see connect()
		return measured(t, calls(callers, size.gets, func(ctx context.Context, caller, i int) error {
			return t.get(ctx, member+len(t.members)*(caller%each), writePrefix, i)
		}))
	}
}

// runKills kills the leader again and again; its latencies run from there to the next write that is acknowledged.
func runKills(t *target, size sizes) (sample, error) {
	s := sample{ops: float64(size.kills)}
	var latencies []time.Duration
	for range size.kills {
		took, err := killLeader(t)
		if err != nil {
			return s, fmt.Errorf("%s: %w", t.name, err)
		}
		latencies = append(latencies, took)
		s.seconds += took.Seconds()
	}
	s.took(latencies)
	return s, nil
}

func killLeader(t *target) (time.Duration, error) {
	place, err := harness.AwaitLeader(t.members, callTimeout)
	if err != nil {
		return 0, err
	}
	leader := t.members[place]
	var others []pb.KVClient
	for _, m := range t.members {
		if m == leader {
			continue
		}
		connection, err := m.Dial()
		if err != nil {
			return 0, err
		}
		defer connection.Close()
		client := pb.NewKVClient(connection)
		if err := t.putAfterKill(context.Background(), client); err != nil { // so it is connected
			return 0, err
		}
		others = append(others, client)
	}
	start := time.Now()
	leader.Kill()
	if err := t.nextWrite(others); err != nil {
		return 0, err
	}
	took := time.Since(start)
	return took, leader.Start()
}

// nextWrite returns once a write was acknowledged. Many are under way at once: one that went to the dead leader
// waits for its time to be over.
func (t *target) nextWrite(members []pb.KVClient) error {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	written := make(chan struct{}, 1)
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for i := 0; ; i++ {
		go func() {
			if t.putAfterKill(ctx, members[i%len(members)]) == nil {
				select {
				case written <- struct{}{}:
				default:
				}
			}
		}()
		select {
		case <-written:
			return nil
		case <-ctx.Done():
			return errors.New("no write was acknowledged after the leader's death")
		case <-ticker.C:
		}
	}
}

func (t *target) putAfterKill(ctx context.Context, member pb.KVClient) error {
	_, err := member.Put(ctx, &pb.PutRequest{Key: []byte("/registry/after-kill"), Value: []byte(t.value)})
	return err
}
