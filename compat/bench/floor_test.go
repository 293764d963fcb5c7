package main

import (
	"math"
	"testing"

	"keelson/compat/harness"
)

// With bytes as the cost, a floor counts how often each value crosses a socket or reaches a disk.
func TestFloorsCountEachCopy(t *testing.T) {
	const value = 1 << 20
	sockets, disks := func(in, out int) float64 { return float64(in+out) / value }, func(n int) float64 { return float64(n) / value }
	const replicated = 1 + 2*2.0/3 + 2*2 + 3 // received, forwarded, appended, synced
	for members, create := range map[int]float64{1: 2, 3: replicated} {
		got := floors(shape{members: members, valueBytes: value}, 1000, sockets, disks)
		for phase, want := range map[string]float64{
			"create": create, loneCreate: create, "get": 1, loneGet: 1, "list": 1000, "watch": 2 + create/watcherCount} {
			if math.Abs(got[phase]/want-1) > 0.01 {
				t.Errorf("%d members, %s: %v, want %v", members, phase, got[phase], want)
			}
		}
	}
}

func TestFloorMeterMeasures(t *testing.T) {
	m := floorMeter{directory: t.TempDir(), files: harness.MustValue(harness.NewTLS(t.TempDir()))(t)}
	if least := min(m.exchange(1<<20, smallMessage), m.exchange(smallMessage, 1<<20), m.sync(4096)); least <= 0 || m.err != nil {
		t.Errorf("%v seconds, error %v", least, m.err)
	}
}
