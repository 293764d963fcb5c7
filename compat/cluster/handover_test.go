package cluster

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

func (f *fleet) handovers(m *member, reason string) float64 {
	f.t.Helper()
	return f.metric(m, fmt.Sprintf("keelson_leader_handovers_total{reason=%q}", reason))
}

// keepsLeading requires that there is neither an election nor an attempt to hand over during the steps.
func (f *fleet) keepsLeading(leader *member, steps func()) {
	f.t.Helper()
	before := f.term(leader)
	steps()
	after, disk, link := f.term(leader), f.handovers(leader, "disk_stalled"), f.handovers(leader, "link_down")
	if after != before || disk+link > 0 {
		f.t.Errorf("the term went from %d to %d, with %v handovers for the disk and %v for a link", before, after, disk, link)
	}
}

// awaitHandover writes through the leader until it has handed over for the reason.
func (f *fleet) awaitHandover(leader *member, reason string) {
	f.t.Helper()
	harness.Await(f.t, "a handover for "+reason, func() bool {
		f.serve(leader)
		return f.handovers(leader, reason) > 0 && f.leader() != leader
	})
	harness.Must(f.t, leader.AwaitLog("handing over the leadership", recovery))
}

// servePast writes through the leader for longer than the delay.
func (f *fleet) servePast(delay time.Duration, leader *member) {
	f.t.Helper()
	for start := time.Now(); time.Since(start) < delay+electionTimeout; time.Sleep(100 * time.Millisecond) {
		f.serve(leader)
	}
}

func TestALeaderWithAStalledDiskHandsOver(t *testing.T) {
	t.Parallel()
	for name, kinds := range map[string][]harness.Kind{"among Keelson": onlyKeelson, "beside etcd": {harness.Native, harness.Native, harness.Etcd}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, stalled := newSteadyFleet(t, kinds)
			f.delaySyncs(stall, stalled)
			f.awaitHandover(stalled, "disk_stalled")
			f.serve(f.members...)
			f.awaitProbe(stalled, "/readyz", http.StatusServiceUnavailable)
			f.heal(stalled)
			f.sameHash()
		})
	}
}

// Nothing commits under this leader, although the others have a quorum of disks.
func TestAStalledLeaderThatBlocksTheOthersHandsOver(t *testing.T) {
	t.Parallel()
	breakLink := func(f *fleet) { f.part(f.members[0], f.members[2]) }
	for name, c := range map[string]struct {
		kinds []harness.Kind
		fault func(*fleet)
	}{
		"link to Keelson": {onlyKeelson, breakLink},
		"removal": {slices.Repeat([]harness.Kind{harness.Native}, 4), func(f *fleet) {
			removed := f.members[3]
			harness.MustValue(f.members[1].client.MemberRemove(f.t.Context(), removed.id))(f.t)
			removed.Kill()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, stalled := newSteadyFleet(t, c.kinds, "--strict-reconfig-check=false")
			f.delaySyncs(stall, stalled)
			c.fault(f)
			f.serve(f.members[1:3]...)
			if f.handovers(stalled, "disk_stalled") == 0 {
				t.Error("the leader did not hand over for its disk")
			}
			stalled.HealDisk()
		})
	}
}

func TestALeaderWithABrokenLinkHandsOver(t *testing.T) {
	t.Parallel()
	f, leader := newSteadyFleet(t, onlyKeelson)
	f.part(leader, f.members[1])
	f.awaitHandover(leader, "link_down")
	f.serve(f.members...)
	if now := f.leader(); now != f.members[2] {
		t.Errorf("%s leads, which does not reach all members", now.Name)
	}
}

func TestALeaderWithASlowDiskStays(t *testing.T) {
	t.Parallel()
	f, leader := newSteadyFleet(t, onlyKeelson)
	f.keepsLeading(leader, func() {
		f.delaySyncs(500*time.Millisecond, leader)
		f.servePast(diskHandoverDelay, leader)
		harness.Await(t, "the leader's disk is behind", func() bool {
			f.serve(leader)
			return f.metric(leader, unsyncedEntries) > 1
		})
	})
}

