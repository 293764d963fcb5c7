package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// write is an acknowledged put.
type write struct {
	revision           int64
	sent, acknowledged time.Time
}

// load writes and compacts until it is stopped, and records the true history through a watch.
type load struct {
	client  *clientv3.Client
	stop    context.CancelFunc
	writers sync.WaitGroup

	lock     sync.Mutex
	events   []*clientv3.Event
	writes   []write
	watchErr error
}

func startLoad(t *testing.T, client *clientv3.Client, seed uint64) *load {
	ctx, stop := context.WithCancel(t.Context())
	l := &load{client: client, stop: stop}
	go l.watch(t.Context())
	for i := range uint64(4) {
		random := rand.New(rand.NewPCG(seed, i))
		l.repeat(ctx, 10*time.Millisecond, func(ctx context.Context) { l.change(ctx, random) })
	}
	// Up to the present, so that only the servers' buffers hold what is not archived yet.
	l.repeat(ctx, 300*time.Millisecond, func(ctx context.Context) { _, _ = client.Compact(ctx, l.revision()) })
	return l
}

func (l *load) repeat(ctx context.Context, pause time.Duration, request func(context.Context)) {
	l.writers.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(pause) {
			call, cancel := context.WithTimeout(ctx, time.Second)
			request(call)
			cancel()
		}
	})
}

// change ignores errors: the watch tells what has happened.
func (l *load) change(ctx context.Context, random *rand.Rand) {
	key := fmt.Sprintf("/registry/pods/ns%d/p%d", random.IntN(10), random.IntN(30))
	value := strings.Repeat(fmt.Sprint(random.Uint64()), random.IntN(60))
	switch choice := random.IntN(100); {
	case choice < 10:
		_, _ = l.client.Delete(ctx, key)
	case choice < 12:
		_, _ = l.client.Delete(ctx, key, clientv3.WithPrefix())
	case choice < 22:
		_, _ = l.client.Txn(ctx).Then(clientv3.OpPut(key+"-b", value), clientv3.OpDelete(key),
			clientv3.OpPut(key+"-a\x00\xff", "")).Commit()
	case choice < 30:
		if lease, err := l.client.Grant(ctx, 3600); err == nil {
			_, _ = l.client.Put(ctx, key, value, clientv3.WithLease(lease.ID))
			if choice < 25 {
				_, _ = l.client.Revoke(ctx, lease.ID)
			}
		}
	default:
		sent := time.Now()
		if response, err := l.client.Put(ctx, key, value); err == nil {
			l.lock.Lock()
			l.writes = append(l.writes, write{response.Header.Revision, sent, time.Now()})
			l.lock.Unlock()
		}
	}
}

func (l *load) watch(ctx context.Context) {
	for response := range l.client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(1)) {
		l.lock.Lock()
		l.events = append(l.events, response.Events...)
		l.watchErr = errors.Join(l.watchErr, response.Err())
		l.lock.Unlock()
	}
}

// revision is the last one that the watch has seen.
func (l *load) revision() int64 {
	l.lock.Lock()
	defer l.lock.Unlock()
	if len(l.events) == 0 {
		return 1
	}
	return l.events[len(l.events)-1].Kv.ModRevision
}

// awaitRevision waits until the watch has seen this revision.
func (l *load) awaitRevision(t *testing.T, revision int64) {
	t.Helper()
	harness.Eventually(t, func() error {
		l.lock.Lock()
		err := l.watchErr
		l.lock.Unlock()
		harness.Must(t, err)
		if l.revision() < revision {
			return fmt.Errorf("the watch is at revision %d, expected %d", l.revision(), revision)
		}
		return nil
	})
}

// finish stops the writers and returns a revision after their last acknowledged write.
func (l *load) finish(t *testing.T) int64 {
	l.stop()
	l.writers.Wait()
	var last int64
	harness.Eventually(t, func() error {
		response, err := l.client.Put(bounded(t), "last", "")
		if err == nil {
			last = response.Header.Revision
		}
		return err
	})
	l.awaitRevision(t, last)
	return last
}

func (l *load) keysAt(revision int64) keys {
	l.lock.Lock()
	defer l.lock.Unlock()
	out := keys{}
	for _, event := range l.events {
		if event.Kv.ModRevision > revision {
			break
		}
		delete(out, string(event.Kv.Key))
		if event.Type == clientv3.EventTypePut {
			out.add(event.Kv)
		}
	}
	return out
}
