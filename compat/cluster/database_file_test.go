package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

func (f *fleet) putKeys(prefix string, count int) {
	f.t.Helper()
	for i := range count {
		harness.Retry(f.t, func(ctx context.Context) error {
			_, err := f.members[0].client.Put(ctx, fmt.Sprint(prefix, i), strings.Repeat("v", 100_000))
			return err
		})
	}
}

func mustRun(t *testing.T, program string, arguments ...string) {
	t.Helper()
	if output, err := exec.Command(program, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", program, arguments, err, output)
	}
}

func etcdutl(t *testing.T, arguments ...string) {
	t.Helper()
	program, err := harness.Tool("etcdutl")
	harness.Must(t, err)
	mustRun(t, program, arguments...)
}

// keysServedFrom counts the keys of a server on the data directory folder/data.
func keysServedFrom(t *testing.T, folder string) int64 {
	t.Helper()
	server := harness.Start(t, harness.Options{Kind: harness.Native, Dir: folder})
	defer server.Kill()
	client, err := server.Client()
	harness.Must(t, err)
	defer client.Close()
	response, err := client.Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithCountOnly())
	harness.Must(t, err)
	return response.Count
}

// keysInCopy restores member/snap/db as the disaster recovery guides say.
func (m *member) keysInCopy(t *testing.T) int64 {
	t.Helper()
	folder := t.TempDir()
	etcdutl(t, "snapshot", "restore", m.database(), "--skip-hash-check", "--data-dir="+filepath.Join(folder, "data"))
	return keysServedFrom(t, folder)
}

// A copy of the file after a lost quorum restored only what the last defragmentation had seen.
func TestTheDatabaseFileIsCurrentAfterAStopOrALostQuorum(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	survivor, stopped := f.members[0], f.members[1]
	if got := survivor.keysInCopy(t); got != 0 {
		t.Fatalf("the first file has %d keys", got)
	}
	f.putKeys("before", 10)
	f.sameHash()
	harness.Must(t, stopped.Stop())
	if got := stopped.keysInCopy(t); got != 10 {
		t.Errorf("the file of a stopped member has %d of 10 keys", got)
	}
	f.putKeys("after", 10)
	f.members[2].Kill()
	harness.Eventually(t, func() error {
		if text, err := os.ReadFile(survivor.database()); !bytes.Contains(text, []byte("after9")) {
			return fmt.Errorf("the file lacks the last write: %v", err)
		}
		return nil
	})
	if got := survivor.keysInCopy(t); got != 20 {
		t.Errorf("the file of a member without a quorum has %d of 20 keys", got)
	}

	etcdutl(t, "snapshot", "status", stopped.database())
	etcdutl(t, "hashkv", stopped.database())
	etcdutl(t, "defrag", "--data-dir="+stopped.DataDir)
	harness.Must(t, stopped.Start())
	harness.Must(t, f.members[2].Start())
	f.sameHash()
}

// A replaced file was truncated to 4 MiB, and a backup job that was reading it ended without an error.
func TestAReaderKeepsTheDatabaseFileThatItOpened(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 1)
	m := f.members[0]
	f.putKeys("k", 100)
	defragment := func() {
		_, err := m.client.Defragment(t.Context(), m.ClientURL)
		harness.Must(t, err)
	}
	defragment()
	file, err := os.Open(m.database())
	harness.Must(t, err)
	defer file.Close()
	opened, err := file.Stat()
	harness.Must(t, err)
	if !m.HasOpen(opened) {
		t.Fatal("the member does not have its database file open")
	}
	defragment()
	time.Sleep(2 * time.Second) // after which it frees a file without readers
	if size, err := io.Copy(io.Discard, file); size != opened.Size() || size < 10_000_000 {
		t.Errorf("read %d of %d bytes: %v", size, opened.Size(), err)
	}
	harness.Must(t, file.Close())
	harness.Await(t, "the member closes the replaced file", func() bool { return !m.HasOpen(opened) })
}
