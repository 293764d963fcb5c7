package sql

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

var roundsFlag = flag.Int("rounds", 0, "rounds of each kind of fault (default 10; KEELSON_PROVE raises it)")

func TestMain(m *testing.M) { harness.MainWithMounts(m) }

// TestEveryoneSeesAWriteAtOnce writes through each instance and reads through all others.
//
//keelson:ci
func TestEveryoneSeesAWriteAtOnce(t *testing.T) {
	c := newCluster(t, 2)
	for _, size := range []int{2, 5} {
		c.grow(size)
		for i := range 40 {
			from := c.instances[i%size]
			value := linear.Unique("v")
			put, err := from.KV.Put(t.Context(), &pb.PutRequest{Key: []byte("seen"), Value: []byte(value)})
			harness.Must(t, err)
			var group sync.WaitGroup
			for _, to := range c.instances {
				group.Go(func() {
					answer, err := to.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("seen")})
					if err != nil || len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != value ||
						answer.Header.Revision != put.Header.Revision {
						t.Errorf("%d to %d: %v %v, expected %s at %d", from.Index, to.Index, answer, err, value, put.Header.Revision)
					}
				})
			}
			group.Wait()
			if t.Failed() {
				return
			}
		}
	}
}

// percentile of sorted durations.
func percentile(sorted []time.Duration, percent int) time.Duration {
	return sorted[min(len(sorted)-1, len(sorted)*percent/100)]
}

// TestWatchesHearOfOthersWrites measures how long after a write was acknowledged by one instance the
// watch of another delivers it, with NOTIFY and by polling.
//
//keelson:ci
func TestWatchesHearOfOthersWrites(t *testing.T) {
	for _, listen := range []bool{true, false} {
		t.Run(fmt.Sprintf("listen=%t", listen), func(t *testing.T) {
			c := newCluster(t, 2, fmt.Sprintf("--backend-listen=%t", listen))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			stream, err := pb.NewWatchClient(c.instances[1].Conn).Watch(ctx)
			harness.Must(t, err)
			harness.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
				CreateRequest: &pb.WatchCreateRequest{Key: []byte("heard")}}}))
			_, err = stream.Recv()
			harness.Must(t, err)
			var delays []time.Duration
			for range 60 {
				_, err := c.instances[0].KV.Put(ctx, &pb.PutRequest{Key: []byte("heard"), Value: []byte(linear.Unique("v"))})
				harness.Must(t, err)
				acknowledged := time.Now()
				_, err = stream.Recv()
				harness.Must(t, err)
				delays = append(delays, max(0, time.Since(acknowledged)))
				time.Sleep(time.Duration(rand.Int64N(int64(20 * time.Millisecond)))) // out of step with a poll
			}
			slices.Sort(delays)
			median := percentile(delays, 50)
			t.Logf("after the acknowledgement: median %s, p99 %s", median, percentile(delays, 99))
			if median > 150*time.Millisecond { // 50 ms are promised, on a machine that is not busy
				t.Errorf("the median is %s", median)
			}
		})
	}
}

// TestLinearizable is the test of all that may fail: rounds of calls through two, then five instances
// while a fault does its harm, each followed by a check of everything that was told.
func TestLinearizable(t *testing.T) { linearizableOn(t, harness.Postgres) }

func linearizableOn(t *testing.T, kind harness.Kind) {
	seed := harness.Seed(t)
	rounds := 10
	if harness.Proving() {
		rounds = 300
	}
	if *roundsFlag > 0 {
		rounds = *roundsFlag
	}
	for _, group := range []string{"kills", "pauses", "database", "lines"} {
		t.Run(group, func(t *testing.T) {
			t.Parallel()
			linearizable(t, newClusterOn(t, kind, 2), faults[group], rounds, seed)
		})
	}
}

// TestTheChecksAcceptNative is the same test on one server of a kind that is known to be sound.
func TestTheChecksAcceptNative(t *testing.T) {
	c := &cluster{t: t}
	c.add(harness.Options{Kind: harness.Native}, nil)
	kinds := []fault{faults["kills"][0], faults["pauses"][0]}
	linearizable(t, c, kinds, 4, harness.Seed(t))
}

// linearizable runs rounds on a cluster; half way it grows to five instances, if there were two.
func linearizable(t *testing.T, c *cluster, kinds []fault, rounds int, seed uint64) {
	random := rand.New(rand.NewPCG(seed, uint64(len(kinds))))
	trial := linear.NewTrial(t, random)
	for n := range rounds {
		if n == rounds/2 && len(c.instances) == 2 {
			c.grow(5)
		}
		for _, one := range c.instances[len(trial.Servers()):] {
			trial.Join(one.Server)
		}
		kind := kinds[n%len(kinds)]
		if err := trial.Round(func() error { return kind.do(c, random) }); err != nil {
			t.Fatalf("round %d of %d, %s: %v", n, rounds, kind.name, err)
		}
	}
	t.Logf("%+v", trial.Tally())
}
