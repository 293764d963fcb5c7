package localkube

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"keelson/compat/harness"
)

// MemoryCgroup counts the memory of the processes in it, as that of a container is counted. It sets no limit.
type MemoryCgroup struct{ parent, own cgroup }

// NewMemoryCgroup creates a child of the caller's cgroup. That needs root, or a delegated cgroup.
func NewMemoryCgroup(name string) (*MemoryCgroup, error) {
	parents, err := ownCgroups()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(parents, func(c cgroup) bool {
		return c.unified() || slices.Contains(strings.Split(c.Controllers, ","), "memory")
	})
	if i < 0 {
		return nil, errors.New("no cgroup hierarchy has the memory controller")
	}
	m := &MemoryCgroup{parents[i], parents[i].child(name)}
	if err := errors.Join(m.parent.checkControllers(), m.own.create()); err != nil {
		return nil, errors.Join(err, m.Remove())
	}
	if err := m.parent.delegate(); err != nil {
		return nil, errors.Join(err, m.Remove())
	}
	return m, nil
}

// Before gives the words that make a command start in the cgroup, for harness.Options.Before.
func (m *MemoryCgroup) Before() []string {
	return []string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(m.own.Dir, "cgroup.procs")}
}

// WorkingSetBytes is what the kubelet compares with its eviction thresholds: all memory but the inactive page cache.
func (m *MemoryCgroup) WorkingSetBytes() (float64, error) {
	usageFile, inactiveName := "memory.usage_in_bytes", "total_inactive_file"
	if m.own.unified() {
		usageFile, inactiveName = "memory.current", "inactive_file"
	}
	usageText, statistics := m.own.read(usageFile), m.own.read("memory.stat")
	i := slices.Index(statistics, inactiveName)
	if len(usageText) != 1 || i < 0 {
		return 0, fmt.Errorf("%s has no %s or no %s", m.own.Dir, usageFile, inactiveName)
	}
	usage, usageErr := strconv.ParseFloat(usageText[0], 64)
	inactive, inactiveErr := strconv.ParseFloat(statistics[i+1], 64)
	return max(0, usage-inactive), errors.Join(usageErr, inactiveErr)
}

// Remove waits for its processes, which the caller must have ended.
func (m *MemoryCgroup) Remove() error {
	return errors.Join(harness.Poll(time.Minute, func() error { return removeCgroupTree(m.own.Dir) }), m.parent.undelegate())
}
