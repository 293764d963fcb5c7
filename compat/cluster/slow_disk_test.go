package cluster

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"keelson/compat/harness"
)

const (
	// Twice the default, so that a busy machine causes no election.
	electionTimeout = 2 * time.Second
	// How long a stalled disk, and a silent link, last until the leader hands over.
	diskHandoverDelay = 5*time.Second + 2*electionTimeout
	linkHandoverDelay = 5*time.Second + 10*electionTimeout

	unsyncedEntries, unsyncedSeconds = "keelson_wal_unsynced_entries", "keelson_wal_unsynced_seconds"
)

// newSteadyFleet is newFaultyFleet with a long election timeout. Its first member leads.
func newSteadyFleet(t *testing.T, kinds []harness.Kind, flags ...string) (f *fleet, leader *member) {
	t.Helper()
	f = newFaultyFleet(t, kinds, append(flags, fmt.Sprintf("--election-timeout=%d", electionTimeout.Milliseconds()))...)
	f.lead(f.members[0])
	f.serve(f.members...)
	for _, m := range f.members {
		if m.Kind == harness.Native {
			f.awaitSynced(m)
		}
	}
	return f, f.members[0]
}

// serve writes a value through each of the members, and reads it back there.
func (f *fleet) serve(members ...*member) {
	f.t.Helper()
	for _, m := range members {
		harness.Retry(f.t, func(ctx context.Context) error {
			put, err := m.client.Put(ctx, m.Name, "")
			if err != nil {
				return fmt.Errorf("put through %s: %w", m.Name, err)
			}
			get, err := m.client.Get(ctx, m.Name)
			if err != nil {
				return fmt.Errorf("get through %s: %w", m.Name, err)
			}
			return harness.Permanent(harness.Expect(len(get.Kvs) == 1 && get.Kvs[0].ModRevision >= put.Header.Revision,
				"%s returned %v after a put at revision %d", m.Name, get.Kvs, put.Header.Revision))
		})
	}
}

func (f *fleet) metric(m *member, series string) float64 {
	f.t.Helper()
	return harness.MustValue(m.Metric(series))(f.t)
}

func (f *fleet) term(m *member) (term uint64) {
	f.t.Helper()
	harness.Eventually(f.t, func() error {
		status, err := m.status()
		if err == nil {
			term = status.RaftTerm
		}
		return err
	})
	return term
}

func (f *fleet) awaitProbe(m *member, path string, status int) {
	f.t.Helper()
	awaitPage(f.t, &http.Client{Timeout: callLimit}, m.ClientURL+path, status, "")
}

func (f *fleet) awaitSynced(m *member) {
	f.t.Helper()
	harness.Await(f.t, m.Name+" syncs its log", func() bool {
		return f.metric(m, unsyncedEntries) == 0 && f.metric(m, unsyncedSeconds) == 0
	})
}

func (f *fleet) awaitStall(m *member, length time.Duration) {
	f.t.Helper()
	harness.Await(f.t, fmt.Sprint("a stall of ", length), func() bool { return f.metric(m, unsyncedSeconds) > length.Seconds() })
}

// putWaits proposes the key "waiting", which must not commit yet.
func (f *fleet) putWaits(m *member) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), callLimit)
	defer cancel()
	if _, err := m.client.Put(ctx, "waiting", ""); err == nil {
		f.t.Fatal("a put was acknowledged before a quorum had synced it")
	}
}

// heal lets one member after the other sync its whole log, and waits until all are ready.
func (f *fleet) heal(members ...*member) {
	f.t.Helper()
	for _, m := range members {
		m.HealDisk()
		f.awaitSynced(m)
	}
	for _, m := range members {
		f.awaitProbe(m, "/readyz", http.StatusOK)
	}
}

func TestAFollowerWithAStalledDiskServesButIsNotReady(t *testing.T) {
	t.Parallel()
	f, leader := newSteadyFleet(t, onlyKeelson)
	stalled := f.members[1]
	f.enableAuth()
	f.serve(stalled)
	f.awaitSynced(stalled)
	f.keepsLeading(leader, func() {
		f.delaySyncs(stall, stalled)
		f.serve(f.members...)
		f.awaitProbe(stalled, "/readyz", http.StatusServiceUnavailable)
		f.awaitProbe(stalled, "/livez", http.StatusOK)
		f.awaitProbe(leader, "/readyz", http.StatusOK)
		report, _ := exec.Command(leader.Binary, "doctor", "--endpoints="+leader.ClientURL, "--user=root:"+passwordOf("root")).CombinedOutput()
		if !bytes.Contains(report, []byte("The disk of "+stalled.Name)) {
			t.Errorf("the leader's doctor does not name the stalled member:\n%s", report)
		}
		f.logIn()
		f.serve(stalled)
		if entries, seconds := f.metric(stalled, unsyncedEntries), f.metric(stalled, unsyncedSeconds); entries < 4 || seconds == 0 {
			t.Errorf("after four puts, %v entries have been unsynced for %v s", entries, seconds)
		}
		f.heal(stalled)
	})
	f.sameHash()
}

func TestAStalledSoleVoterWithALearnerServesReads(t *testing.T) {
	t.Parallel()
	f, voter := newSteadyFleet(t, []harness.Kind{harness.Native})
	harness.MustValue(voter.client.MemberAddAsLearner(t.Context(), []string{f.prepare(harness.Native).PeerURL}))(t)
	f.delaySyncs(stall, voter)
	f.putWaits(voter)
	if get := harness.MustValue(voter.client.Get(t.Context(), "waiting"))(t); get.Count != 0 {
		t.Error("a read returned a write that no disk has synced")
	}
	voter.HealDisk()
	f.serve(voter)
}

func TestEtcdStartsAfterAPowerCut(t *testing.T) {
	t.Parallel()
	CutPower(t, harness.Etcd, harness.MustValue(harness.Tool("etcd"))(t))
}

// No other member could commit either, so the leader stays. Reads need no disk.
func TestWritesWaitForAQuorumOfDisks(t *testing.T) {
	t.Parallel()
	for name, places := range map[string][2]int{"all": {0, 3}, "leader and follower": {0, 2}, "followers": {1, 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, leader := newSteadyFleet(t, onlyKeelson)
			stalled := f.members[places[0]:places[1]]
			expectKeys := func(want int64) {
				t.Helper()
				for _, m := range f.members {
					harness.Retry(t, func(ctx context.Context) error {
						get, err := m.client.Get(ctx, "waiting")
						if err != nil {
							return err
						}
						return harness.Permanent(harness.Expect(get.Count == want, "%s has %d keys, not %d", m.Name, get.Count, want))
					})
				}
			}
			f.keepsLeading(leader, func() {
				f.delaySyncs(stall, stalled...)
				f.putWaits(leader)
				f.awaitStall(stalled[0], diskHandoverDelay+electionTimeout)
				expectKeys(0)
				f.heal(stalled...) // the leader first, or the others would commit without it
				f.serve(leader)
				expectKeys(1)
			})
		})
	}
}
