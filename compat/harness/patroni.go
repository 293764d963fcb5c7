package harness

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// 20 seconds is Patroni's lowest TTL.
const patroniConfig = `
scope: pg
name: $name
restapi: {listen: "$rest", connect_address: "$rest"}
etcd3: {hosts: "$store"$login}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 20, loop_wait: 1, retry_timeout: 9, synchronous_mode: $synchronous, maximum_lag_on_failover: 1000000000}
  initdb: [no-sync, data-checksums, {locale: C}]
postgresql:
  use_pg_rewind: true
  listen: "$address"
  connect_address: "$address"
  bin_dir: "$bin"
  data_dir: "$data"
  pgpass: "$data.pgpass"
  pg_hba: [host all all 127.0.0.1/32 md5, host replication all 127.0.0.1/32 md5]
  basebackup: [no-sync, {checkpoint: fast}]
  parameters: {unix_socket_directories: "", shared_buffers: 16MB, fsync: "off"}
  authentication:
    superuser: {username: postgres, password: secret}
    replication: {username: replicator, password: secret}
`

func mustRun(t *testing.T, program string, arguments ...string) {
	t.Helper()
	if output, err := exec.Command(program, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, output)
	}
}

// PatroniFolder has a copy of Patroni, because the user postgres may have no access to the checkout.
func PatroniFolder(t *testing.T) string {
	mustRun(t, filepath.Join(Root(), "compat/tools/patroni/install"))
	folder, err := os.MkdirTemp("", "keelson-patroni-")
	Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	mustRun(t, "cp", "-a", filepath.Join(Root(), "compat/bin/patroni"), filepath.Join(folder, "venv"))
	if os.Getuid() == 0 {
		mustRun(t, "chown", "postgres", folder)
	}
	return folder
}

// PatroniOptions are the same for all nodes of a cluster.
type PatroniOptions struct {
	Folder      string // from PatroniFolder
	Store       string // the address of an etcd API
	Login       bool   // as patroni, with the password patroni-secret
	Synchronous bool
}

// PatroniNode is a Patroni and its PostgreSQL, whose superuser has the password "secret".
type PatroniNode struct {
	daemon             *Daemon
	command            []string
	name, rest         string
	Address, data, bin string // of its PostgreSQL
}

// StartPatroni starts a node, which crashes when the test ends.
func StartPatroni(t *testing.T, name string, options PatroniOptions) *PatroniNode {
	folder, login := options.Folder, ""
	if options.Login {
		login = ", username: patroni, password: patroni-secret"
	}
	bin, err := PostgresBin()
	Must(t, err)
	node := &PatroniNode{name: name, rest: FreeAddress(t), Address: FreeAddress(t), data: filepath.Join(folder, name), bin: bin}
	config := strings.NewReplacer("$name", name, "$rest", node.rest, "$store", options.Store,
		"$login", login, "$synchronous", fmt.Sprint(options.Synchronous), "$address", node.Address,
		"$bin", bin, "$data", node.data).Replace(patroniConfig)
	// SIGTERM makes Patroni stop its PostgreSQL if the test process dies.
	command := []string{"setpriv", "--pdeathsig=TERM"}
	if os.Getuid() == 0 {
		command = append(command, "--reuid=postgres", "--regid=postgres", "--clear-groups")
	}
	node.command = append(command, "env", "--ignore-environment", "--chdir="+folder, "PATH=/usr/bin:/bin",
		"PATRONI_CONFIGURATION="+config, filepath.Join(folder, "venv/bin/python"), "-m", "patroni")
	node.Start(t)
	t.Cleanup(func() {
		node.Crash()
		if log := node.Log(); t.Failed() {
			t.Logf("end of the log of %s:\n%s", name, log[max(0, len(log)-4000):])
		}
	})
	return node
}

// Start runs Patroni again after Stop or Crash.
func (n *PatroniNode) Start(t *testing.T) {
	t.Helper()
	n.daemon = MustValue(StartDaemon(n.command, n.data+".log"))(t)
}

// Stop ends Patroni, which shuts its PostgreSQL down cleanly and releases the leader key.
func (n *PatroniNode) Stop(t *testing.T) {
	t.Helper()
	Must(t, n.daemon.Stop(Timeout))
}

// Log is all that Patroni and its PostgreSQL have written.
func (n *PatroniNode) Log() string {
	text, _ := os.ReadFile(n.data + ".log") // missing if it never started
	return string(text)
}

// SwitchOverTo asks the leader to hand over, as patronictl does. Patroni refuses until the candidate is healthy.
func (n *PatroniNode) SwitchOverTo(t *testing.T, candidate *PatroniNode) {
	t.Helper()
	request := fmt.Sprintf(`{"leader": %q, "candidate": %q}`, n.name, candidate.name)
	Eventually(t, func() error {
		response, err := http.Post("http://"+n.rest+"/switchover", "application/json", strings.NewReader(request))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		// With 503 it has begun, but has taken longer than Patroni waits.
		begun := response.StatusCode == http.StatusOK || response.StatusCode == http.StatusServiceUnavailable
		return Expect(begun, "the switchover is refused with %s", response.Status)
	})
	candidate.Await(t, "SELECT pg_is_in_recovery()", "f")
}

// Crash ends Patroni and its PostgreSQL without releasing the leader key.
func (n *PatroniNode) Crash() {
	select {
	case <-n.daemon.Exited():
		return
	default:
	}
	_ = syscall.Kill(n.daemon.Pid(), syscall.SIGSTOP)
	text, _ := os.ReadFile(filepath.Join(n.data, "postmaster.pid")) // missing if it is not running
	line, _, _ := strings.Cut(string(text), "\n")
	if pid, _ := strconv.Atoi(line); pid > 0 {
		_ = syscall.Kill(pid, syscall.SIGQUIT)
	}
	n.daemon.Kill()
}

// Await repeats a statement until it prints want.
func (n *PatroniNode) Await(t *testing.T, statement, want string) {
	t.Helper()
	Await(t, fmt.Sprintf("%q prints %q", statement, want), func() bool {
		output, err := exec.Command(filepath.Join(n.bin, "psql"), "-XAtc", statement,
			"postgres://postgres:secret@"+n.Address+"/postgres?connect_timeout=10").Output()
		if err != nil {
			time.Sleep(500 * time.Millisecond) // each attempt costs two processes
		}
		return err == nil && strings.TrimSpace(string(output)) == want
	})
}
