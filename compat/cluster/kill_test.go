package cluster

import (
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// TestLeaderFaults ends, kills and pauses the leader again and again, while clients work.
//
//keelson:ci
func TestLeaderFaults(t *testing.T) {
	t.Parallel()
	rounds := 1
	if harness.Proving() {
		rounds = 50
	}
	seed := harness.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	f := newFleet(t, harness.Native, 3)
	l := startLoad(t, f.endpoints())
	l.progress()
	faults := []struct {
		name string
		harm func(*member)
	}{
		{"killed", func(m *member) {
			m.Kill()
			l.progress()
			harness.Must(t, m.Start())
		}},
		{"paused", func(m *member) {
			m.Signal(syscall.SIGSTOP)
			time.Sleep(500*time.Millisecond + time.Duration(random.Int64N(int64(2500*time.Millisecond))))
			m.Signal(syscall.SIGCONT)
		}},
		{"ended", func(m *member) { harness.Must(t, m.Restart()) }},
	}
	for round := range rounds {
		for _, i := range random.Perm(len(faults)) {
			leader := f.leader()
			began := time.Now()
			faults[i].harm(leader)
			l.progress()
			l.whileNotCompacting(f.sameHash)
			t.Logf("round %d: %s was %s, revision %d, all well after %s", round, leader.Name, faults[i].name,
				l.newest.Load(), time.Since(began).Round(time.Millisecond))
		}
	}
	l.finish()
}
