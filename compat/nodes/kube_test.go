package nodes

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/localkube/registry"
)

// requestLoop prints a line for each request to the Service, by its name in DNS.
const requestLoop = `while sleep 0.1; do timeout 10 wget -q -O /dev/null http://web/passwd && echo answered || echo failed; done`

// cluster is a running `./dev kube`.
type cluster struct {
	*testing.T
	dir       string
	workspace string
	process   *harness.Daemon
}

func dev() string { return filepath.Join(harness.Root(), "dev") }

func startCluster(t *testing.T, dir string, arguments ...string) *cluster {
	t.Helper()
	log := filepath.Join(t.TempDir(), "kube.log")
	c := &cluster{T: t, dir: dir}
	command := []string{"sh", "-c", `umask 077; exec nohup "$@"`, "sh", dev(), "kube", "--dir=" + dir}
	c.process = harness.MustValue(harness.StartDaemon(append(command, arguments...), log))(t)
	t.Cleanup(func() { harness.Must(t, c.process.Stop(harness.Timeout)) })
	harness.Must(t, harness.Poll(stepTimeout, func() error {
		exited := c.process.Err()
		output := string(harness.MustValue(os.ReadFile(log))(t))
		if exited != nil {
			t.Fatalf("%v\n%s", exited, output)
		}
		return harness.Expect(strings.Contains(output, "The cluster is ready"), "%s", output)
	}))
	c.workspace = harness.MustValue(os.Readlink(filepath.Join(dir, "workspace")))(t)
	return c
}

func (c *cluster) kubeconfig() string { return filepath.Join(c.dir, "kubeconfig") }

func (c *cluster) kubectl(arguments ...string) string {
	c.Helper()
	command := []string{filepath.Join(harness.ToolsDir(), "kubectl"), "--kubeconfig=" + c.kubeconfig()}
	return harness.MustValue(localkube.Run(c.Context(), "", append(command, arguments...)...))(c)
}

func (c *cluster) swap(backend harness.Kind) (string, error) {
	return localkube.Run(c.Context(), "", dev(), "kube", "swap", string(backend), "--dir="+c.dir)
}

// leftovers lists the workspace and its cgroups, if they exist.
func (c *cluster) leftovers() []string {
	found, _ := localkube.Run(c.Context(), "", "find", "/sys/fs/cgroup", "-name", filepath.Base(c.workspace), "-prune") // others come and go
	workspace, _ := filepath.Glob(c.workspace)
	return append(strings.Fields(found), workspace...)
}

// interrupt presses Ctrl-C.
func (c *cluster) interrupt() {
	c.Helper()
	harness.Must(c, syscall.Kill(c.process.Pid(), syscall.SIGINT))
	harness.Await(c, "the exit", func() bool { return c.process.Err() != nil })
	if _, err := os.Stat(c.dir); !c.process.Succeeded() || len(c.leftovers()) > 0 || err == nil {
		c.Errorf("%s; left behind: %v, and %s: %v", c.process.Ending(), c.leftovers(), c.dir, err)
	}
}

func TestSwapWhilePodsRun(t *testing.T) {
	t.Parallel()
	harness.MustValue(prepare())(t)
	c := startCluster(t, filepath.Join(t.TempDir(), "kube"), "etcd")
	c.kubectl("create", "deployment", "web", "--image=busybox", "--replicas=2", "--", "httpd", "-f", "-h", "/etc")
	c.kubectl("expose", "deployment", "web", "--port=80")
	c.kubectl("rollout", "status", "deployment/web")
	c.kubectl("run", "client", "--image=busybox", "--", "sh", "-c", "until wget -q -O /dev/null http://web/passwd; do sleep 1; done 2>/dev/null; "+requestLoop)
	c.kubectl("wait", "pod/client", "--for=condition=Ready", "--timeout="+stepTimeout.String())
	answers := func() int { return strings.Count(c.kubectl("logs", "client"), "answered") }
	harness.Await(t, "the first answer", func() bool { return answers() > 0 })
	pods := func() string {
		return c.kubectl("get", "pods", "--all-namespaces", "--output=custom-columns=:.metadata.uid,:.status.containerStatuses[*].containerID")
	}
	podsBefore := pods()

	writer := createConfigMaps(t, c.kubeconfig())
	for _, backend := range []harness.Kind{harness.Native, harness.Postgres, harness.MySQL, harness.Etcd, harness.SQLite} {
		output := harness.MustValue(c.swap(backend))(t)
		if !regexp.MustCompile(`to ` + string(backend) + `\. Writes paused for [0-9.]+ s`).MatchString(output) {
			t.Errorf("no report of the pause: %s", output)
		}
		t.Log(output[strings.Index(output, "Moved"):])
		if stores, _ := filepath.Glob(filepath.Join(c.workspace, "store*")); len(stores) != 1 || !strings.HasSuffix(stores[0], string(backend)) {
			t.Errorf("the cluster has the stores %v, expected only %s", stores, backend)
		}
		acknowledged, _ := writer.results(t)
		expectWrites(t, acknowledged, c.kubectl("get", "configmaps", "--output=name"))
		before := answers()
		harness.Await(t, "a further answer", func() bool { return answers() > before })
	}
	writer.stop()
	if log := c.kubectl("logs", "client"); strings.Trim(strings.ReplaceAll(log, "answered", ""), "\n") != "" {
		t.Errorf("the Service did not answer every request: %s", strings.ReplaceAll(log, "answered\n", ""))
	}
	if podsAfter := pods(); podsAfter != podsBefore {
		t.Errorf("pods or containers were replaced:\n%s\n%s", podsBefore, podsAfter)
	}
	// The watches of the controllers and the kubelets must have survived too.
	c.kubectl("scale", "deployment/web", "--replicas=3")
	c.kubectl("rollout", "status", "deployment/web", "--timeout="+stepTimeout.String())
	c.interrupt()
}

