package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"keelson/compat/figures"
)

// serialTime is the CPU time of the two threads through which every write of a Keelson member passes. It is zero for
// other servers.
type serialTime struct{ log, apply time.Duration }

func readSerialTime(pid int) (spent serialTime) {
	threads := map[string]*time.Duration{"log": &spent.log, "apply": &spent.apply}
	tasks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	for _, task := range tasks {
		name, _ := os.ReadFile(task + "/comm") // the thread may have ended
		if total := threads[strings.TrimSpace(string(name))]; total != nil {
			counters, _ := os.ReadFile(task + "/schedstat")
			_, _ = fmt.Sscan(string(counters), total)
		}
	}
	return spent
}

// ceilingNotes give the rate of creates that each Keelson could not exceed on any number of cores.
func (r *runner) ceilingNotes() (notes []string) {
	for _, c := range r.contenders {
		log := r.medianOf("create", c.name, func(s sample) float64 { return s.serial.log.Seconds() / s.ops })
		apply := r.medianOf("create", c.name, func(s sample) float64 { return s.serial.apply.Seconds() / s.ops })
		if log > 0 {
			notes = append(notes, fmt.Sprintf("%s: a create takes %s µs of the log thread and %s µs of the apply thread, "+
				"a ceiling of %s per second on any number of cores.",
				displayName(c.name), figures.Number(log*1e6), figures.Number(apply*1e6), count(int(1e-3/max(log, apply))*1000)))
		}
	}
	return notes
}
