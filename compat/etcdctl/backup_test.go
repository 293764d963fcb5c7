package etcdctl

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// A backup is taken when the disk is nearly full, before anything else is done, and from a container whose root
// and /tmp are read-only. It said "corrupt cluster".
func TestSnapshotOfANearlyFullDisk(t *testing.T) {
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		t.Run(string(kind), func(t *testing.T) {
			s := onDisk(t, kind, "tmpfs", 300*mib)
			c := client(t, s.server)
			random := rand.NewChaCha8([32]byte{})
			value := make([]byte, mib)
			for i := range 40 {
				_, _ = random.Read(value)
				if _, err := c.Put(t.Context(), fmt.Sprintf("k%02d", i), string(value)); err != nil {
					t.Fatal(err)
				}
			}
			s.leave(t, 4*mib)
			file := filepath.Join(t.TempDir(), "snapshot.db")
			s.must(t, "snapshot", "save", file)
			var status snapshotStatus
			harness.Must(t, json.Unmarshal([]byte(run(t, "etcdutl", "snapshot", "status", file, "-w", "json")), &status))
			if status.TotalKey != 40 || status.Revision != 41 {
				t.Errorf("%+v", status)
			}
			restored, err := client(t, restore(t, file)).Get(t.Context(), "k39")
			if err != nil || len(restored.Kvs) != 1 || string(restored.Kvs[0].Value) != string(value) {
				t.Errorf("the last value is another in the restored etcd, or %v", err)
			}
		})
	}
}

// unread begins a snapshot and takes one message of it.
func unread(t *testing.T, s *side) pb.Maintenance_SnapshotClient {
	t.Helper()
	stream, err := pb.NewMaintenanceClient(harness.MustDial(t, s.server)).Snapshot(t.Context(), &pb.SnapshotRequest{})
	if err == nil {
		_, err = stream.Recv()
	}
	harness.Must(t, err)
	return stream
}

// A client that stops reading holds up nobody: neither compactions nor other backups. What was compacted stays in
// memory for it, until that runs short; then it is told why its snapshot ends.
func TestAReceiverThatStopsReading(t *testing.T) {
	s, err := newSide(harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--memory-limit-bytes=134217728"}}))
	harness.Must(t, err)
	c := client(t, s.server)
	write := func(count int) int64 {
		var revision int64
		for i := range count {
			// The bytes are in the keys, because values would be evicted.
			answer, err := c.Put(t.Context(), fmt.Sprint(strings.Repeat("k", mib), i%20), "")
			harness.Must(t, err)
			revision = answer.Header.Revision
		}
		return revision
	}
	compact := func(revision int64) {
		if _, err := c.Compact(t.Context(), revision, clientv3.WithCompactPhysical()); err != nil {
			t.Fatal(err)
		}
	}
	write(20)
	patient, stopped := unread(t, s), unread(t, s)
	compact(write(20))
	s.must(t, "snapshot", "save", filepath.Join(t.TempDir(), "another.db"))
	for { // there was room for what was compacted meanwhile
		if _, err := patient.Recv(); err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	// More than half of the memory that was free: without an end to it, writes would be refused.
	for range 8 {
		compact(write(20))
		if s.server.AwaitLog("failed to send a snapshot to a client", 200*time.Millisecond) == nil {
			break
		}
	}
	for err = nil; err == nil; {
		_, err = stopped.Recv()
	}
	if !strings.Contains(err.Error(), "it held compacted revisions in memory") {
		t.Error(err)
	}
}

// A migration from a running server keeps a snapshot of it in TMPDIR, and names that folder when it cannot.
func TestMigrationHonoursTMPDIR(t *testing.T) {
	s := native(t)
	s.must(t, "put", "a", "1")
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	folder := t.TempDir()
	migrate := func(temporary string) (string, error) {
		command := exec.Command(binary, "migrate", "--from=etcd:"+s.server.ClientURL, "--to=snapshot:"+filepath.Join(folder, "s"))
		command.Env = append(os.Environ(), "TMPDIR="+temporary)
		output, err := command.CombinedOutput()
		return string(output), err
	}
	missing := filepath.Join(folder, "missing")
	if output, err := migrate(missing); err == nil || !strings.Contains(output, "open "+missing) {
		t.Errorf("%v: %s", err, output)
	}
	if output, err := migrate(t.TempDir()); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
