package cluster

import (
	"fmt"
	"testing"
	"time"

	"keelson/compat/harness"
)

// endure runs two rounds of each fault, in the order of a seed; the full form does so on 50 clusters.
// The seed also chooses among the compositions.
func endure(t *testing.T, faults []fault, compositions ...[]harness.Kind) {
	t.Parallel()
	seed, clusters := harness.Seed(t), 1
	if harness.Proving() {
		clusters = 50
	}
	for n := range uint64(clusters) {
		t.Run(fmt.Sprintf("KEELSON_SEED=%d", seed+n), func(t *testing.T) {
			o := newOrdeal(t, seed+n, compositions[(seed+n)%uint64(len(compositions))])
			for range 2 {
				for _, i := range o.random.Perm(len(faults)) {
					began := time.Now()
					err := o.trial.Round(func() error {
						faults[i].do(o)
						return nil
					})
					if err != nil {
						t.Fatalf("%s: %v", faults[i].name, err)
					}
					t.Logf("%s: all well after %s", faults[i].name, time.Since(began).Round(time.Millisecond))
				}
			}
			t.Logf("%+v", o.trial.Tally())
		})
	}
}

// TestAccidents lets members and the lines between them fail for a while.
//
//keelson:ci
func TestAccidents(t *testing.T) { endure(t, accidents, onlyKeelson) }

// TestDiskFaults slows and stalls the syncs of members.
func TestDiskFaults(t *testing.T) { endure(t, diskFaults, onlyKeelson) }

// TestDiskFaultsBesideEtcd does so to the Keelson members of a mixed cluster.
func TestDiskFaultsBesideEtcd(t *testing.T) { endure(t, diskFaults, oneKeelson, twoKeelson) }

// TestLosses replaces members that are gone, and brings back one that has missed more than the log keeps.
func TestLosses(t *testing.T) { endure(t, losses, onlyKeelson) }
