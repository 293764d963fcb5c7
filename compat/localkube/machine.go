package localkube

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"keelson/compat/harness"
	"keelson/compat/upstream/netns"
)

// The addresses exist only inside the namespaces. Nothing has a default route.
const (
	bridgeAddress = "198.51.100.1" // RFC 5737
	podRange      = "10.244.0.0/16"
	serviceRange  = "10.96.0.0/16"
	registryHost  = "127.0.0.1:5000" // on each machine
)

// machinePath is the last word of a Machine.Command before the caller's.
const machinePath = "PATH=/opt/bin:/usr/sbin:/usr/bin"

// SharedDir is a directory that is the same on all machines.
const SharedDir = "/mnt/shared"

//go:embed machine.sh
var machineScript string

const containerdConfig = `version = 3
disabled_plugins = ["io.containerd.nri.v1.nri"]

[plugins."io.containerd.cri.v1.images"]
use_local_image_pull = true
pinned_images.sandbox = %q
registry.config_path = "/etc/containerd/certs.d"

[plugins."io.containerd.cri.v1.runtime"]
restrict_oom_score_adj = true  # root may lack CAP_SYS_RESOURCE
disable_apparmor = true  # containerd would load a profile into the host's kernel
cni.bin_dirs = ["/usr/lib/cni"]
containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", privileged_without_host_devices = true}
containerd.runtimes.test-handler = {runtime_type = "io.containerd.runc.v2", privileged_without_host_devices = true}
`

// Pods are routed, not bridged: kube-proxy would need br_netfilter for a bridge, which affects the host's bridges too.
const cniConfig = `{"cniVersion": "1.0.0", "name": "pods", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "ranges": [[{"subnet": %q}]], "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
`

// Machine is a set of namespaces and cgroups with a root directory, an address and a running containerd.
type Machine struct {
	Name, Address string
	Root          string // its root directory, as the caller sees it
	podRange      string
	supervisor    *Supervisor
	cgroups       []cgroup
	pid           string // of a process in its namespaces
}

// StartMachines starts node-1 to node-COUNT. They pull every image from `registry`, whatever host its name has.
// Requires: Workspace.PrepareNodes.
func (s *Supervisor) StartMachines(ctx context.Context, count int, registry http.Handler) ([]*Machine, error) {
	var machines []*Machine
	for i := 1; i <= count; i++ {
		name := fmt.Sprintf("node-%d", i)
		m := &Machine{Name: name, Address: fmt.Sprintf("198.51.100.%d", 10+i), Root: Path("machines", name),
			podRange: fmt.Sprintf("10.244.%d.0/24", i), supervisor: s}
		if err := m.boot(ctx); err != nil {
			return nil, err
		}
		machines = append(machines, m)
	}
	if err := connect(ctx, machines); err != nil {
		return nil, err
	}
	for _, m := range machines {
		if err := m.startContainerd(ctx, registry); err != nil {
			return nil, err
		}
	}
	return machines, nil
}

func (m *Machine) boot(ctx context.Context) error {
	parents, err := readCgroups(Path())
	if err != nil {
		return err
	}
	shared := Path("machines", "shared")
	script := []string{"bash", "-c", machineScript, "machine.sh", m.Name, m.Root, harness.ToolsDir(), shared}
	// The first directory is private, because images have setuid programs.
	err = errors.Join(os.MkdirAll(Path("machines"), 0o700), os.MkdirAll(m.Root, 0o755), os.MkdirAll(shared, 0o755))
	for _, parent := range parents {
		own := parent.child(m.Name)
		m.cgroups, script = append(m.cgroups, own), append(script, strings.Fields(own.Controllers)...)
		err = errors.Join(err, own.create())
	}
	if err != nil {
		return err
	}
	unshare := []string{"unshare", "--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--kill-child"}
	daemon, err := m.supervisor.Start(m.Name, slices.Concat(m.joinCgroups(), unshare, script)...)
	if err != nil {
		return err
	}
	m.pid = strconv.Itoa(daemon.Pid())
	err = m.supervisor.Await(ctx, m.Name, func() error {
		return harness.Expect(exists(filepath.Join(m.Root, "ready")), "its file systems are not mounted")
	})
	if err == nil && m.cgroups[0].unified() {
		err = m.cgroups[0].delegate()
		m.cgroups[0] = m.cgroups[0].child(leafCgroup)
	}
	return err
}

