package cluster

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// change is one event: what a key became.
type change struct {
	key, value string
	deleted    bool
}

// history is what one watcher has seen from the first revision on, over all its reconnections.
type history struct {
	lock      sync.Mutex
	revisions map[int64][]change
	last      int64
	err       error
}

func newHistory() *history { return &history{revisions: map[int64][]change{}, last: 1} }

func (h *history) seen() int64 {
	h.lock.Lock()
	defer h.lock.Unlock()
	return h.last
}

// follow reads until the context ends or something is wrong. A stream that ends is begun again where it was.
func (h *history) follow(ctx context.Context, client *clientv3.Client) {
	for ctx.Err() == nil {
		stream, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
		for answer := range client.Watch(stream, "", clientv3.WithPrefix(), clientv3.WithRev(h.seen()+1)) {
			if answer.CompactRevision != 0 {
				h.fail(fmt.Errorf("revision %d was compacted at %d before it was seen", h.seen()+1, answer.CompactRevision))
			}
			h.take(answer.Events)
		}
		cancel()
		if h.failure() != nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// take adds the events of one answer, which holds whole revisions.
func (h *history) take(events []*clientv3.Event) {
	h.lock.Lock()
	defer h.lock.Unlock()
	before := h.last
	for _, event := range events {
		revision := event.Kv.ModRevision
		if h.err == nil && (revision <= before || revision > h.last+1 || revision < h.last) {
			h.err = fmt.Errorf("the watcher saw revision %d after %d, in an answer that began after %d", revision, h.last, before)
		}
		h.last = revision
		h.revisions[revision] = append(h.revisions[revision],
			change{string(event.Kv.Key), string(event.Kv.Value), event.Type == clientv3.EventTypeDelete})
	}
}

func (h *history) fail(err error) {
	h.lock.Lock()
	defer h.lock.Unlock()
	if h.err == nil {
		h.err = err
	}
}

func (h *history) failure() error {
	h.lock.Lock()
	defer h.lock.Unlock()
	return h.err
}

// await waits until a revision was seen.
func (h *history) await(revision int64, limit time.Duration) error {
	return harness.Poll(limit, func() error {
		seen := h.seen()
		return cmp.Or(harness.Permanent(h.failure()),
			harness.Expect(seen >= revision, "the watcher is at revision %d, and %d was acknowledged", seen, revision))
	})
}

// has tells whether the revision made this change.
func (h *history) has(revision int64, want change) bool {
	h.lock.Lock()
	defer h.lock.Unlock()
	for _, got := range h.revisions[revision] {
		if got == want {
			return true
		}
	}
	return false
}

// repeated gives a value that was written twice. All that the load writes is written once.
func (h *history) repeated() error {
	h.lock.Lock()
	defer h.lock.Unlock()
	first := map[change]int64{}
	for revision := int64(2); revision <= h.last; revision++ {
		for _, c := range h.revisions[revision] {
			if before := first[c]; before != 0 && !c.deleted {
				return fmt.Errorf("%v was written at revision %d and again at %d", c, before, revision)
			}
			first[c] = revision
		}
	}
	return nil
}
