package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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

func peakResidentMiB(pid int) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	return statusMiB(string(text), "VmHWM")
}

// mappedMiB is how much a process has read from the files below a directory by mapping them, as etcd does.
func mappedMiB(pid int, directory string) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps", pid))
	if err != nil {
		return 0, err
	}
	sum := 0.0
	for _, mapping := range strings.Split(string(text), " "+directory+"/")[1:] {
		resident, err := statusMiB(mapping, "Rss")
		if err != nil {
			return 0, err
		}
		sum += resident
	}
	return sum, nil
}

// readToLoadMiB is how much a program reads to print its version: mainly the headers of its shared libraries. Like the
// program itself, they are no part of a store.
func readToLoadMiB(program string) (float64, error) {
	// The shell's counters include those of a child that has ended.
	text, err := exec.Command("sh", "-c", `"$0" --version >/dev/null && cat /proc/$$/io`, program).Output()
	if err != nil {
		return 0, fmt.Errorf("%s --version: %w", program, err)
	}
	bytes, err := namedNumber(string(text), "rchar")
	return bytes / (1 << 20), err
}

func statusMiB(status, name string) (float64, error) {
	kib, err := namedNumber(status, name)
	return kib / 1024, err
}

// namedNumber finds the line "NAME: NUMBER" in a file of /proc.
func namedNumber(text, name string) (float64, error) {
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == name+":" {
			return strconv.ParseFloat(fields[1], 64)
		}
	}
	return 0, fmt.Errorf("the process has no %s; it may have exited", name)
}

// counters are what the kernel has counted for some processes.
type counters struct {
	wakeUps float64 // times that one of the present threads has slept
	faults  float64 // of pages, without I/O
	read    float64 // MiB from files, pipes and, by read(2), sockets
}

func (c counters) since(earlier counters) counters {
	return counters{c.wakeUps - earlier.wakeUps, c.faults - earlier.faults, c.read - earlier.read}
}

// readCounters counts nothing for a process or thread that has ended.
func readCounters(pids []int) (sum counters) {
	number := func(path, name string) float64 {
		text, _ := os.ReadFile(path)
		value, _ := namedNumber(string(text), name)
		return value
	}
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // fails only for a malformed pattern
		for _, thread := range threads {
			sum.wakeUps += number(thread, "voluntary_ctxt_switches")
		}
		sum.faults += float64(figures.MinorFaults(pid))
		sum.read += number(fmt.Sprintf("/proc/%d/io", pid), "rchar") / (1 << 20)
	}
	return sum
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
