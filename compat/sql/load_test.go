package sql

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// filled puts `count` keys of a MiB, and waits until the tables hold them: the first step of the
// checkpoint comes after 16 MiB.
func (c *cluster) filled(count int) {
	c.t.Helper()
	value := strings.Repeat("v", 1<<20)
	for i := range count {
		_, err := c.instances[0].put(c.t.Context(), fmt.Sprintf("large/%d", i), value)
		harness.Must(c.t, err)
	}
	harness.Await(c.t, "the tables hold something", func() bool {
		return c.ask("SELECT revision > 10 FROM keelson.checkpoint") == "t"
	})
}

// TestADumpReadBackTableByTable: the checkpoint's row comes before the keys that it speaks of. A process
// that looked in between served an empty store, and would have removed the keys at its next compaction.
func TestADumpReadBackTableByTable(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.filled(20)
	text, err := c.postgres.Dump(c.database, "keelson")
	harness.Must(t, err)
	_, err = c.instances[0].KV.DeleteRange(t.Context(), &pb.DeleteRangeRequest{Key: []byte("large/"), RangeEnd: []byte("large0")})
	harness.Must(t, err)
	_, err = c.awaitAll()
	harness.Must(t, err)
	stop := c.readOn(t)
	err = c.postgres.Load(c.database, "keelson", strings.ReplaceAll(text, "\nCOPY ", "\nSELECT pg_sleep(0.5);\nCOPY "), false)
	stop()
	harness.Must(t, err)
	revision, err := c.awaitAll()
	harness.Must(t, err)
	harness.Must(t, c.equalHashes(revision))
	for _, one := range c.instances {
		answer, err := one.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("large/"), RangeEnd: []byte("large0"), CountOnly: true})
		if err != nil || answer.Count != 20 {
			t.Errorf("instance %d has %d keys of 20: %v", one.Index, answer.GetCount(), err)
		}
	}
}

// TestAPausedLoadIsEnded: a process that was stopped while it loaded kept its snapshot for as long as it
// stood there, and nothing that changed meanwhile could be vacuumed: the one row of the log's head, which
// every append writes anew, grew for all processes.
func TestAPausedLoadIsEnded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.filled(20)
	locked := make(chan error, 1)
	go func() {
		_, err := c.postgres.Exec(c.database, "BEGIN; LOCK TABLE keelson.kv; SELECT pg_sleep(12); COMMIT")
		locked <- err
	}()
	harness.Await(t, "the keys are locked", func() bool {
		return c.ask("SELECT count(*) FROM pg_locks WHERE relation = 'keelson.kv'::regclass AND mode = 'AccessExclusiveLock'") == "1"
	})
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	folder := t.TempDir()
	loading, err := harness.StartDaemon([]string{binary, "--name=late", "--backend=postgres", "--data-dir=" + folder + "/data",
		"--backend-url=" + c.postgres.URL(c.database), "--listen-client-urls=http://127.0.0.1:0",
		"--advertise-client-urls=http://127.0.0.1:1"}, filepath.Join(folder, "log"))
	harness.Must(t, err)
	t.Cleanup(loading.Kill)
	loads := ""
	harness.Await(t, "it waits in the middle of its load", func() bool {
		loads = c.ask("SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'SELECT%max(main)%'")
		return loads != ""
	})
	harness.Must(t, syscall.Kill(loading.Pid(), syscall.SIGSTOP))
	harness.Must(t, <-locked)
	harness.Await(t, "its snapshot is gone", func() bool {
		return c.ask("SELECT count(*) FROM pg_stat_activity WHERE pid = "+loads) == "0"
	})
	harness.Must(t, syscall.Kill(loading.Pid(), syscall.SIGCONT))
}
