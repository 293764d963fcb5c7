package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"keelson/compat/figures"
)

// awaitIdle waits up to 30 s for the work that the processes have deferred, and gives its CPU time.
func awaitIdle(pids []int) (time.Duration, error) {
	quiet := figures.DeferredWorkInterval
	if *short {
		quiet = figures.IdleStep
	}
	return figures.AwaitIdle(pids, quiet, 30*time.Second)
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
