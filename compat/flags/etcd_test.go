package flags

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

func TestWithoutPreVoteAnIsolatedMemberRaisesItsTerm(t *testing.T) {
	t.Parallel()
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native, Flags: []string{"--pre-vote=false"}}, 2)
	members[0].Kill()
	client := harness.Connect(t, members[1])
	term := func() uint64 { return harness.MustValue(client.Status(bounded(t), members[1].ClientURL))(t).RaftTerm }
	before := term()
	harness.Await(t, "two elections", func() bool { return term() >= before+2 })
}

func TestRaftReadTimeout(t *testing.T) {
	t.Parallel()
	server, client := start(t, harness.Native, "--raft-read-timeout=7s")
	cluster := harness.MustValue(client.Get(bounded(t), "key"))(t).Header.ClusterId
	started := time.Now()
	conn := harness.MustValue(net.Dial("tcp", strings.TrimPrefix(server.PeerURL, "http://")))(t)
	defer conn.Close()
	harness.Must(t, conn.SetDeadline(started.Add(timeout)))
	harness.MustValue(fmt.Fprintf(conn, "POST /raft HTTP/1.1\r\nHost: peer\r\nX-Server-Version: 3.7.4\r\n"+
		"X-Min-Cluster-Version: 3.0.0\r\nX-Etcd-Cluster-ID: %x\r\nContent-Length: 9\r\n\r\n", cluster))(t)
	response, err := io.ReadAll(conn)
	if took := time.Since(started); os.IsTimeout(err) || took < 6*time.Second || len(response) > 0 {
		t.Fatalf("a request without its body ended after %s with %q, %v", took, response, err)
	}
}

func TestSnapshotCount(t *testing.T) {
	t.Parallel()
	server, client := start(t, harness.Native, "--snapshot-count=10")
	// By age alone, five checkpoints take twice the timeout.
	harness.Await(t, "five checkpoints", func() bool {
		overwrite(t, client, 5, "value")
		return strings.Count(server.Log(), "saved snapshot") >= 5
	})
}

func TestMaxWALs(t *testing.T) {
	t.Parallel()
	server, client := start(t, harness.Native, "--max-wals=1")
	revision := overwrite(t, client, 63, strings.Repeat("x", 1<<20))
	harness.MustValue(client.Compact(bounded(t), revision))(t)
	harness.MustValue(client.Defragment(bounded(t), server.ClientURL))(t)
	harness.Await(t, "the removal of the first segment", func() bool {
		names := harness.MustValue(filepath.Glob(filepath.Join(server.DataDir, "member/wal/*.wal")))(t)
		return len(names) == 1 && strings.HasPrefix(filepath.Base(names[0]), "0000000000000001")
	})
	expectRecovery(t, server, revision)
}

func expectRecovery(t *testing.T, server *harness.Server, revision int64) {
	t.Helper()
	server.Kill()
	harness.Must(t, server.Start())
	if got := harness.MustValue(harness.Connect(t, server).Get(bounded(t), "key"))(t).Header.Revision; got != revision {
		t.Fatalf("recovered revision %d, want %d", got, revision)
	}
}

func TestUnsafeNoFsync(t *testing.T) {
	t.Parallel()
	const writes = 60
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		for _, skip := range []bool{false, true} {
			trace := filepath.Join(t.TempDir(), "trace")
			server := harness.Start(t, harness.Options{Kind: kind,
				Flags:  []string{fmt.Sprint("--unsafe-no-fsync=", skip)},
				Before: []string{"strace", "-D", "-f", "-e", "trace=fsync,fdatasync", "-o", trace}})
			syncs := func() int { return strings.Count(string(harness.MustValue(os.ReadFile(trace))(t)), "sync(") }
			before := syncs()
			revision := overwrite(t, harness.Connect(t, server), writes, "value")
			count, warned := syncs()-before, strings.Contains(server.Log(), "UNSAFE")
			if (count < writes) != skip || warned != skip {
				t.Errorf("%s %v: %d syncs for %d writes; warned: %t", kind, server.Flags, count, writes, warned)
			}
			server.Before = nil
			expectRecovery(t, server, revision)
		}
	}
}

// Whether the first server can lock its memory depends on the test's privileges. The second one cannot.
func TestMemoryMlock(t *testing.T) {
	t.Parallel()
	for _, limit := range [][]string{nil, {"prlimit", "--memlock=65536", "setpriv", "--bounding-set=-ipc_lock", "--inh-caps=-ipc_lock"}} {
		server := harness.Start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--memory-mlock"}, Before: limit})
		overwrite(t, harness.Connect(t, server), 3, strings.Repeat("x", 1<<20))
		status := harness.MustValue(os.ReadFile(fmt.Sprintf("/proc/%d/status", server.Pid())))(t)
		locked := regexp.MustCompile(`VmLck:\s+\d{4,} kB`).Match(status)
		warned := strings.Contains(server.Log(), "cannot lock memory")
		t.Logf("%v: locked: %t, warned: %t", limit, locked, warned)
		if locked == warned || (limit != nil && locked) {
			t.Fail()
		}
	}
}

func TestCompactionPausesBetweenBatches(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.EtcdAndBackends {
		_, client := start(t, kind, "--compaction-batch-limit=20", "--compaction-sleep-interval=200ms")
		revision := overwrite(t, client, 70, "value")
		started := time.Now()
		harness.MustValue(client.Compact(bounded(t), revision, clientv3.WithCompactPhysical()))(t)
		if took := time.Since(started); took < 400*time.Millisecond {
			t.Errorf("%s: compaction took %s, less than two pauses", kind, took)
		}
	}
}

func TestPausedCompactionBlocksNothing(t *testing.T) {
	t.Parallel()
	server, client := start(t, harness.Native, "--compaction-batch-limit=1", "--compaction-sleep-interval=1h")
	harness.MustValue(client.Compact(bounded(t), overwrite(t, client, 50, "value")))(t)
	overwrite(t, client, 20, "value")
	paused := harness.MustValue(client.HashKV(bounded(t), server.ClientURL, 0))(t).Hash
	server.Flags = nil
	harness.Must(t, server.Restart())
	if hash := harness.MustValue(harness.Connect(t, server).HashKV(bounded(t), server.ClientURL, 0))(t).Hash; hash != paused {
		t.Fatalf("hash %d during the pause, %d after a restart", paused, hash)
	}
}
