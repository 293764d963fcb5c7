package encryption

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

func encryptedRun(t *testing.T, kind harness.Kind, keys ...Key) *run {
	t.Helper()
	r := newRun(t, kind)
	r.put("before", 3)
	r.configure(keys...)
	r.restart("--encryption-config=" + r.config)
	waitFor(t, r, keys[0])
	return r
}

// An instance that was paused during a rotation wrote with the deleted seed, and no instance started again.
func TestAPausedInstanceWritesWithTheNewSeed(t *testing.T) {
	t.Parallel()
	key := NewKey("aesgcm", "key1")
	a := encryptedRun(t, harness.Postgres, key)
	b := &run{t: t, values: a.values}
	b.server = harness.Start(t, harness.Options{
		Kind: harness.Postgres, Database: a.server.Database, Name: "b", Flags: a.server.Flags,
	})
	b.connect()
	b.put("early", 1)
	b.server.Signal(syscall.SIGSTOP)
	// If b was paused before it announced its keys, a rotation is refused until its heartbeat expires.
	harness.Await(t, "the rotation is accepted", func() bool {
		code, out := keelson(t, "encryption", "rotate", "--endpoint="+a.server.ClientURL)
		if code != 0 && !strings.Contains(out, "instance b shares the store") {
			t.Fatalf("keelson encryption rotate: %d: %s", code, out)
		}
		return code == 0
	})
	waitFor(t, a, key)
	b.server.Signal(syscall.SIGCONT)
	const late = "/registry/secrets/default/late"
	harness.Await(t, "the resumed instance writes", func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_, err := b.client.Put(ctx, late, canary)
		return err == nil
	})
	a.values[late] = canary
	a.ask("verify")
	a.restart("--encryption-config=" + a.config)
	a.expectValues(a.client)
}

// An append that waits for a keyring change must be checked against the new keyring, not the one from when it was sent.
func TestAWaitingAppendSeesTheNewFence(t *testing.T) {
	t.Parallel()
	r := newRun(t, harness.Postgres)
	r.put("before", 5) // the statement is prepared and its plan cached
	postgres, err := harness.SharedPostgres()
	harness.Must(t, err)
	database := harness.DatabaseOf(r.server.Database)
	const locks = "SELECT 1 FROM pg_locks WHERE relation = 'keelson.log_head'::regclass AND " +
		"database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND "
	changed := make(chan error, 1)
	go func() {
		_, err := postgres.Exec(database, `DO $$ BEGIN LOCK keelson.log_head IN SHARE MODE;
			INSERT INTO keelson.etcd_rows VALUES ('keyring', 'mark', 'new');
			WHILE NOT EXISTS (`+locks+`mode = 'RowExclusiveLock') LOOP PERFORM pg_sleep(0.05); END LOOP; END $$`)
		changed <- err
	}()
	harness.Await(t, "the change has begun", func() bool {
		out, err := postgres.Exec(database, locks+"mode = 'ShareLock' AND granted")
		return len(changed) > 0 || (err == nil && strings.TrimSpace(out) == "1")
	})
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if _, err := r.client.Put(ctx, "/registry/secrets/default/late", canary); err == nil {
		t.Error("an instance without keys wrote after encryption was enabled")
	}
	harness.Must(t, <-changed)
	r.awaitLog("the stored keyring has changed", 1)
}

// A removed key must not open a later copy of the store's files.
func TestARemovedKeyLeavesNoWrappedCopy(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			keys := []Key{NewKey("aesgcm", "kept")}
			for i := range 60 { // enough for SQLite to use overflow pages
				keys = append(keys, NewKey("aesgcm", fmt.Sprint("removed", i)))
			}
			r := encryptedRun(t, kind, keys...)
			r.expectFound("aesgcm/removed", true)
			r.reconfigure(keys[0])
			waitFor(t, r, keys[0])
			r.expectFound(`"key": "aesgcm/removed`, false)
			r.put("recent", 1)
			if out := r.ask("verify", "-w", "json"); strings.TrimSpace(out) != `{"opened":8}` {
				t.Fatalf("verify does not count the log: %s", out)
			}
		})
	}
}

// The directory that etcdutl creates has no seeds.json, and the server did not start on it.
func TestAnEncryptedDatabaseFileIsRestoredByEtcdutl(t *testing.T) {
	t.Parallel()
	r := encryptedRun(t, harness.Native, NewKey("aesgcm", "key1"))
	etcdutl, err := harness.Tool("etcdutl")
	harness.Must(t, err)
	harness.Must(t, r.server.Stop())
	lost := r.server.DataDir + ".lost"
	harness.Must(t, os.Rename(r.server.DataDir, lost))
	restore := exec.Command(etcdutl, "snapshot", "restore", filepath.Join(lost, "member", "snap", "db"),
		"--skip-hash-check", "--data-dir="+r.server.DataDir, "--name="+r.server.Name,
		"--initial-cluster="+r.server.Name+"="+r.server.PeerURL, "--initial-advertise-peer-urls="+r.server.PeerURL)
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	harness.Must(t, r.server.Start())
	r.put("after", 1)
	r.restart("--encryption-config=" + r.config)
	r.expectValues(r.client)
	r.expectFound(canary, false)
}
