package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/kube"
)

const (
	bulkWriters  = 32
	smallRate    = 50 // writes per second of the small client
	secretPrefix = "/registry/secrets/default/"
	secretBytes  = 100 << 10

	onePhase, bulkPhase, smallPhase      = "one caller", "32 writers", "small client"
	listPhase, snapshotPhase, startPhase = "large list", "snapshot", "API server"
)

// condition is what sets an ordinary machine apart from an idle one with a fast disk.
type condition struct {
	name                   string
	unevenSyncs, busyCores bool
	roundTrip              time.Duration // between members
}

var conditions = []condition{
	{name: "uneven syncs", unevenSyncs: true},
	{name: "busy cores", busyCores: true},
	{name: "both", unevenSyncs: true, busyCores: true},
	{name: "2 ms apart", roundTrip: 2 * time.Millisecond},
}

func (c condition) phase(name string) string { return c.name + ", " + name }

// ordinaryGoals lets a rate fall to `share` of the other server's, and a time grow by as much.
func ordinaryGoals(share float64) (goals []goal) {
	for _, c := range conditions {
		for _, g := range []goal{
			{onePhase, "one caller: p50 ms", p50Of, atMost(1 / share)},
			{bulkPhase, "32 writers: per second", rateOf, atLeast(share)},
			{smallPhase, "a small client beside them: p99 ms", p99Of, atMost(1 / share)},
			{listPhase, "a large list: ms", p50Of, atMost(1 / share)},
			{snapshotPhase, "a snapshot: ms", p50Of, atMost(1 / share)},
			{startPhase, "an API server's start: s", worstSeconds, atMost(1 / share)},
		} {
			g.phase, g.what = c.phase(g.phase), c.phase(g.what)
			goals = append(goals, g)
		}
	}
	return goals
}

// ordinary compares Keelson with etcd, and with itself without scheduling, under each condition that -only matches.
func ordinary() (bool, error) {
	if err := builder.Tools(context.Background(), "kube-apiserver"); err != nil {
		return false, err
	}
	const withinNoise, half = .85, .5
	r := newRunner(etcdContenders(), nil, ordinaryGoals(withinNoise))
	r.heed(sizes{rounds: 3, large: 600}, sizes{rounds: 1, large: 100})
	compared := r.contenders
	if len(compared) == 2 {
		unscheduled := compared[1]
		unscheduled.name = "unscheduled"
		unscheduled.options.Flags = slices.Concat(unscheduled.options.Flags, []string{"--fair-scheduling=false"})
		r.contenders = []contender{compared[0], compared[1], unscheduled}
	}
	length := choose(*duration, 6*time.Second, 2*time.Second)
	for _, c := range conditions {
		if !r.wanted(c.name) {
			continue
		}
		r.shape = productionShape()
		r.shape.unevenSyncs, r.shape.roundTrip = c.unevenSyncs, c.roundTrip
		if err := r.oneAtATime(func(t *target) error { return r.ordinaryRound(t, c, length) }); err != nil {
			return false, fmt.Errorf("%s: %w", c.name, err)
		}
	}
	if len(r.samples) == 0 {
		return false, fmt.Errorf("-only: no condition matches %q", *only)
	}
	r.note("Uneven syncs first wait 4 ms at the median and 25 ms at p99. Busy cores each run another program all the time.")
	r.note("The writers run for %s. The list, the snapshot and the start are of %d MiB of Secrets.", length, r.size.large*secretBytes>>20)
	r.note("Except beside the one caller, a small client with its own certificate offers %d writes per second.", smallRate)
	all := r.contenders
	r.contenders = compared
	met, err := r.table("ordinary", "Ordinary machines; "+r.shape.String()).publish()
	if err != nil || len(all) < 3 {
		return met, err
	}
	r.contenders, r.goals, r.notes = []contender{all[2], all[1]}, ordinaryGoals(half), nil
	t := r.table("", "The same with --fair-scheduling=false")
	t.print(os.Stdout)
	return met && t.met(), nil
}

func (r *runner) ordinaryRound(t *target, c condition, length time.Duration) error {
	if _, err := t.putAll(r.size.large, secretBytes, secret); err != nil {
		return err
	}
	access, err := accessOf(t, 0)
	if err != nil {
		return err
	}
	small, err := access.connect()
	if err != nil {
		return err
	}
	defer small.Close()
	if _, err := awaitIdle(t.pids()); err != nil {
		return err
	}
	if c.busyCores {
		stop, err := harness.OccupyCores()
		if err != nil {
			return err
		}
		defer stop()
	}
	for _, p := range []struct {
		name string
		run  func() (sample, error)
	}{
		{onePhase, func() (sample, error) { return writeFor(t, 1, length/2) }},
		{bulkPhase, func() (sample, error) { return writeFor(t, bulkWriters, length) }},
		{listPhase, func() (sample, error) { return timed(t, 3, listSecrets, r.size.large) }},
		{snapshotPhase, func() (sample, error) { return timed(t, 3, downloadSnapshot, r.size.large) }},
		{startPhase, func() (sample, error) { return timed(t, 1, startAPIServer, r.size.large) }},
	} {
		stop := func() (sample, error) { return sample{}, nil }
		if p.name != onePhase {
			stop = startSmallClient(small)
		}
		s, err := p.run()
		beside, smallErr := stop()
		if err := errors.Join(err, smallErr); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		if r.add(c.phase(p.name), t.name, s); p.name == bulkPhase {
			r.keep(c.phase(smallPhase), t.name, beside)
		}
	}
	return nil
}