// hostSysctls returns the settings of the host that kubelets, kube-proxy and CNI plugins are known to change.
func hostSysctls(t *testing.T) string {
	return harness.MustValue(localkube.Run(t.Context(), "", "sh", "-c", "cd /proc/sys; grep -rs . vm/overcommit_memory vm/panic_on_oom "+
		"kernel/panic* kernel/keys kernel/hostname net/bridge net/ipv4/conf/all net/netfilter/nf_conntrack_[mt]*; ls /sys/class/net"))(t)
}

// It is not parallel, because any new cluster removes the leftovers.
func TestIsolationAndCleanupAfterKill(t *testing.T) {
	image, sysctls, dir := harness.MustValue(prepare())(t), hostSysctls(t), filepath.Join(t.TempDir(), "kube")
	first := startCluster(t, dir, "kine")
	harness.Must(t, syscall.Kill(first.process.Pid(), syscall.SIGHUP)) // it runs under nohup, and with umask 077
	first.kubectl("run", "host", "--image=busybox", `--overrides={"spec": {"hostNetwork": true, "securityContext": {"runAsUser": 1000}}}`,
		"--", "sleep", "inf")
	first.kubectl("wait", "pod/host", "--for=condition=Ready", "--timeout="+stepTimeout.String())
	if routes := first.kubectl("exec", "host", "--", "ip", "route"); strings.Contains(routes, "default") || !strings.Contains(routes, "10.244.") {
		t.Errorf("a node has the routes\n%s", routes)
	}
	if now := hostSysctls(t); now != sysctls {
		t.Errorf("the host's settings changed from\n%s\nto\n%s", sysctls, now)
	}
	own := string(harness.MustValue(os.ReadFile("/proc/self/cgroup"))(t))
	for _, path := range first.leftovers() {
		if parent, ok := strings.CutPrefix(filepath.Dir(path), "/sys/fs/cgroup"); ok && !isOwnCgroup(own, parent) {
			t.Errorf("%s is not below the caller's cgroups:\n%s", path, own)
		}
	}
	if _, err := localkube.Run(t.Context(), "", dev(), "kube", "--dir="+dir); err == nil || !strings.Contains(err.Error(), "a cluster is running") {
		t.Errorf("a second cluster in the same directory: %v", err)
	}
	harness.MustValue(first.swap(harness.Postgres))(t)

	first.process.Kill()
	if len(first.leftovers()) < 2 {
		t.Fatalf("the kill left only %v", first.leftovers())
	}
	if _, err := first.swap(harness.Native); err == nil || !strings.Contains(err.Error(), "no cluster is ready") {
		t.Errorf("a swap without a cluster: %v", err)
	}
	second := startCluster(t, dir, "memory", "--image="+image)
	if found := first.leftovers(); len(found) > 0 {
		t.Errorf("the second run did not remove %v", found)
	}
	harness.MustValue(second.swap(harness.Native))(t)
	names := harness.MustValue(registry.New(t.TempDir()).Load(image))(t)
	second.kubectl("run", "loaded", "--image="+names[0])
	second.kubectl("wait", "pod/loaded", "--for=condition=Ready", "--timeout="+stepTimeout.String())
	second.interrupt()
}

// isOwnCgroup reports whether a path below /sys/fs/cgroup is in the text of /proc/self/cgroup.
func isOwnCgroup(membership, path string) bool {
	return slices.ContainsFunc(strings.Fields(membership), func(line string) bool {
		fields := strings.SplitN(line, ":", 3)
		own := filepath.Join("/", strings.TrimPrefix(fields[1], "name="), fields[2])
		return own == filepath.Join("/", path) || filepath.Dir(own) == filepath.Join("/", path) && strings.HasSuffix(own, "/keelson-processes")
	})
}
