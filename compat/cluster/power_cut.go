package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// CutPower takes unsynced writes from members that have applied more than they have synced. Each time, a server of
// this kind and binary must start on the directory and catch up.
func CutPower(t *testing.T, kind harness.Kind, binary string) {
	random, rounds := rand.New(rand.NewPCG(harness.Seed(t), 0)), 3
	if harness.Proving() {
		rounds = 30
	}
	f := newFaultyFleet(t, onlyKeelson)
	m := f.members[1]
	own := m.Binary
	for round := range rounds {
		f.lead(f.members[round%2])
		f.sameHash()
		harness.Must(t, m.BreakDisk(harness.DiskFault{Call: "sync", Path: ".wal", Delay: stall}))
		segments := m.segments(t)
		tail := segments[len(segments)-1]
		synced := harness.MustValue(os.ReadFile(tail))(t)
		f.applyUnsynced(m, fmt.Sprint("round", round))
		m.Kill()
		m.HealDisk()
		tear(t, tail, synced, random)

		m.Kind, m.Binary = kind, binary
		harness.Must(t, m.Start())
		f.sameHash()
		harness.Must(t, m.Stop())
		m.Kind, m.Binary = harness.Native, own
		harness.Must(t, m.Start())
	}
}

// applyUnsynced writes while the member's WAL is stalled, and then asks it for a checkpoint.
func (f *fleet) applyUnsynced(m *member, prefix string) {
	f.t.Helper()
	if f.leader() != m {
		m.Signal(syscall.SIGSTOP) // so that its last write can have several entries
	}
	for i := range 10 {
		f.put(fmt.Sprint(prefix, i), fmt.Sprintf("%0*d", 300*i, i))
	}
	m.Signal(syscall.SIGCONT)
	f.sameHash()
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
	defer cancel()
	if _, err := m.client.Defragment(ctx, m.ClientURL); err == nil {
		f.t.Error("the database file was saved ahead of the WAL")
	}
}

// tear sets a random share of a file's sectors back to their synced content.
func tear(t *testing.T, path string, synced []byte, random *rand.Rand) {
	const sector = 512
	content, share := harness.MustValue(os.ReadFile(path))(t), random.Float64()
	for at := 0; at+sector <= min(len(content), len(synced)); at += sector {
		if random.Float64() < share {
			copy(content[at:at+sector], synced[at:])
		}
	}
	harness.Must(t, os.WriteFile(path, content, 0o600))
}

func (m *member) segments(t *testing.T) []string {
	return harness.MustValue(filepath.Glob(filepath.Join(m.DataDir, "member", "wal", "*.wal")))(t)
}
