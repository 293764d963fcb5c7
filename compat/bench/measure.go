package main

import (
	"slices"
	"time"

	"keelson/compat/figures"
)

// sample is one phase on one server.
type sample struct {
	ops     float64 // how many operations the phase counts
	seconds float64 // wall time
	cpu     float64 // seconds that all its servers spent on a processor
	rss     float64 // MiB resident at the end of the phase, in all of them
	p50     float64 // milliseconds
	p90     float64
	p99     float64
	worst   float64
	whole   float64 // cpu before another load's own cost was taken off it; 0: nothing was
	beside  float64 // operations per second of another load
	// CPU seconds of the database server under it
	database float64
	// Of compactions: slices of removal, and those of more than a millisecond.
	slices, longSlices float64
	anon               float64    // MiB of anonymous memory at the end of the phase, in the largest member
	peakAnon           float64    // the most that was seen during it
	written            float64    // MiB that reached the block device
	share              float64    // of an open loop: the percentage of the offered operations that succeeded
	failed             float64    // of disks: requests that did not succeed
	worstWithout       float64    // of a compaction: `worst` of the same load without one
	p99AfterResponse   float64    // of paced events, in milliseconds from the response to their update
	workingSet         float64    // MiB at the end of the phase, as the kubelet counts them
	peakResident       float64    // MiB, since the start of the process
	counters                      // of all members
	serial             serialTime // of the first member
}

func (s sample) rate() float64     { return s.ops / s.seconds }
func (s sample) cpuMicro() float64 { return s.cpu * 1e6 / s.ops }

func (s sample) databaseMicro() float64 { return s.database * 1e6 / s.ops }

// meter measures one phase of the processes of one target.
type meter struct {
	pids   []int
	before time.Duration
	serial serialTime
	counts counters
	start  time.Time
}

func startMeter(pids []int) (*meter, error) {
	before, err := figures.CPUTime(pids)
	return &meter{pids: pids, before: before, serial: readSerialTime(pids[0]), counts: readCounters(pids), start: time.Now()}, err
}

// stop ends the phase; `latencies` are those of its calls, in any order.
func (m *meter) stop(ops int, latencies []time.Duration) (sample, error) {
	s := sample{ops: float64(ops), seconds: time.Since(m.start).Seconds()}
	after, err := figures.CPUTime(m.pids)
	if err != nil {
		return s, err
	}
	s.cpu = (after - m.before).Seconds()
	serial := readSerialTime(m.pids[0])
	s.serial = serialTime{serial.log - m.serial.log, serial.apply - m.serial.apply}
	s.counters = readCounters(m.pids).since(m.counts)
	for _, pid := range m.pids {
		resident, anon, err := memoryMiB(pid)
		if err != nil {
			return s, err
		}
		s.rss, s.anon = s.rss+resident, max(s.anon, anon)
	}
	s.took(latencies)
	return s, nil
}

func (s *sample) took(latencies []time.Duration) {
	slices.Sort(latencies)
	s.p50, s.p90, s.p99, s.worst = quantile(latencies, .5), quantile(latencies, .9), quantile(latencies, .99), quantile(latencies, 1)
}

// quantile of a sorted list, in milliseconds.
func quantile(sorted []time.Duration, q float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[int(q*float64(len(sorted)-1))].Seconds() * 1e3
}

func mean(values []float64) float64 {
	sum := 0.0
	for _, value := range values {
		sum += value
	}
	return sum / float64(len(values))
}
