// Checks how member/snap/db grows and shrinks, and that etcd and its tools accept it.

package scale

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"keelson/compat/harness"
)

const pageSize = 4096

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	harness.Must(t, err)
	return content
}

func temporaryFile(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	harness.Must(t, os.WriteFile(path, content, 0o600))
	return path
}

// One small write is far below any threshold of size or count, so only its age can cause the checkpoint.
func TestTheFileHoldsAWriteWithinSeconds(t *testing.T) {
	t.Parallel()
	s, c := startNative(t)
	d := newDataset(t, mib)
	for i := range 3 {
		harness.Must(t, d.put(c, i))
		want := revision(t, c)
		harness.Await(t, fmt.Sprint("revision ", want, " in the file"), func() bool {
			return fileRevision(t, temporaryFile(t, readFile(t, databaseFile(s)))) == want
		})
	}
}

// writtenBytes counts what a process has passed to write calls, for all files and sockets.
func writtenBytes(t *testing.T, s *harness.Server) (written int64) {
	t.Helper()
	_, rest, _ := strings.Cut(string(readFile(t, fmt.Sprintf("/proc/%d/io", s.Pid()))), "wchar:")
	_, err := fmt.Sscan(rest, &written)
	harness.Must(t, err)
	return written
}

func TestACheckpointCostsWhatChanged(t *testing.T) {
	t.Parallel()
	const changed = 16
	s, c := startNative(t)
	d := newDataset(t, 128*mib)
	loaded := 0
	for _, keys := range []int{d.keys() / 16, d.keys()} {
		d.write(t, c, span(loaded, keys))
		loaded = keys
		awaitCheckpoint(t, s)
		before, writtenBefore := stat(t, databaseFile(s)), writtenBytes(t, s)
		scattered := span(0, changed)
		for n := range scattered {
			scattered[n] *= keys / changed
		}
		harness.Must(t, d.put(c, scattered...))
		awaitCheckpoint(t, s)
		after, written := stat(t, databaseFile(s)), writtenBytes(t, s)-writtenBefore
		growth := after.Size() - before.Size()
		t.Logf("a file of %d bytes grew by %d; the server wrote %d", before.Size(), growth, written)
		if !os.SameFile(before, after) {
			t.Error("the file was replaced")
		}
		if growth <= 0 || growth > 2*changed*meanValue+32*pageSize {
			t.Errorf("%d values made a file of %d bytes grow by %d", changed, before.Size(), growth)
		}
		// This includes the WAL, and zeros for its next segment.
		if written > 4*mib {
			t.Errorf("%d values made the server write %d bytes, with a file of %d", changed, written, before.Size())
		}
	}
}

// slowCopy reads from front to back for longer than the interval of checkpoints.
func slowCopy(t *testing.T, path string) []byte {
	t.Helper()
	file, err := os.Open(path)
	harness.Must(t, err)
	defer file.Close()
	var content bytes.Buffer
	for piece := stat(t, path).Size() / 10; err == nil; time.Sleep(250 * time.Millisecond) {
		_, err = io.CopyN(&content, file, piece)
	}
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return content.Bytes()
}

// expectSameKeys compares all that a client sees of the keys at a revision.
func expectSameKeys(t *testing.T, c, reference *clientv3.Client, revision int64) {
	t.Helper()
	got, err := c.Get(bounded(t), "", clientv3.WithPrefix(), clientv3.WithRev(revision))
	harness.Must(t, err)
	want, err := reference.Get(bounded(t), "", clientv3.WithPrefix(), clientv3.WithRev(revision))
	harness.Must(t, err)
	if len(got.Kvs) != len(want.Kvs) {
		t.Fatalf("revision %d has %d keys, want %d", revision, len(got.Kvs), len(want.Kvs))
	}
	for n, kv := range got.Kvs {
		if !proto.Equal(kv, want.Kvs[n]) {
			t.Fatalf("at revision %d:\n got %.200s\nwant %.200s", revision, kv, want.Kvs[n])
		}
	}
}

// checkCopy serves a copy with etcd, and reports whether etcd had to finish a compaction.
func checkCopy(t *testing.T, content []byte, origin *clientv3.Client, want hash) (unfinished bool) {
	t.Helper()
	path := temporaryFile(t, content)
	etcd := harness.PrepareForTest(t, harness.Options{Kind: harness.Etcd, ReadyTimeout: patience(),
		Flags: []string{"--heartbeat-interval=10", "--election-timeout=100"}})
	runTool(t, "etcdutl", "snapshot", "restore", path, "--skip-hash-check", "--data-dir="+etcd.DataDir,
		"--initial-cluster=default="+etcd.PeerURL, "--initial-advertise-peer-urls="+etcd.PeerURL)
	harness.Must(t, etcd.Start())
	defer etcd.Kill()
	c := harness.Connect(t, etcd)
	expectHash(t, "etcd", hashKV(t, c, 0), want)
	expectHash(t, "etcdutl", fileHash(t, path), want)
	expectSameKeys(t, c, origin, want.HashRevision)
	return strings.Contains(etcd.Log(), "resume scheduled compaction")
}

// churn deletes some keys and creates others again, so that compactions meet tombstones and several generations.
func churn(t *testing.T, c *clientv3.Client, round int) {
	t.Helper()
	for i := range 30 {
		name := fmt.Sprint("/churn/", i)
		op := clientv3.OpPut(name, strings.Repeat(name, 30))
		if (i+round)%3 == 0 {
			op = clientv3.OpDelete(name)
		}
		_, err := c.Do(bounded(t), op)
		harness.Must(t, err)
	}
}