// startSmallClient writes at a fixed rate, however slow the responses are, until `stop` gives their latencies.
func startSmallClient(client *clientv3.Client) (stop func() (sample, error)) {
	var lock sync.Mutex
	var result loopResult
	var group sync.WaitGroup
	ticker, done := time.NewTicker(time.Second/smallRate), make(chan struct{})
	write := func(key string, due time.Time) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		defer cancel()
		_, err := client.Put(ctx, key, randomValue(key, leaseBytes))
		lock.Lock()
		defer lock.Unlock()
		result.offered++
		result.add(completion{latency: time.Since(due)}, err)
	}
	group.Go(func() {
		defer ticker.Stop()
		for i := 0; ; i++ {
			select {
			case due := <-ticker.C:
				group.Go(func() { write(objectKey(tenantPrefix(0), i%smallRate), due) })
			case <-done:
				return
			}
		}
	})
	return func() (sample, error) {
		close(done)
		group.Wait()
		return result.sample(), result.firstError
	}
}

// writeFor has each writer put one key after the other, through the members in turn.
func writeFor(t *target, writers int, length time.Duration) (sample, error) {
	return measured(t, func() (int, []time.Duration, error) {
		var next atomic.Int64
		latencies, errs := make([][]time.Duration, writers), make([]error, writers)
		ctx, cancel := context.WithTimeout(context.Background(), length+callTimeout)
		defer cancel()
		var group sync.WaitGroup
		for w := range writers {
			group.Go(func() {
				for end := time.Now().Add(length); errs[w] == nil && time.Now().Before(end); {
					i, start := int(next.Add(1)), time.Now()
					// Small values, or the faster store would have the larger snapshot.
					_, errs[w] = t.client(i%len(t.members)).Put(ctx, objectKey("/bulk/", i%1000), "value")
					latencies[w] = append(latencies[w], time.Since(start))
				}
			})
		}
		group.Wait()
		all := slices.Concat(latencies...)
		return len(all), all, errors.Join(errs...)
	})
}

func timed(t *target, times int, work func(ctx context.Context, t *target, secrets int) error, secrets int) (sample, error) {
	return measured(t, calls(1, times, func(ctx context.Context, _, _ int) error { return work(ctx, t, secrets) }))
}

func listSecrets(ctx context.Context, t *target, secrets int) error {
	list, err := t.client(0).Get(ctx, secretPrefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	return harness.Expect(len(list.Kvs) == secrets, "the list has %d of %d Secrets", len(list.Kvs), secrets)
}

func downloadSnapshot(ctx context.Context, t *target, secrets int) error {
	snapshot, err := t.client(0).SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	defer snapshot.Snapshot.Close()
	size, err := io.Copy(io.Discard, snapshot.Snapshot)
	return errors.Join(err, harness.Expect(size > int64(secrets)*secretBytes, "the snapshot has only %d bytes", size))
}

// startAPIServer returns once one is ready, and has the Secrets in its cache.
func startAPIServer(_ context.Context, t *target, _ int) error {
	server, err := kube.LaunchAPIServer(context.Background(), t.folder, kube.StoreFlags(t.members...)...)
	if err != nil {
		return err
	}
	defer server.Kill()
	return harness.Poll(callTimeout, func() error {
		code, body, err := server.Do("GET", "/api/v1/namespaces/none/secrets?resourceVersion=0", "", nil)
		return errors.Join(err, harness.Expect(code == http.StatusOK, "listing Secrets: %d %.200s", code, body))
	})
}

// secret gives the key and the Protobuf encoding of one, as kube-apiserver stores it.
func secret(i int) (key, value string) {
	field := func(number protowire.Number, content ...string) string {
		return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), strings.Join(content, "")))
	}
	name := fmt.Sprint("release-", i)
	object := field(1, field(1, name), field(3, "default")) + field(2, field(1, "release"), field(2, randomValue(name, secretBytes)))
	return secretPrefix + name, "k8s\x00" + field(1, field(1, "v1"), field(2, "Secret")) + field(2, object)
}
