package gateway

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// 20 seconds is Patroni's lowest TTL.
const patroniConfig = `
scope: pg
name: $name
restapi: {listen: "$rest", connect_address: "$rest"}
etcd3: {hosts: "$store", username: patroni, password: patroni-secret}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 20, loop_wait: 1, retry_timeout: 9}
  initdb: [no-sync, {locale: C}]
postgresql:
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

func run(t *testing.T, program string, arguments ...string) {
	t.Helper()
	if output, err := exec.Command(program, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, output)
	}
}

// patroniFolder has a copy of Patroni, because the user postgres may have no access to the checkout.
func patroniFolder(t *testing.T) string {
	run(t, filepath.Join(harness.Root(), "compat/tools/patroni/install"))
	folder, err := os.MkdirTemp("", "keelson-patroni-")
	harness.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	run(t, "cp", "-a", filepath.Join(harness.Root(), "compat/bin/patroni"), filepath.Join(folder, "venv"))
	if os.Getuid() == 0 {
		run(t, "chown", "postgres", folder)
	}
	return folder
}

type patroniNode struct {
	daemon             *harness.Daemon
	address, data, bin string // of its PostgreSQL
}

func startPatroni(t *testing.T, folder, name, store string) *patroniNode {
	bin, err := harness.PostgresBin()
	harness.Must(t, err)
	node := &patroniNode{address: freeAddress(t), data: filepath.Join(folder, name), bin: bin}
	config := strings.NewReplacer("$name", name, "$rest", freeAddress(t), "$store", store, "$address", node.address,
		"$bin", bin, "$data", node.data).Replace(patroniConfig)
	// SIGTERM makes Patroni stop its PostgreSQL if the test process dies.
	command := []string{"setpriv", "--pdeathsig=TERM"}
	if os.Getuid() == 0 {
		command = append(command, "--reuid=postgres", "--regid=postgres", "--clear-groups")
	}
	command = append(command, "env", "--ignore-environment", "--chdir="+folder, "PATH=/usr/bin:/bin",
		"PATRONI_CONFIGURATION="+config, filepath.Join(folder, "venv/bin/python"), "-m", "patroni")
	node.daemon, err = harness.StartDaemon(command, node.data+".log")
	harness.Must(t, err)
	t.Cleanup(func() {
		node.crash()
		if log, err := os.ReadFile(node.data + ".log"); err == nil && t.Failed() {
			t.Logf("end of the log of %s:\n%s", name, log[max(0, len(log)-4000):])
		}
	})
	return node
}

// crash ends Patroni and its PostgreSQL without releasing the leader key.
func (n *patroniNode) crash() {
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

// await repeats a statement until it prints want.
func (n *patroniNode) await(t *testing.T, statement, want string) {
	t.Helper()
	harness.Await(t, fmt.Sprintf("%q prints %q", statement, want), func() bool {
		output, err := exec.Command(filepath.Join(n.bin, "psql"), "-XAtc", statement,
			"postgres://postgres:secret@"+n.address+"/postgres?connect_timeout=10").Output()
		if err != nil {
			time.Sleep(500 * time.Millisecond) // each attempt costs two processes
		}
		return err == nil && strings.TrimSpace(string(output)) == want
	})
}

func TestPatroniFailsOver(t *testing.T) {
	t.Parallel()
	kinds := []harness.Kind{harness.Native}
	if harness.Proving() {
		kinds = []harness.Kind{harness.Etcd, harness.Native, harness.SQLite, harness.Postgres}
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			folder := patroniFolder(t)
			c := start(t, harness.Options{Kind: kind, Flags: []string{"--auth-token-ttl=3600"}})
			c.call("/v3/auth/role/add", `{"name":"patroni"}`)
			c.call("/v3/auth/role/grant", fmt.Sprintf(`{"name":"patroni","perm":{"permType":"READWRITE","key":%q,"range_end":%q}}`,
				encode("/service/"), encode("/service0")))
			c.call("/v3/auth/user/add", `{"name":"patroni","password":"patroni-secret"}`)
			c.call("/v3/auth/user/grant", `{"user":"patroni","role":"patroni"}`)
			asRoot := "Authorization: " + c.enableAuth()
			leader := func() string {
				return field(c.call("/v3/kv/range", `{"key":"`+encode("/service/pg/leader")+`"}`, asRoot), "kvs.0.value")
			}

			first := startPatroni(t, folder, "first", c.server.Address())
			harness.Await(t, "the first node leads", func() bool { return leader() == encode("first") })
			second := startPatroni(t, folder, "second", c.server.Address())
			first.await(t, "SELECT state FROM pg_stat_replication", "streaming")
			first.await(t, "CREATE TABLE numbers AS SELECT 1 AS n", "SELECT 1")
			second.await(t, "SELECT n, pg_is_in_recovery() FROM numbers", "1|t")

			first.crash()
			harness.Await(t, "the second node leads", func() bool { return leader() == encode("second") })
			second.await(t, "INSERT INTO numbers VALUES (2)", "INSERT 0 1")
			second.await(t, "SELECT sum(n) FROM numbers", "3")
		})
	}
}
