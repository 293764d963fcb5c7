package figures

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// IdleStep is how often AwaitIdle looks.
	IdleStep = 200 * time.Millisecond
	// DeferredWorkInterval is longer than Keelson's checkpoint interval.
	DeferredWorkInterval = 3 * time.Second

	clockTick = 10 * time.Millisecond // the unit of /proc/PID/stat
)

// CPUTime is the time that the processes have spent on a processor, including their threads that have ended.
func CPUTime(pids []int) (time.Duration, error) {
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

// AwaitIdle waits until the processes have each used under 3 % of a core for the time `quiet`, or until the limit. It
// gives the CPU time that they spent while they were not idle.
func AwaitIdle(pids []int, quiet, limit time.Duration) (time.Duration, error) {
	idle := time.Duration(len(pids)) * IdleStep * 3 / 100
	last, err := CPUTime(pids)
	var busy time.Duration
	for start, since := time.Now(), time.Now(); err == nil && time.Since(since) < quiet && time.Since(start) < limit; {
		time.Sleep(IdleStep)
		var now time.Duration
		if now, err = CPUTime(pids); now-last >= idle {
			busy, since = busy+now-last, time.Now()
		}
		last = now
	}
	return busy, err
}

// Usage is what a process and its descendants have used so far, including those that have ended.
type Usage struct {
	CPU         time.Duration
	MemoryBytes float64 // resident now; a page that several processes share counts in part
}

// TreeUsage fails if the process itself has ended.
func TreeUsage(pid int) (Usage, error) {
	cpu, err := CPUTime([]int{pid})
	if err != nil {
		return Usage{}, err
	}
	total := Usage{
		CPU:         cpu + endedChildrenCPU(pid),
		MemoryBytes: proportionalSetSize(pid),
	}
	for _, child := range children(pid) {
		used, _ := TreeUsage(child) // one that has just ended counts for its parent from now on
		total.CPU += used.CPU
		total.MemoryBytes += used.MemoryBytes
	}
	return total, nil
}

func children(pid int) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // fails only for a malformed pattern
	for _, list := range lists {
		text, _ := os.ReadFile(list) // the thread may have ended
		for word := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(word); err == nil {
				pids = append(pids, child)
			}
		}
	}
	return pids
}

// statField gives a field of /proc/PID/stat by its number in proc(5), or 0 for a process that has ended.
func statField(pid, number int) int {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	// The name may have spaces. What follows it begins with the third field.
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	if len(fields) <= number-3 {
		return 0
	}
	value, _ := strconv.Atoi(fields[number-3])
	return value
}

func endedChildrenCPU(pid int) time.Duration {
	const cutime, cstime = 16, 17
	return time.Duration(statField(pid, cutime)+statField(pid, cstime)) * clockTick
}

// MinorFaults counts the page faults of a process that needed no I/O.
func MinorFaults(pid int) int {
	const minflt = 10
	return statField(pid, minflt)
}

// proportionalSetSize is in bytes, and 0 for a process that has ended.
func proportionalSetSize(pid int) float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	kibibytes, _ := strconv.ParseFloat(firstGroup(`(?m)^Pss:\s*(\d+)`, text), 64)
	return kibibytes * 1024
}
