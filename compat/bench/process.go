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

// awaitIdle waits until the processes have each used under 3 % of a core for longer than Keelson's checkpoint
// interval, or for 30 s. It gives the CPU time that they spent while they were not idle.
func awaitIdle(pids []int) (time.Duration, error) {
	const step, limit = 200 * time.Millisecond, 30 * time.Second
	quiet := 3 * time.Second
	if *short {
		quiet = step
	}
	idle := time.Duration(len(pids)) * step * 3 / 100
	last, err := cpuTime(pids)
	var busy time.Duration
	for start, since := time.Now(), time.Now(); err == nil && time.Since(since) < quiet && time.Since(start) < limit; {
		time.Sleep(step)
		var now time.Duration
		if now, err = cpuTime(pids); now-last >= idle {
			busy, since = busy+now-last, time.Now()
		}
		last = now
	}
	return busy, err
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
