package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// cpuTime is the time that the processes have spent on a processor, including their threads that have ended.
func cpuTime(pids []int) (time.Duration, error) {
	var total time.Duration
	for _, pid := range pids {
		var spent unix.Timespec
		clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) computes it
		if err := unix.ClockGettime(clock, &spent); err != nil {
			return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
		}
		total += time.Duration(spent.Nano())
	}
	return total, nil
}

// awaitIdle waits until each process uses under 3 % of a core on average, or for 30 s. It gives the CPU time that
// they spent before they were idle.
func awaitIdle(pids []int) (time.Duration, error) {
	const step, limit = 200 * time.Millisecond, 30 * time.Second
	idle := time.Duration(len(pids)) * step * 3 / 100
	first, err := cpuTime(pids)
	last := first
	for end := time.Now().Add(limit); err == nil && time.Now().Before(end); {
		time.Sleep(step)
		var now time.Duration
		if now, err = cpuTime(pids); now-last < idle {
			break
		}
		last = now
	}
	return last - first, err
}

// memoryMiB gives the resident memory of a process, and the part of it that is not backed by a file.
func memoryMiB(pid int) (resident, anon float64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0, err
	}
	if resident, err = statusMiB(string(text), "VmRSS"); err != nil {
		return 0, 0, err
	}
	anon, err = statusMiB(string(text), "RssAnon")
	return resident, anon, err
}

func statusMiB(status, name string) (float64, error) {
	for line := range strings.Lines(status) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == name+":" {
			kib, err := strconv.ParseFloat(fields[1], 64)
			return kib / 1024, err
		}
	}
	return 0, fmt.Errorf("the process has no %s; it may have exited", name)
}

// watchMemory samples the members' anonymous memory, across restarts, until the returned function is called. That
// gives the most MiB that one member had.
func watchMemory(t *target) func() float64 {
	stop, result := make(chan struct{}), make(chan float64)
	go func() {
		peak := 0.0
		for {
			for _, pid := range t.pids() {
				if _, anon, err := memoryMiB(pid); err == nil { // fails while a member is down
					peak = max(peak, anon)
				}
			}
			select {
			case <-stop:
				result <- peak
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	}()
	return sync.OnceValue(func() float64 {
		close(stop)
		return <-result
	})
}
