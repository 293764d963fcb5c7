package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// watchCache is the watch that one kube-apiserver keeps on one resource.
type watchCache struct {
	client   *clientv3.Client
	prefix   string
	revision atomic.Int64    // up to which it has seen everything
	delays   []time.Duration // of each put, from when it was sent
	restarts int
	err      error
}

// watchCaches are those of one kube-apiserver for each member.
type watchCaches struct {
	t      *target
	all    []*watchCache
	ctx    context.Context // ends when stopped, or when a cache fails
	cancel func()
	group  sync.WaitGroup
}

func startWatchCaches(t *target, prefixes []string) (*watchCaches, error) {
	revision, err := t.revision()
	if err != nil {
		return nil, err
	}
	w := &watchCaches{t: t}
	w.ctx, w.cancel = context.WithCancel(clientv3.WithRequireLeader(context.Background()))
	for member := range t.members {
		for i, prefix := range prefixes {
			// A connection to this member; each resource has its own, as far as there are enough.
			c := &watchCache{client: t.client(member + i*len(t.members)), prefix: prefix}
			c.revision.Store(revision)
			w.all = append(w.all, c)
			w.group.Go(func() {
				c.err = c.follow(w.ctx)
				w.cancel()
			})
		}
	}
	return w, nil
}

// follow reads events until the context ends. If the server cancels the watch, it continues with what is left.
func (c *watchCache) follow(ctx context.Context) error {
	for {
		for response := range c.client.Watch(ctx, c.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(),
			clientv3.WithProgressNotify(), clientv3.WithRev(c.revision.Load()+1)) {
			if err := c.receive(response); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(100 * time.Millisecond):
			c.restarts++
		}
	}
}

func (c *watchCache) receive(response clientv3.WatchResponse) error {
	switch {
	case response.CompactRevision > 0:
		c.revision.Store(response.CompactRevision)
	case response.IsProgressNotify():
		c.revision.Store(max(c.revision.Load(), response.Header.Revision))
	}
	for _, event := range response.Events {
		if last := c.revision.Swap(event.Kv.ModRevision); event.Kv.ModRevision <= last {
			return fmt.Errorf("watch on %s: revision %d came after %d", c.prefix, event.Kv.ModRevision, last)
		}
		if event.Type != clientv3.EventTypePut {
			continue
		}
		if !intact(event.Kv.Key, event.Kv.Value) {
			return fmt.Errorf("watch on %s: the value of %s is not what was written", c.prefix, event.Kv.Key)
		}
		c.delays = append(c.delays, age(event.Kv.Value))
	}
	return nil
}

// awaitCurrent waits until every cache has reached the store's revision. It asks for progress notifications, as
// kube-apiserver does for a consistent list.
func (w *watchCaches) awaitCurrent() error {
	revision, err := w.t.revision()
	if err != nil {
		return err
	}
	return harness.Poll(callTimeout, func() (behind error) {
		for _, c := range w.all {
			if at := c.revision.Load(); at < revision && w.ctx.Err() == nil {
				_ = c.client.RequestProgress(w.ctx) // repeated until it has an effect
				behind = fmt.Errorf("watch on %s: at revision %d of %d", c.prefix, at, revision)
			}
		}
		return behind
	})
}

func (w *watchCaches) stop() {
	w.cancel()
	w.group.Wait()
}

// result stops the caches, and gives the delays of their events and how often a watch was canceled. If none was, each
// kube-apiserver must have seen all the acknowledged `puts`.
func (w *watchCaches) result(puts int64) (s sample, restarts int, err error) {
	w.stop()
	var delays []time.Duration
	for _, c := range w.all {
		delays, restarts, err = append(delays, c.delays...), restarts+c.restarts, errors.Join(err, c.err)
	}
	if expected := int(puts) * len(w.t.members); err == nil && restarts == 0 && len(delays) < expected {
		err = fmt.Errorf("the watches saw %d of %d puts", len(delays), expected)
	}
	s.ops = float64(len(delays))
	s.took(delays)
	return s, restarts, err
}