// etcd runs no trial elections, so the operator moves the leadership.
func TestAStalledLeaderAmongEtcdServesUntilItIsMoved(t *testing.T) {
	t.Parallel()
	f, stalled := newSteadyFleet(t, oneKeelson)
	f.keepsLeading(stalled, func() {
		f.delaySyncs(stall, stalled)
		f.servePast(diskHandoverDelay, stalled)
		f.awaitProbe(stalled, "/readyz", http.StatusServiceUnavailable)
	})
	f.lead(f.members[1])
	f.serve(f.members[1:]...)
	f.heal(stalled)
	f.sameHash()
}

func TestALeaderStaysWhenAFollowerIsDown(t *testing.T) {
	t.Parallel()
	f, leader := newSteadyFleet(t, onlyKeelson)
	f.keepsLeading(leader, func() {
		f.members[1].Kill()
		f.servePast(linkHandoverDelay, leader)
		// No successor could be elected, and reads would stop too.
		f.delaySyncs(stall, leader)
		f.putWaits(leader)
		f.awaitStall(leader, 4*electionTimeout)
		leader.HealDisk()
	})
}

// The leader handed over to a follower that nobody could vote for, and the cluster had no leader until the stall ended.
func TestAStalledLeaderStaysBetweenPartedFollowers(t *testing.T) {
	t.Parallel()
	f, leader := newSteadyFleet(t, onlyKeelson)
	f.keepsLeading(leader, func() {
		f.part(f.members[1], f.members[2])
		f.delaySyncs(stall, leader)
		f.servePast(diskHandoverDelay+electionTimeout, leader)
		leader.HealDisk()
	})
}

func TestForwardedWritesSucceedExactlyOnce(t *testing.T) {
	t.Parallel()
	for name, depose := range map[string]func(f *fleet, leader *member){
		"killed":      func(_ *fleet, leader *member) { leader.Kill() },
		"transferred": func(f *fleet, leader *member) { f.lead(f.others(leader)[0]) },
		"frozen": func(f *fleet, leader *member) {
			follower, term := f.others(leader)[0], f.term(leader)
			leader.Signal(syscall.SIGSTOP)
			harness.Await(f.t, "an election", func() bool { return f.term(follower) > term })
			f.serve(follower)
			leader.Signal(syscall.SIGCONT) // it now receives the writes that were proposed again
			f.serve(leader)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Short ticks make split votes rare, of which several would outlast the request timeout.
			f := newFleet(t, harness.Native, 3, "--heartbeat-interval=20")
			leader := f.leader()
			followers := f.others(leader)
			var done atomic.Bool
			var group sync.WaitGroup
			defer group.Wait()
			defer done.Store(true)
			for i := range 8 {
				group.Go(func() {
					if err := followers[i%2].countPuts(fmt.Sprint("key", i), &done); err != nil {
						t.Error(err)
					}
				})
			}
			harness.Await(t, "the writers run", func() bool { return t.Failed() || f.metric(leader, "etcd_mvcc_put_total") > enough })
			depose(f, leader)
			f.serve(followers...)
		})
	}
}

// countPuts writes a new key until `done`. Every put must succeed, and raise the key's version by one.
func (m *member) countPuts(key string, done *atomic.Bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), recovery)
	defer cancel()
	var puts int64
	for ; puts == 0 || !done.Load(); puts++ {
		if _, err := m.client.Put(ctx, key, ""); err != nil {
			return fmt.Errorf("put %d of %s through %s: %w", puts+1, key, m.Name, err)
		}
	}
	get, err := m.client.Get(ctx, key)
	if err != nil {
		return err
	}
	return harness.Expect(len(get.Kvs) == 1 && get.Kvs[0].Version == puts, "%d puts left %v", puts, get.Kvs)
}
