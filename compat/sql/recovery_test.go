package sql

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

func (i *instance) put(ctx context.Context, key, value string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	answer, err := i.KV.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	return answer.GetHeader().GetRevision(), err
}

// readyz gives the status of the page that says whether linearizable reads are served.
func (i *instance) readyz() int {
	client := http.Client{Timeout: 10 * time.Second}
	answer, err := client.Get(i.Process.ClientURL + "/readyz")
	if err != nil {
		return 0
	}
	_ = answer.Body.Close()
	return answer.StatusCode
}

// TestALostDatabaseIsTold: what cannot be proved fresh fails, the rest goes on, and all comes back.
func TestALostDatabaseIsTold(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	one := c.instances[0]
	_, err := one.put(t.Context(), "k", linear.Unique("v"))
	harness.Must(t, err)
	if code := one.readyz(); code != 200 {
		t.Fatalf("/readyz is %d", code)
	}
	for name, fault := range map[string]struct{ begin, end func() }{
		"refused": {func() { one.proxy.Refuse(true); one.proxy.Cut() }, func() { one.proxy.Refuse(false) }},
		"silent":  {one.proxy.Hold, one.proxy.Release},
	} {
		fault.begin()
		harness.Await(t, "/readyz fails while the database is "+name, func() bool { return one.readyz() == 503 })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		if _, err := one.KV.Range(ctx, &pb.RangeRequest{Key: []byte("k")}); err == nil {
			t.Errorf("%s: a linearizable read is answered", name)
		}
		if answer, err := one.KV.Range(ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true}); err != nil || len(answer.Kvs) != 1 {
			t.Errorf("%s: a serializable read is not answered: %v", name, err)
		}
		cancel()
		if _, err := c.instances[1].put(t.Context(), "k", linear.Unique("v")); err != nil {
			t.Errorf("%s: the other instance: %v", name, err)
		}
		fault.end()
		harness.Await(t, "/readyz is well again", func() bool { return one.readyz() == 200 })
		revision, err := c.awaitAll()
		harness.Must(t, err)
		harness.Must(t, c.equalHashes(revision))
	}
}

// TestAFrozenPrimaryIsLeft: its kernel keeps the connections up while another server has taken its place,
// and the process waited for it for as long as it stood there.
func TestAFrozenPrimaryIsLeft(t *testing.T) {
	t.Parallel()
	p := harness.StartPostgres(t)
	url, err := p.CreateDatabase()
	harness.Must(t, err)
	standby, err := p.Standby()
	harness.Must(t, err)
	t.Cleanup(standby.Remove)
	here := fmt.Sprintf("127.0.0.1:%d", p.Port)
	c := emptyCluster(t, p, url)
	c.add(harness.Options{Kind: harness.Postgres, Name: "i0",
		Database: strings.Replace(url, here, fmt.Sprintf("%s,127.0.0.1:%d", here, standby.Port), 1)}, nil)
	_, err = c.awaitAll()
	harness.Must(t, err)
	p.Pause()
	harness.Must(t, standby.Promote())
	_, err = c.instances[0].Await(time.Minute)
	harness.Must(t, err)
}