func TestCopiesUnderWritesOpenInEtcd(t *testing.T) {
	t.Parallel()
	rounds, unfinished := 2, false
	if harness.Proving() {
		rounds = 12
	}
	s, c := startNative(t, "--value-cache-bytes=2000000")
	d := newDataset(t, 12*mib)
	d.writeAll(t, c)
	for round := range rounds {
		churn(t, c, round)
		churn(t, c, round+1)
		compacted := revision(t, c) - 10
		awaitCheckpoint(t, s)
		stop := d.keepWriting(t, c, 40*time.Millisecond)

		// The first copy does not have this round's compaction, and the second one does.
		first := slowCopy(t, databaseFile(s))
		firstHash := hashKV(t, c, fileRevision(t, temporaryFile(t, first)))
		compact(t, c, compacted)
		var second []byte
		after, at := revision(t, c), int64(0)
		harness.Must(t, harness.Poll(patience(), func() error {
			second = readFile(t, databaseFile(s))
			if at = fileRevision(t, temporaryFile(t, second)); at <= after {
				return fmt.Errorf("the file has revision %d, want more than %d", at, after)
			}
			return nil
		}))
		stop()
		checkCopy(t, first, c, firstHash)
		unfinished = checkCopy(t, second, c, hashKV(t, c, at)) || unfinished
	}
	if !unfinished {
		t.Error("no copy had an unfinished compaction")
	}
}

// switchTo kills the server, continues its directory with another program, and returns a new client.
func (d *dataset) switchTo(t *testing.T, s *harness.Server, kind harness.Kind, binary string, flags ...string) *clientv3.Client {
	t.Helper()
	want := hashKV(t, harness.Connect(t, s), 0)
	s.Kill()
	s.Kind, s.Binary, s.Flags = kind, binary, flags
	harness.Must(t, s.Start())
	c := harness.Connect(t, s)
	d.list(t, c, d.keys())
	expectHash(t, string(kind), hashKV(t, c, 0), want)
	return c
}

func TestEtcdContinuesAfterAKill(t *testing.T) {
	t.Parallel()
	s, c := startNative(t, "--value-cache-bytes=2000000")
	d := newDataset(t, 16*mib)
	work := func(round int) {
		churn(t, c, round)
		d.write(t, c, d.sample(d.keys()/4, uint64(round)))
		compact(t, c, revision(t, c)-5)
	}
	keelson, etcd := s.Binary, harness.MustValue(harness.Tool("etcd"))(t)

	d.writeAll(t, c)
	work(0)
	awaitCheckpoint(t, s)
	d.write(t, c, d.sample(100, 9)) // most likely only in the WAL at the kill
	c = d.switchTo(t, s, harness.Etcd, etcd)
	if !strings.Contains(s.Log(), "resume scheduled compaction") {
		t.Error("etcd found no unfinished compaction")
	}
	for round := 1; round <= 3; round++ { // etcd reuses the pages that its compactions free
		work(round)
	}
	harness.Must(t, s.Restart())
	fileRevision(t, temporaryFile(t, readFile(t, databaseFile(s))))
	c = d.switchTo(t, s, harness.Native, keelson, noCache)
	work(4)
	harness.Must(t, s.AwaitEviction())
	expectColdReads(t, s, func() { d.list(t, c, d.keys()) })
}

func TestTheFileShrinksByReplacement(t *testing.T) {
	t.Parallel()
	s, c := startNative(t, noCache)
	d := newDataset(t, 8*mib)
	for range 10 { // more waste than a file may keep
		d.writeAll(t, c)
	}
	awaitCheckpoint(t, s)
	path, saved, rewritten := databaseFile(s), hashKV(t, c, 0), metric(t, s, rewrites)
	reader, err := os.Open(path)
	harness.Must(t, err)
	defer reader.Close()
	old := stat(t, path)
	// A backup job has read the meta pages when the file is replaced.
	head := make([]byte, 2*pageSize)
	_, err = io.ReadFull(reader, head)
	harness.Must(t, err)

	compact(t, c, saved.HashRevision)
	harness.Must(t, harness.Poll(patience(), func() error {
		d.list(t, c, d.keys())
		if metric(t, s, rewrites) == rewritten {
			return errors.New("the file was not rewritten")
		}
		return nil
	}))
	if now := stat(t, path); os.SameFile(old, now) || now.Size() > old.Size()/4 {
		t.Errorf("the file has %d of %d bytes, and is the same: %v", now.Size(), old.Size(), os.SameFile(old, now))
	}
	harness.Must(t, s.AwaitLog("rewrote the database file", patience()))
	d.writeAll(t, c)
	harness.Must(t, s.AwaitEviction())
	expectColdReads(t, s, func() { d.list(t, c, d.keys()) })
	harness.Must(t, s.Stop()) // whatever it does to the old file is done

	rest, err := io.ReadAll(reader)
	harness.Must(t, err)
	content := append(head, rest...)
	if int64(len(content)) < old.Size() {
		t.Fatalf("the reader got %d of %d bytes", len(content), old.Size())
	}
	expectHash(t, "the old file", fileHash(t, temporaryFile(t, content)), saved)
}

func TestAHardLinkKeepsItsContent(t *testing.T) {
	t.Parallel()
	s, c := startNative(t)
	d := newDataset(t, mib)
	d.writeAll(t, c)
	awaitCheckpoint(t, s)
	link := filepath.Join(t.TempDir(), "db")
	harness.Must(t, os.Link(databaseFile(s), link))
	before := readFile(t, link)
	d.writeAll(t, c)
	harness.Must(t, s.AwaitLog("the database file has another hard link", patience()))
	awaitCheckpoint(t, s)
	harness.Await(t, "the server closes the linked file", func() bool { return !s.HasOpen(stat(t, link)) })
	if !bytes.Equal(readFile(t, link), before) {
		t.Error("the linked file has changed")
	}
}
