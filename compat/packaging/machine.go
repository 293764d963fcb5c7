// Package packaging installs the Debian package in a fresh Debian and runs the service that it brings.
package packaging

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// machine is a fresh Debian in a folder of the test's own. What runs in it sees the host's processes and
// network; its mounts are its own and end with it, however it ends.
type machine struct {
	t     *testing.T
	root  string
	enter []string // the words before a command there
}

const mounts = `for name in proc sys dev; do mount --rbind "/$name" "$0/$name"; done; exec "$@"`

// In place of systemd, which does not run there: it notes what the package asks it for.
const systemctl = `#!/bin/sh
echo "$*" >>/run/systemctl
case "$*" in *is-enabled*) echo enabled ;; esac
`

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{t: t, root: filepath.Join(t.TempDir(), "root")}
	harness.Execute(t, filepath.Join(harness.Root(), "deploy", "image", "fresh_debian"), m.root,
		"--include=systemd-standalone-sysusers", "--skip=cleanup/apt")
	m.enter = []string{"chroot", m.root}
	if exec.Command("unshare", "--mount", "true").Run() == nil { // some containers allow no mounts, and it does without
		m.enter = append([]string{"unshare", "--mount", "sh", "-ec", mounts, m.root}, m.enter...)
	}
	if err := os.MkdirAll(m.path("/run/systemd/system"), 0o755); err != nil { // systemd's sign of life
		t.Fatal(err)
	}
	m.write("/usr/bin/systemctl", systemctl, 0o755)
	return m
}

// path is that of a file in the machine, seen from outside.
func (m *machine) path(name string) string { return filepath.Join(m.root, name) }

func (m *machine) write(name, text string, mode os.FileMode) {
	m.t.Helper()
	harness.Must(m.t, os.WriteFile(m.path(name), []byte(text), mode))
}

func (m *machine) read(name string) string {
	m.t.Helper()
	text, err := os.ReadFile(m.path(name))
	harness.Must(m.t, err)
	return string(text)
}

func (m *machine) has(name string) bool {
	_, err := os.Lstat(m.path(name))
	return err == nil
}

// command gives the words that run a program in the machine as one of its users, with this environment
// only. The process that they start becomes the program, and is killed if the test is.
func (m *machine) command(user string, environment []string, arguments ...string) []string {
	become := []string{"setpriv", "--reuid=" + user, "--regid=" + user, "--clear-groups", "--pdeathsig=KILL", "env", "-i",
		"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	return slices.Concat(m.enter, become, environment, arguments)
}

// run is root at work.
func (m *machine) run(arguments ...string) string {
	m.t.Helper()
	return harness.Execute(m.t, m.command("root", []string{"DEBIAN_FRONTEND=noninteractive", "LC_ALL=C"}, arguments...)...)
}

var orders = regexp.MustCompile(`(?m)\b(?:daemon-reload|(?:re)?start .*|stop .*)$`)

// asked tells what systemd was told to do since the last call.
func (m *machine) asked() string {
	m.t.Helper()
	text := m.read("/run/systemctl")
	m.write("/run/systemctl", "", 0o644)
	return strings.Join(orders.FindAllString(text, -1), ", ")
}

// owner is user:group:mode of a file, by the names that the machine has for them.
func (m *machine) owner(name string) string {
	m.t.Helper()
	return strings.TrimSpace(m.run("stat", "--format=%U:%G:%a", name))
}

// install puts a package from outside into the machine; apt brings what it depends on.
func (m *machine) install(file string) {
	m.t.Helper()
	text, err := os.ReadFile(file)
	harness.Must(m.t, err)
	name := fmt.Sprintf("/tmp/%s", filepath.Base(file))
	m.write(name, string(text), 0o644)
	m.run("apt-get", "install", "--yes", "--no-install-recommends", name)
}