// joinCgroups is the start of a command line whose rest runs in the machine's cgroups.
func (m *Machine) joinCgroups() []string {
	command := []string{"sh", "-ec", `until [ "$1" = -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"`, "sh"}
	for _, c := range m.cgroups {
		command = append(command, c.Dir)
	}
	return append(command, "--")
}

// Command returns a command line that runs `command` on the machine. The test tools are on its PATH.
func (m *Machine) Command(command ...string) []string {
	return slices.Concat(m.joinCgroups(), []string{"nsenter", "--target=" + m.pid, "--net", "--mount", "--uts", "--ipc",
		"--cgroup", "--pid=/proc/" + m.pid + "/ns/pid_for_children", "env", "-i", "HOME=/root", machinePath}, command)
}

// Start runs a command on the machine that must not exit.
func (m *Machine) Start(name string, command ...string) error {
	_, err := m.supervisor.Start(m.Name+"-"+name, m.Command(command...)...)
	return err
}

// WriteFiles creates files, by their paths on the machine.
func (m *Machine) WriteFiles(files map[string]string) error { return writeFiles(m.Root, files) }

// connect joins the machines by a bridge in the caller's namespace, which reaches Services through the first one.
func connect(ctx context.Context, machines []*Machine) error {
	// A new namespace inherits the host's setting, and would return packets for unknown Services to their sender.
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("0"), 0o644); err != nil {
		return err
	}
	routesToPods := func(except *Machine) (routes string) {
		for _, m := range machines {
			if m != except {
				routes += fmt.Sprintf("route add %s via %s\n", m.podRange, m.Address)
			}
		}
		return routes
	}
	outside := fmt.Sprintf("link add name nodes up type bridge\naddress add %s/24 dev nodes\n", bridgeAddress)
	for _, m := range machines {
		outside += fmt.Sprintf("link add name %s master nodes up type veth peer name eth0 netns %s\n", m.Name, m.pid)
	}
	outside += routesToPods(nil) + fmt.Sprintf("route add %s via %s\n", serviceRange, machines[0].Address)
	_, err := Run(ctx, outside, "ip", "-batch", "-")
	for _, m := range machines {
		inside := fmt.Sprintf("link set lo up\nlink set eth0 up\naddress add %s/24 dev eth0\n", m.Address) + routesToPods(m)
		for _, destination := range []string{netns.Address, serviceRange} {
			inside += fmt.Sprintf("route add %s via %s\n", destination, bridgeAddress)
		}
		if err == nil {
			_, err = Run(ctx, inside, m.Command("ip", "-batch", "-")...)
		}
	}
	return err
}

func (m *Machine) startContainerd(ctx context.Context, registry http.Handler) error {
	listener, err := m.listen(registryHost)
	if err != nil {
		return err
	}
	go http.Serve(listener, registry)
	err = m.WriteFiles(map[string]string{
		"/etc/containerd/config.toml":                 fmt.Sprintf(containerdConfig, PauseImage),
		"/etc/containerd/certs.d/_default/hosts.toml": fmt.Sprintf("server = %[1]q\n[host.%[1]q]\n", "http://"+registryHost),
		"/etc/cni/net.d/10-pods.conflist":             fmt.Sprintf(cniConfig, m.podRange),
	})
	if err != nil {
		return err
	}
	// containerd's own error would come only with the first pod.
	const probe = "mkdir -p /tmp/l /tmp/u /tmp/w && unshare --mount mount -t overlay -o lowerdir=/tmp/l,upperdir=/tmp/u,workdir=/tmp/w none /tmp/l"
	if _, err := Run(ctx, probe, m.Command("sh")...); err != nil {
		return fmt.Errorf("cannot mount an overlay file system in %s; set TMPDIR to a directory on ext4, XFS or Btrfs: %w",
			filepath.Dir(Path()), err)
	}
	if err := m.Start("containerd", "containerd"); err != nil {
		return err
	}
	return m.supervisor.Await(ctx, m.Name+"-containerd", func() error {
		_, err := Run(ctx, "", m.Command("test", "-S", "/run/containerd/containerd.sock")...)
		return err
	})
}

// listen opens a port in the machine's network namespace.
func (m *Machine) listen(address string) (net.Listener, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer own.Close()
	target, err := os.Open("/proc/" + m.pid + "/ns/net")
	if err != nil {
		return nil, err
	}
	defer target.Close()
	if err := unix.Setns(int(target.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, os.NewSyscallError("setns", err)
	}
	listener, err := net.Listen("tcp", address)
	if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(err) // other goroutines must not run on this thread
	}
	return listener, err
}
