package etcdctl

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

func (s *side) status(t *testing.T) statusOf {
	t.Helper()
	var status []statusOf
	if err := json.Unmarshal([]byte(s.must(t, "endpoint", "status", "-w", "json")), &status); err != nil || len(status) != 1 {
		t.Fatalf("%v: %+v", err, status)
	}
	return status[0]
}

// fill writes versions of one key until the quota refuses one, and gives how many were taken.
func (s *side) fill(t *testing.T, value string) int {
	t.Helper()
	c := client(t, s.server)
	for i := range 1000 {
		if _, err := c.Put(t.Context(), "k", value); err != nil {
			if !strings.Contains(err.Error(), "etcdserver: mvcc: database space exceeded") {
				t.Fatal(err)
			}
			return i
		}
	}
	t.Fatal("the quota refuses nothing")
	return 0
}

// The way out of a full store that etcd's documentation names: compact, defragment, disarm.
func TestQuotaAndTheWayOut(t *testing.T) {
	const quota = 8 << 20
	sides := pairWith(t, fmt.Sprintf("--quota-backend-bytes=%d", quota))
	value := strings.Repeat("x", 256<<10)
	for _, s := range sides {
		// etcd sees what it has committed, a tenth of a second ago at worst; so more may fit there.
		taken := s.fill(t, value)
		if taken < 16 || (taken > 32 && s.server.Kind != harness.Etcd) {
			t.Errorf("%s: %d values of 256 KiB fit in 8 MiB", s.server.Kind, taken)
		}
		status := s.status(t).Status
		if status.DBSizeQuota != quota || status.DBSize < quota/2 {
			t.Errorf("%s: %+v", s.server.Kind, status)
		}
	}
	for _, line := range []string{"put a 1", "lease grant 10", "del a", "get a", "endpoint health"} {
		compare(t, sides, "full", "", words(line))
	}
	for _, s := range sides {
		if got := s.must(t, "alarm", "list"); !strings.Contains(got, "alarm:NOSPACE") {
			t.Errorf("%s: alarms %q", s.server.Kind, got)
		}
		s.must(t, "compact", fmt.Sprint(s.status(t).Status.Header.Revision))
		s.must(t, "defrag")
		if size := s.status(t).Status.DBSize; size > 1<<20 {
			t.Errorf("%s: %d bytes after compaction and defragmentation", s.server.Kind, size)
		}
	}
	ours := sides[1]
	ours.must(t, "put", "a", "1") // the alarm went with the space
	for _, s := range sides {
		s.must(t, "alarm", "disarm")
		s.must(t, "put", "a", "2")
	}
}

// Sizes were those of the last checkpoint's file: 0 on a new store, and what was removed long ago still
// counted.
func TestDefragmentationFreesTheDisk(t *testing.T) {
	s := native(t)
	c := client(t, s.server)
	value := strings.Repeat("x", 1<<20)
	for i := range 40 {
		if _, err := c.Put(t.Context(), fmt.Sprintf("big/%d", i), value); err != nil {
			t.Fatal(err)
		}
	}
	file := func() int64 {
		info, err := os.Stat(filepath.Join(s.server.DataDir, "member", "snap", "db"))
		harness.Must(t, err)
		return info.Size()
	}
	if size := s.status(t).Status.DBSize; size < 40<<20 {
		t.Errorf("size %d with 40 MiB in the store", size)
	}
	s.must(t, "defrag")
	if file() < 40<<20 {
		t.Errorf("the file has %d bytes", file())
	}
	s.must(t, "del", "big/", "--prefix")
	s.must(t, "compact", fmt.Sprint(s.status(t).Status.Header.Revision))
	s.must(t, "defrag")
	status := s.status(t).Status
	if status.DBSize > 1<<20 || status.DBSizeInUse > status.DBSize || file() > 1<<20 {
		t.Errorf("in use %d of %d, the file has %d bytes", status.DBSizeInUse, status.DBSize, file())
	}
}

// What a quota counts is a function of the history: the same on every store, and after a restart.
func TestSizeIsTheSameOnEveryStore(t *testing.T) {
	seed := harness.Seed(t)
	want := map[string]int64{}
	for _, kind := range harness.Backends {
		s, err := newSide(harness.Start(t, harness.Options{Kind: kind}))
		harness.Must(t, err)
		c := client(t, s.server)
		random := rand.New(rand.NewPCG(seed, 0))
		check := func(where string) {
			status := s.status(t).Status
			where = fmt.Sprintf("%s at revision %d", where, status.Header.Revision)
			if kind == harness.Memory {
				want[where] = status.DBSizeInUse
			} else if want[where] != status.DBSizeInUse {
				t.Errorf("%s, %s: %d bytes, in memory %d", kind, where, status.DBSizeInUse, want[where])
			}
		}
		for round := range 5 {
			write(t, c, random, 400)
			check("written")
			revision := s.status(t).Status.Header.Revision
			if _, err := c.Compact(t.Context(), revision-random.Int64N(100)); err != nil {
				t.Fatal(err)
			}
			s.must(t, "defrag", "--command-timeout=30s")
			check("compacted")
			if kind == harness.Memory || round != 2 {
				continue
			}
			harness.Must(t, s.server.Restart())
			harness.Must(t, s.server.AwaitSettled())
			check("compacted")
		}
	}
}

// write does random puts, deletes and transactions; the same ones for the same numbers.
func write(t *testing.T, c *clientv3.Client, random *rand.Rand, count int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	key := func() string { return fmt.Sprintf("k%d", random.IntN(50)) }
	put := func() clientv3.Op { return clientv3.OpPut(key(), strings.Repeat("v", random.IntN(1000))) }
	for range count {
		var err error
		switch random.IntN(5) {
		case 0:
			_, err = c.Delete(ctx, key())
		case 1:
			first, second := clientv3.OpPut("t1", key()), clientv3.OpDelete(key())
			_, err = c.Txn(ctx).Then(first, second).Commit()
		default:
			_, err = c.Do(ctx, put())
		}
		harness.Must(t, err)
	}
}