// TestPausedPastTheCut pauses an instance for so long that the log behind it is gone. It loads the tables
// and goes on; a watch on it has no gap. Another instance is started under the same load.
func TestPausedPastTheCut(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	h := linear.NewTruth()
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	followers := []*linear.Follower{linear.Follow(ctx, &group, c.instances[0].Server, h), linear.Follow(ctx, &group, c.instances[1].Server, h)}
	last, err := c.awaitAll()
	harness.Must(t, err)
	harness.Must(t, followers[1].Await(last, recovery))
	c.instances[1].Process.Signal(syscall.SIGSTOP)
	resume := sync.OnceFunc(func() { c.instances[1].Process.Signal(syscall.SIGCONT) })
	defer resume()
	lowest := func() int64 {
		out, err := c.postgres.Exec(c.database, "SELECT coalesce(min(seq), 0) FROM keelson.log")
		harness.Must(t, err)
		n, _ := strconv.ParseInt(out, 10, 64)
		return n
	}
	head, err := c.postgres.Exec(c.database, "SELECT seq FROM keelson.log_head")
	harness.Must(t, err)
	paused, err := strconv.ParseInt(head, 10, 64)
	harness.Must(t, err)
	// Over the 10 s after which it is not live, enough for a few steps of the checkpoint.
	load, stop := context.WithCancel(t.Context())
	defer stop()
	padding := strings.Repeat("x", 60_000)
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for i := 0; load.Err() == nil; i++ {
				if _, err := c.instances[0].put(t.Context(), fmt.Sprintf("cut/%d/%d", w, i%20), linear.Unique("v")+padding); err != nil {
					t.Errorf("writer: %v", err)
					return
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	harness.Await(t, "the log is cut behind the paused instance", func() bool { return lowest() > paused+1 || t.Failed() })
	c.grow(3) // bootstraps under load
	resume()
	_, err = c.instances[1].Await(recovery)
	harness.Must(t, err)
	stop()
	writers.Wait()
	last, err = c.awaitAll()
	harness.Must(t, err)
	harness.Must(t, c.equalHashes(last))
	for _, f := range followers {
		harness.Must(t, f.Await(last, recovery))
	}
	harness.Must(t, h.Err())
}

// TestAnOlderStateIsFollowed takes the database back in time under live instances: by its files, as a
// failover does that lost the last commits, and by a dump of the schema.
//
//keelson:ci
func TestAnOlderStateIsFollowed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for name, way := range map[string]struct{ save, back func() error }{
		"files": {c.postgres.Backup, c.postgres.Restore},
		"dump":  c.byDump(),
	} {
		t.Run(name, func(t *testing.T) { goBack(t, c, way.save, way.back) })
	}
}

func (c *cluster) byDump() struct{ save, back func() error } {
	var text string
	return struct{ save, back func() error }{
		func() (err error) { text, err = c.postgres.Dump(c.database, "keelson"); return err },
		func() error { return c.postgres.Load(c.database, "keelson", text, true) },
	}
}

// readOn reads through every instance without end, so that their barriers meet whatever comes.
func (c *cluster) readOn(t *testing.T) (stop func()) {
	workers := harness.NewWorkers(t)
	for _, one := range c.instances {
		workers.Repeat(time.Millisecond, func(ctx context.Context, _ int) {
			call, done := context.WithTimeout(ctx, time.Second)
			_, _ = one.KV.Range(call, &pb.RangeRequest{Key: []byte("kept/0")})
			done()
		})
	}
	return workers.Stop
}

func goBack(t *testing.T, c *cluster, save, back func() error) {
	write := func(key string) {
		t.Helper()
		for i := range 20 {
			_, err := c.instances[i%2].put(t.Context(), fmt.Sprintf("%s/%d", key, i), linear.Unique("v"))
			harness.Must(t, err)
		}
	}
	write("kept")
	harness.Must(t, save())
	saved, err := c.awaitAll()
	harness.Must(t, err)
	write("lost")
	lost, err := c.awaitAll()
	harness.Must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var ended sync.WaitGroup
	for _, one := range c.instances {
		stream, err := pb.NewWatchClient(one.Conn).Watch(ctx)
		harness.Must(t, err)
		harness.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("nothing")}}}))
		_, err = stream.Recv()
		harness.Must(t, err)
		ended.Go(func() {
			if answer, err := stream.Recv(); err == nil && !answer.Canceled {
				t.Errorf("the watch on instance %d goes on with %v", one.Index, answer)
			} else if ctx.Err() != nil {
				t.Errorf("the watch on instance %d was not ended", one.Index)
			}
		})
	}
	stop := c.readOn(t)
	err = back()
	now, err2 := c.awaitAll()
	stop()
	harness.Must(t, errors.Join(err, err2))
	harness.Must(t, err)
	ended.Wait()
	if now < lost+1_000_000 {
		t.Fatalf("saved at %d, then at %d, and after going back at %d", saved, lost, now)
	}
	harness.Must(t, c.equalHashes(now))
	for _, one := range c.instances {
		for key, count := range map[string]int64{"kept/": 20, "lost/": 0} {
			answer, err := one.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte(key), RangeEnd: []byte(key + "~"), CountOnly: true})
			if err != nil || answer.Count != count {
				t.Errorf("instance %d has %d of %s: %v", one.Index, answer.GetCount(), key, err)
			}
		}
	}
	// Removed for the next way back.
	_, err = c.instances[0].KV.DeleteRange(t.Context(), &pb.DeleteRangeRequest{Key: []byte("kept/"), RangeEnd: []byte("kept/~")})
	harness.Must(t, err)
}
