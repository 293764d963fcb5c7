package localkube

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"keelson/compat/harness"
)

const (
	cgroupMounts = "/sys/fs/cgroup"
	cgroupsFile  = "cgroups.json" // in a workspace
	// leafCgroup holds the processes of its parent. On cgroup v2, a cgroup that gives controllers to its children
	// cannot have any itself.
	leafCgroup = "keelson-processes"
)

// cgroup is a cgroup in one hierarchy.
type cgroup struct {
	Dir         string
	Controllers string // of a v1 hierarchy, such as "cpu,cpuacct"; empty on v2
}

func (c cgroup) unified() bool { return c.Controllers == "" }

// ownCgroups finds the cgroups of this process. With both versions mounted, v1 has the controllers.
func ownCgroups() (own []cgroup, err error) {
	var mount unix.Statfs_t
	if err := unix.Statfs(cgroupMounts, &mount); err != nil {
		return nil, fmt.Errorf("%s: %w", cgroupMounts, err)
	}
	membership, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	for _, line := range strings.Split(strings.TrimSpace(string(membership)), "\n") {
		fields := strings.SplitN(line, ":", 3)
		c := cgroup{Controllers: fields[1]}
		hierarchy := filepath.Join(cgroupMounts, strings.TrimPrefix(c.Controllers, "name="))
		if c.unified() != (mount.Type == unix.CGROUP2_SUPER_MAGIC) || !exists(hierarchy) {
			continue
		}
		c.Dir = filepath.Join(hierarchy, strings.TrimSuffix(fields[2], leafCgroup))
		if !exists(c.Dir) { // a container without a cgroup namespace has its own cgroup mounted there
			c.Dir = hierarchy
		}
		own = append(own, c)
	}
	return own, harness.Expect(len(own) > 0, "no hierarchy is mounted at %s", cgroupMounts)
}

// createCgroups creates a child of each of the caller's cgroups, and records them in the workspace first.
func createCgroups(workspace string) error {
	parents, err := ownCgroups()
	if err != nil {
		return err
	}
	var children []cgroup
	for _, parent := range parents {
		if err := parent.checkControllers(); err != nil {
			return err
		}
		children = append(children, parent.child(filepath.Base(workspace)))
	}
	record, err := json.Marshal(children)
	if err == nil {
		err = os.WriteFile(filepath.Join(workspace, cgroupsFile), record, 0o600)
	}
	for i, child := range children {
		if err == nil {
			err = errors.Join(child.create(), parents[i].delegate(), child.delegate(), child.setCPUWeight())
		}
	}
	return err
}

func readCgroups(workspace string) (cgroups []cgroup, err error) {
	record, err := os.ReadFile(filepath.Join(workspace, cgroupsFile))
	if err != nil || len(record) == 0 { // an empty file: the program was killed before it created any
		return nil, err
	}
	return cgroups, json.Unmarshal(record, &cgroups)
}

func removeCgroups(workspace string) error {
	cgroups, err := readCgroups(workspace)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, c := range cgroups {
		// The processes of a killed run may still be exiting.
		err = errors.Join(err, harness.Poll(time.Minute, func() error { return removeCgroupTree(c.Dir) }),
			cgroup{filepath.Dir(c.Dir), c.Controllers}.undelegate())
	}
	return err
}

func removeCgroupTree(dir string) error {
	if !exists(dir) {
		return nil
	}
	for _, child := range subdirectories(dir) {
		if err := removeCgroupTree(child); err != nil {
			return err
		}
	}
	// A process that was frozen for an update of its container does not die until it is thawed.
	_ = cgroup{Dir: dir}.write("freezer.state", "THAWED")
	return os.Remove(dir)
}

func (c cgroup) child(name string) cgroup { return cgroup{filepath.Join(c.Dir, name), c.Controllers} }

func (c cgroup) create() error {
	if err := os.Mkdir(c.Dir, 0o755); err != nil {
		return err
	}
	if !slices.Contains(strings.Split(c.Controllers, ","), "cpuset") {
		return nil
	}
	parent := c.child("..") // a new v1 cpuset is empty, and admits no process
	return errors.Join(c.write("cpuset.cpus", strings.Join(parent.read("cpuset.cpus"), "")),
		c.write("cpuset.mems", strings.Join(parent.read("cpuset.mems"), "")))
}

// setCPUWeight lets all nodes together compete as eight threads do. With the default of one, the control plane and
// the tests would starve the kubelets.
func (c cgroup) setCPUWeight() error {
	for file, weight := range map[string]string{"cpu.shares": "8192", "cpu.weight": "800"} { // v1 and v2
		if exists(filepath.Join(c.Dir, file)) {
			return c.write(file, weight)
		}
	}
	return nil
}

func (c cgroup) checkControllers() error {
	for _, name := range []string{"cpu", "memory", "pids"} {
		if c.unified() && !slices.Contains(c.read("cgroup.controllers"), name) {
			return fmt.Errorf("%s has no %s controller; put `systemd-run --scope -p Delegate=yes` before the command", c.Dir, name)
		}
	}
	return nil
}

// delegate gives the controllers of a v2 cgroup to its children. If processes prevent that, they move to a leaf,
// where the cgroup's limits still apply to them.
func (c cgroup) delegate() error {
	if !c.unified() {
		return nil
	}
	return harness.Poll(10*time.Second, func() error { // a process may have forked during the move
		err := c.setControllers("+")
		if !errors.Is(err, syscall.EBUSY) && !errors.Is(err, syscall.EOPNOTSUPP) {
			return harness.Permanent(err)
		}
		leaf := c.child(leafCgroup)
		return errors.Join(err, os.MkdirAll(leaf.Dir, 0o755), c.moveProcesses(leaf))
	})
}

// undelegate moves the processes back, unless another cluster or program has cgroups there.
func (c cgroup) undelegate() error {
	leaf := c.child(leafCgroup)
	if !exists(leaf.Dir) || len(subdirectories(c.Dir)) > 1 {
		return nil
	}
	return harness.Poll(10*time.Second, func() error {
		return errors.Join(c.setControllers("-"), leaf.moveProcesses(c), os.Remove(leaf.Dir))
	})
}

// setControllers enables ("+") or disables ("-") all controllers for the children.
func (c cgroup) setControllers(sign string) error {
	var changes []string
	for _, name := range c.read("cgroup.controllers") {
		changes = append(changes, sign+name)
	}
	return c.write("cgroup.subtree_control", strings.Join(changes, " "))
}

func (c cgroup) moveProcesses(to cgroup) error {
	for _, pid := range c.read("cgroup.procs") {
		if err := to.write("cgroup.procs", pid); err != nil && !errors.Is(err, syscall.ESRCH) {
			return err
		}
	}
	return nil
}

// read returns the words of a control file, or none if it cannot be read.
func (c cgroup) read(file string) []string {
	content, _ := os.ReadFile(filepath.Join(c.Dir, file))
	return strings.Fields(string(content))
}

func (c cgroup) write(file, value string) error {
	return os.WriteFile(filepath.Join(c.Dir, file), []byte(value), 0o644)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
