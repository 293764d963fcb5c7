// Package linear lets clients call several servers of one store while something does harm, and holds what they
// were told against what happened: every acknowledged write is there, once, at its revision; no read is older
// than an answer given before it; each key's history is linearizable; and all servers tell one history.
package linear

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"keelson/compat/harness"
)

// Tally says how much a trial has tested.
type Tally struct {
	Rounds, Calls, Answered, Unknown, Revisions, Resumed int
}

// Trial is rounds of calls with harm in the middle, each followed by the check of all that was told.
type Trial struct {
	Recovery time.Duration // the longest time until all is well after the harm
	Pause    time.Duration // at most, between two calls of a client

	random *rand.Rand
	truth  *Truth
	tally  Tally
	record *recorder       // of this round
	ctx    context.Context // of the watches
	group  sync.WaitGroup

	watches map[*Server]*Follower

	lock    sync.Mutex
	servers []*Server
}

// NewTrial is one without servers; `random` chooses what its clients do. It ends with the test.
func NewTrial(t testing.TB, random *rand.Rand) *Trial {
	ctx, cancel := context.WithCancel(context.Background())
	trial := &Trial{Recovery: harness.Timeout, Pause: 4 * time.Millisecond, random: random, truth: NewTruth(), ctx: ctx,
		watches: map[*Server]*Follower{}}
	t.Cleanup(func() {
		cancel()
		trial.group.Wait()
	})
	return trial
}

// Join lets clients call a server, also in the middle of a round; its watch has to tell all from the first
// revision on.
func (t *Trial) Join(s *Server) { t.JoinAfter(s, 1) }

// JoinAfter is Join for a store whose history up to a revision is of no interest, or compacted.
func (t *Trial) JoinAfter(s *Server, revision int64) {
	t.lock.Lock()
	defer t.lock.Unlock()
	t.servers = append(t.servers, s)
	t.watches[s] = followAfter(t.ctx, &t.group, s, t.truth, revision)
}

// Share lets other clients write any values below a prefix. The watches compare those by their checksums.
// REQUIRES: no server has joined.
func (t *Trial) Share(prefix string) { t.truth.foreign = prefix }

// Watched is the revision that the watches of all servers have reached. The store may be compacted up to it.
func (t *Trial) Watched() int64 {
	t.lock.Lock()
	defer t.lock.Unlock()
	least := int64(math.MaxInt64)
	for _, f := range t.watches {
		least = min(least, f.position.Load())
	}
	return least
}

// Leave ends the calls of a server that is gone for good.
func (t *Trial) Leave(s *Server) {
	t.lock.Lock()
	defer t.lock.Unlock()
	var left []*Server
	for _, one := range t.servers {
		if one != s {
			left = append(left, one)
		}
	}
	t.servers = left
	t.watches[s].Stop()
	t.tally.Resumed += int(t.watches[s].resumed.Load())
	delete(t.watches, s)
}

// Servers gives those that take part now.
func (t *Trial) Servers() []*Server {
	t.lock.Lock()
	defer t.lock.Unlock()
	return t.servers // it is never changed in place
}

// Tally is what was done so far.
func (t *Trial) Tally() Tally {
	out := t.tally
	for _, f := range t.watches {
		out.Resumed += int(f.resumed.Load())
	}
	return out
}

const calm = 150 * time.Millisecond // at most, before and after the harm

// UpTo waits a random time.
func UpTo(random *rand.Rand, limit time.Duration) {
	time.Sleep(time.Duration(random.Int64N(int64(limit))))
}

// Round does harm under load, waits until all servers are well again, and checks what was told.
func (t *Trial) Round(harm func() error) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	t.record = &recorder{}
	var group sync.WaitGroup
	for id := range clients {
		one := &client{id: id, random: rand.New(rand.NewPCG(t.random.Uint64(), uint64(id))), round: t.tally.Rounds,
			recorder: t.record, trial: t, versions: map[string]int64{}}
		group.Go(func() { one.run(ctx) })
	}
	UpTo(t.random, calm)
	// The random times may be too short for any load, above all on a slow machine.
	err := harness.Poll(t.Recovery, func() error {
		answered := t.record.answered.Load()
		return harness.Expect(answered >= 20, "only %d calls were answered before the fault", answered)
	})
	if err == nil {
		err = harm()
	}
	UpTo(t.random, calm)
	cancel()
	group.Wait()
	if err != nil {
		return err
	}
	return t.check()
}

func (t *Trial) check() error {
	servers := t.Servers()
	highest, err := AwaitAll(servers, t.Recovery)
	if err != nil {
		return err
	}
	for _, s := range servers {
		if err := t.watches[s].Await(highest, t.Recovery); err != nil {
			return err
		}
	}
	if err := t.truth.Err(); err != nil {
		return err
	}
	all, unknown := t.record.settle(t.truth)
	t.tally.Rounds++
	t.tally.Calls += len(t.record.all)
	t.tally.Answered += len(t.record.all) - unknown
	t.tally.Unknown += unknown
	t.tally.Revisions = int(highest)
	if err := checkTold(all, t.truth); err != nil {
		return err
	}
	if err := checkRealTime(all); err != nil {
		return err
	}
	if err := checkLinearizable(all); err != nil {
		return err
	}
	if err := EqualHashes(servers, highest); err != nil {
		return fmt.Errorf("after the harm: %w", err)
	}
	return nil
}
