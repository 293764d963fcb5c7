package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"keelson/compat/harness"
)

const (
	callLimit = 10 * time.Second      // a starved machine may take seconds
	pace      = 10 * time.Millisecond // between two calls of a worker: two cores bear six servers
	heldLease = 30                    // seconds; longer than any fault
	enough    = 50                    // writes, and reads, that show that all is well
	writers   = 2                     // of each kind
)

type acknowledged struct {
	revision int64
	change   change
}

// load is clients that know all members, and what they were told.
type load struct {
	t       *testing.T
	client  *clientv3.Client
	admin   *clientv3.Client // for requests that need the root role
	history *history
	workers *harness.Workers

	compacting sync.Mutex // held while nothing may be compacted
	newest     atomic.Int64
	counts     [writers]atomic.Int64 // highest acknowledged value of each counter
	writes     atomic.Int64
	reads      atomic.Int64
	refused    atomic.Int64 // calls that ended with an error

	lock sync.Mutex
	told []acknowledged
	last string // error, for the report
}

func passwordOf(user string) string { return "password of " + user }

// connect returns a client that is closed when the test ends. It is anonymous if user is empty.
func connect(t *testing.T, endpoints []string, user string) (client *clientv3.Client) {
	t.Helper()
	harness.Eventually(t, func() (err error) {
		client, err = clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second, Logger: zap.NewNop(),
			DialKeepAliveTime: 2 * time.Second, DialKeepAliveTimeout: 2 * time.Second, Username: user, Password: passwordOf(user)})
		return err
	})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func startLoad(t *testing.T, endpoints []string) *load {
	t.Helper()
	client := connect(t, endpoints, "")
	return startLoadWith(t, client, client)
}

func startLoadWith(t *testing.T, client, admin *clientv3.Client) *load {
	l := &load{t: t, client: client, admin: admin, history: newHistory(), workers: harness.NewWorkers(t)}
	l.workers.Go(func(ctx context.Context) { l.history.follow(ctx, client) })
	for i := range writers {
		l.repeat(pace, l.putter(fmt.Sprintf("put/%d", i)))
		l.repeat(pace, l.counter(i))
		l.repeat(pace, l.reader(i))
	}
	l.repeat(50*time.Millisecond, l.leaser())
	l.repeat(time.Second, l.compact)
	l.workers.Go(l.holdLease)
	return l
}

// repeat makes calls one after the other; those that end with an error count, and go on.
func (l *load) repeat(pause time.Duration, call func(context.Context) error) {
	l.workers.Repeat(pause, func(ctx context.Context, _ int) {
		limited, cancel := context.WithTimeout(ctx, callLimit)
		err := call(limited)
		cancel()
		if err != nil && ctx.Err() == nil {
			l.refused.Add(1)
			l.lock.Lock()
			l.last = err.Error()
			l.lock.Unlock()
		}
	})
}

func raise(highest *atomic.Int64, value int64) {
	for old := highest.Load(); old < value && !highest.CompareAndSwap(old, value); old = highest.Load() {
	}
}

func (l *load) acknowledge(revision int64, c change) {
	l.lock.Lock()
	l.told = append(l.told, acknowledged{revision, c})
	l.lock.Unlock()
	raise(&l.newest, revision)
	l.writes.Add(1)
}

// putter writes increasing values, whatever became of the one before.
func (l *load) putter(key string) func(context.Context) error {
	value := 0
	return func(ctx context.Context) error {
		value++
		answer, err := l.client.Put(ctx, key, strconv.Itoa(value))
		if err == nil {
			l.acknowledge(answer.Header.Revision, change{key: key, value: strconv.Itoa(value)})
		}
		return err
	}
}

// counter raises a number by one, where nobody else has: so it only ever grows, also by a call of unknown outcome.
func (l *load) counter(i int) func(context.Context) error {
	key, value, revision := fmt.Sprintf("count/%d", i), int64(0), int64(0)
	known := true
	return func(ctx context.Context) error {
		if !known {
			answer, err := l.client.Get(ctx, key)
			if err != nil {
				return err
			}
			if len(answer.Kvs) > 0 {
				revision = answer.Kvs[0].ModRevision
				value, _ = strconv.ParseInt(string(answer.Kvs[0].Value), 10, 64)
			}
		}
		text := strconv.FormatInt(value+1, 10)
		answer, err := l.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
			Then(clientv3.OpPut(key, text)).Commit()
		if known = err == nil && answer.Succeeded; !known {
			return err
		}
		value, revision = value+1, answer.Header.Revision
		l.acknowledge(revision, change{key: key, value: text})
		raise(&l.counts[i], value)
		return nil
	}
}

