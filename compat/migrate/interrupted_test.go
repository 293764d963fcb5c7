package migrate

import (
	"net"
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

// stalled starts a command that writes to place, and pauses it when it first calls its source, a
// listener of the test. The result kills it.
func stalled(t *testing.T, subcommand, place string) (kill func()) {
	t.Helper()
	listener := harness.MustValue(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))(t)
	defer listener.Close()
	source := "--from=etcd:http://" + listener.Addr().String()
	if subcommand == "restore" {
		source = "--backup-url=s3://bucket?region=us-east-1&endpoint=http://" + listener.Addr().String()
	}
	command := exec.Command(harness.MustValue(harness.KeelsonBinary())(t), subcommand, source, "--to="+place)
	command.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=key")
	command.Stderr = os.Stderr
	harness.Must(t, command.Start())
	kill = func() { _, _ = command.Process.Kill(), command.Wait() }
	t.Cleanup(kill)
	harness.Must(t, listener.SetDeadline(time.Now().Add(limit)))
	conn := harness.MustValue(listener.Accept())(t)
	t.Cleanup(func() { conn.Close() })
	harness.Must(t, command.Process.Signal(syscall.SIGSTOP))
	return kill
}

func expectNoStart(t *testing.T, options harness.Options, says string, flags ...string) {
	t.Helper()
	options.Flags = slices.Concat(options.Flags, flags)
	s := harness.PrepareForTest(t, options)
	harness.Must(t, os.RemoveAll(s.LogFile))
	if err := s.Start(); err == nil || !strings.Contains(err.Error(), says) {
		t.Fatalf("%s %v: want a refusal with %q, got %v", options.Kind, flags, says, err)
	}
}

func expectFailure(t *testing.T, from, to, says string, flags ...string) {
	t.Helper()
	if out, err := migrate(from, to, flags...); err == nil || !strings.Contains(out, says) {
		t.Fatalf("want an error with %q, got %v: %s", says, err, out)
	}
}

func mustMigrate(t *testing.T, from, to string, flags ...string) {
	t.Helper()
	harness.MustValue(migrate(from, to, flags...))(t)
}

// A server that started during or after an interrupted restore was ready with an empty store.
func TestNoServerStartsOnAnUnfinishedRestore(t *testing.T) {
	wanted, snapshot := loadedEtcd(t)
	const unfinished = "was not finished"
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			options, place := holder(t, kind)
			kill := stalled(t, "restore", place)
			expectNoStart(t, options, unfinished)
			expectFailure(t, "snapshot:"+snapshot, place, "another")
			kill()
			expectFailure(t, "snapshot:"+snapshot+".missing", place, "does not exist")
			expectNoStart(t, options, unfinished)
			if !kind.Remote() {
				for _, flag := range []string{"--backend=native", "--backend=sqlite", "--backend=memory",
					"--force-new-cluster", "--wal-dir=" + t.TempDir()} {
					expectNoStart(t, options, unfinished, flag)
				}
			}
			mustMigrate(t, "snapshot:"+snapshot, place)
			onServer(t, options, wanted)
		})
	}
}

func TestAFailedMigrationLeavesPostgresAsItWas(t *testing.T) {
	url := newDatabase(t)
	for _, to := range []string{url, "kine-" + url} {
		expectFailure(t, "snapshot:"+filepath.Join(t.TempDir(), "missing"), to, "does not exist")
	}
	const objects = "SELECT (SELECT count(*) FROM pg_namespace WHERE nspname = 'keelson') + " +
		"(SELECT count(*) FROM pg_tables WHERE tablename = 'kine')"
	if count := query(t, harness.DatabaseOf(url), objects); count != "0" {
		t.Fatalf("%s objects remain", count)
	}
}

// Within one SQLite file, both directions failed with "database is locked". On PostgreSQL the role is
// named like Keelson's schema, which then hid kine's table from a repeated command.
func TestThereAndBackInOneDatabaseWithInterruptions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "state.db")
	url := harness.KinePostgres(newDatabase(t))
	for endpoint, dropTable := range map[string]func(){
		harness.KineSQLite(file, "NORMAL"): func() {
			const script = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript('DROP TABLE kine')"
			harness.Must(t, exec.Command("python3", "-c", script, file).Run())
		},
		url: func() { query(t, harness.DatabaseOf(url), "DROP TABLE kine") },
	} {
		kine := harness.Options{Kind: harness.Kine, Database: endpoint, Dir: t.TempDir()}
		s := harness.Start(t, kine)
		harness.Must(t, newLoader(harness.Seed(t)).loadAsAPIServer(s, 30))
		wanted := seenPlain(t, s)
		expectFailure(t, "kine-"+endpoint, endpoint, "stop kine")
		harness.Must(t, s.Stop())
		keelson := withBackendURL(t, endpoint)
		expectNoStart(t, keelson, "contains kine's table")

		stalled(t, "migrate", endpoint)()
		expectNoStart(t, keelson, "was not finished")
		mustMigrate(t, "kine-"+endpoint, endpoint)
		expectKeys(t, keelson, wanted)

		dropTable()
		stalled(t, "migrate", "kine-"+endpoint)()
		expectNoStart(t, kine, "keelson migrate was not finished")
		expectFailure(t, "kine-"+endpoint, "native:"+t.TempDir(), "was not finished")
		mustMigrate(t, endpoint, "kine-"+endpoint)
		expectKeys(t, kine, wanted)
	}
}
