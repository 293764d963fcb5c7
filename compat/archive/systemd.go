package archive

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// BootedHost is a Debian whose process 1 is systemd. It has a network of its own, with only the loopback interface.
type BootedHost struct {
	Host
	t     testing.TB
	enter []string // the words before a command there
}

// systemd takes over the control group in which it starts, so that is a new one, and the only one that it can see.
// All its processes end with unshare.
const boot = `echo $$ >"$0/cgroup.procs"
	exec unshare --cgroup --pid --kill-child --mount-proc sh -ec 'mount -t cgroup2 cgroup2 /sys/fs/cgroup; mount -t tmpfs tmpfs /run
		exec systemd-nspawn --quiet --boot --directory="$0" --register=no --keep-unit --private-network \
			--link-journal=no --resolv-conf=off --console=pipe' "$1"`

// Boot installs and starts this machine's release of Debian. The test must have a mount namespace of its own.
func Boot(t testing.TB) *BootedHost {
	t.Helper()
	host := &BootedHost{Host: Host(filepath.Join(t.TempDir(), "root")), t: t}
	harness.Execute(t, filepath.Join(harness.Root(), "deploy/image/fresh_debian"), string(host.Host), "--include=systemd-sysv,procps")
	host.Write(t, "/etc/hosts", "127.0.0.1 localhost\n")

	log, group := filepath.Join(t.TempDir(), "nspawn.log"), newControlGroup(t)
	container := harness.MustValue(harness.StartDaemon([]string{"sh", "-ec", boot, group, string(host.Host)}, log))(t)
	t.Cleanup(container.Kill)
	harness.Eventually(t, func() error {
		if container.Err() != nil {
			t.Fatalf("%v\n%s", container.Err(), harness.MustValue(os.ReadFile(log))(t))
		}
		pid, err := os.ReadFile(filepath.Join(group, "payload/init.scope/cgroup.procs"))
		if err != nil || len(pid) == 0 {
			return errors.Join(errors.New("systemd has not started"), err)
		}
		host.enter = []string{"nsenter", "--all", "--target", strings.Fields(string(pid))[0],
			"env", "-i", "--chdir=/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
		return host.Try("systemctl is-active multi-user.target")
	})
	return host
}

// newControlGroup returns the folder of an empty group of version 2, which is removed after the test.
func newControlGroup(t testing.TB) string {
	mount := t.TempDir()
	harness.Must(t, syscall.Mount("cgroup2", mount, "cgroup2", 0, ""))
	t.Cleanup(func() { harness.Must(t, syscall.Unmount(mount, syscall.MNT_DETACH)) })
	group := harness.MustValue(os.MkdirTemp(mount, "keelson-test-"))(t)
	t.Cleanup(func() {
		harness.Must(t, harness.Poll(time.Minute, func() error { // its last processes may still be exiting
			return exec.Command("find", group, "-depth", "-type", "d", "-delete").Run()
		}))
	})
	return group
}

func (h *BootedHost) shell(script string) []string {
	return slices.Concat(h.enter, []string{"bash", "-eo", "pipefail", "-c", script})
}

// Run runs a script there, as root in /root, and returns its output. It must succeed.
func (h *BootedHost) Run(script string) string {
	h.t.Helper()
	return harness.Execute(h.t, h.shell(script)...)
}

// Try is Run for a script that may fail. The error has its output.
func (h *BootedHost) Try(script string) error {
	words := h.shell(script)
	if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		return errors.Join(err, fmt.Errorf("%s prints\n%s", script, out))
	}
	return nil
}