// reader asks for what every member has to know: all that was acknowledged before it asked.
func (l *load) reader(i int) func(context.Context) error {
	key := fmt.Sprintf("count/%d", i)
	return func(ctx context.Context) error {
		newest, count := l.newest.Load(), l.counts[i].Load()
		answer, err := l.client.Get(ctx, key)
		if err != nil {
			return err
		}
		got := int64(0)
		if len(answer.Kvs) > 0 {
			got, _ = strconv.ParseInt(string(answer.Kvs[0].Value), 10, 64)
		}
		if answer.Header.Revision < newest || got < count {
			l.history.fail(fmt.Errorf("member %x answered revision %d and %s = %d after revision %d and %d were acknowledged",
				answer.Header.MemberId, answer.Header.Revision, key, got, newest, count))
		}
		raise(&l.counts[i], got)
		raise(&l.newest, answer.Header.Revision)
		l.reads.Add(1)
		return nil
	}
}

// leaser grants leases with a key each; it takes back every other one and leaves the rest to end by themselves.
func (l *load) leaser() func(context.Context) error {
	n := 0
	return func(ctx context.Context) error {
		n++
		lease, err := l.client.Grant(ctx, 2)
		if err != nil {
			return err
		}
		c := change{key: fmt.Sprintf("leased/%d", n), value: strconv.Itoa(n)}
		put, err := l.client.Put(ctx, c.key, c.value, clientv3.WithLease(lease.ID))
		if err != nil {
			return err
		}
		l.acknowledge(put.Header.Revision, c)
		if n%2 == 0 {
			return nil
		}
		if _, err := l.client.Revoke(ctx, lease.ID); err != nil {
			return err
		}
		answer, err := l.client.Get(ctx, c.key)
		if err == nil && len(answer.Kvs) > 0 {
			l.history.fail(fmt.Errorf("%s outlived its lease, which was revoked", c.key))
		}
		return err
	}
}

// holdLease keeps one lease alive, whose key then has to stay.
func (l *load) holdLease(ctx context.Context) {
	var lease *clientv3.LeaseGrantResponse
	// What is on its way to a leader that changes is lost.
	err := harness.Poll(recovery, func() (err error) {
		ctx, cancel := context.WithTimeout(context.Background(), callLimit)
		defer cancel()
		lease, err = l.client.Grant(ctx, heldLease)
		if err == nil {
			_, err = l.client.Put(ctx, "held", "", clientv3.WithLease(lease.ID))
		}
		return err
	})
	for err == nil {
		answers, failed := l.client.KeepAlive(ctx, lease.ID)
		for range answers { // the client sends the next one by itself
		}
		err = errors.Join(failed, ctx.Err())
	}
	if ctx.Err() == nil {
		l.history.fail(fmt.Errorf("the lease that is kept alive: %w", err))
	}
}

// compact leaves what the watcher has not seen.
func (l *load) compact(ctx context.Context) error {
	l.compacting.Lock()
	defer l.compacting.Unlock()
	if revision := l.history.seen() - 200; revision > 1 {
		_, err := l.admin.Compact(ctx, revision)
		if err != nil && err.Error() != "etcdserver: mvcc: required revision has been compacted" {
			return err
		}
	}
	return nil
}

// flood has many callers write, until so many more writes were acknowledged.
func (l *load) flood(count int64) {
	l.t.Helper()
	var callers sync.WaitGroup
	enough, end := l.writes.Load()+count, time.Now().Add(recovery)
	for i := range 32 {
		put := l.putter(fmt.Sprintf("flood/%d/%d", enough, i))
		callers.Go(func() {
			for l.writes.Load() < enough && time.Now().Before(end) {
				ctx, cancel := context.WithTimeout(context.Background(), callLimit)
				_ = put(ctx)
				cancel()
			}
		})
	}
	callers.Wait()
	if l.writes.Load() < enough {
		l.t.Errorf("fewer than %d writes within %s", count, recovery)
	}
}

func (l *load) whileNotCompacting(f func()) {
	l.compacting.Lock()
	defer l.compacting.Unlock()
	f()
}

// progress waits until reads and writes succeed again, and gives what is wrong so far.
func (l *load) progress() {
	l.t.Helper()
	writes, reads := l.writes.Load()+enough, l.reads.Load()+enough
	harness.Eventually(l.t, func() error {
		l.lock.Lock()
		defer l.lock.Unlock()
		return harness.Expect(l.writes.Load() >= writes && l.reads.Load() >= reads,
			"fewer than %d writes and reads, the last error was %q", enough, l.last)
	})
	harness.Must(l.t, l.history.await(l.newest.Load(), recovery))
}

// finish ends the load and checks everything that was told.
func (l *load) finish() {
	l.t.Helper()
	l.progress()
	l.lock.Lock()
	told := l.told
	l.lock.Unlock()
	harness.Must(l.t, l.history.await(l.newest.Load(), recovery))
	harness.Must(l.t, l.history.repeated())
	for _, a := range told {
		if !l.history.has(a.revision, a.change) {
			l.t.Fatalf("%v was acknowledged at revision %d and is not in the history", a.change, a.revision)
		}
	}
	for revision := range l.history.seen() + 1 {
		if l.history.has(revision, change{key: "held", deleted: true}) {
			l.t.Errorf("the lease that was kept alive ended at revision %d", revision)
		}
	}
	l.t.Logf("%d writes, %d reads, %d errors, %d revisions", len(told), l.reads.Load(), l.refused.Load(), l.history.seen())
}
