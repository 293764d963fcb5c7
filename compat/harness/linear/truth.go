package linear

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"keelson/compat/harness"
)

// change is what one revision did to one key.
type change struct {
	key, value string
	version    int64
	deleted    bool
}

// Truth is the history as the watches of all servers tell it: each must tell the same.
type Truth struct {
	lock    sync.Mutex
	history map[int64][]change // by revision
	byValue map[string]int64
	errs    []error
	foreign string // the prefix of keys whose values may be large and may repeat; "": none
}

// NewTruth knows nothing yet.
func NewTruth() *Truth { return &Truth{history: map[int64][]change{}, byValue: map[string]int64{}} }

func (h *Truth) isForeign(key string) bool {
	return h.foreign != "" && strings.HasPrefix(key, h.foreign)
}

func (h *Truth) fail(format string, arguments ...any) {
	h.lock.Lock()
	defer h.lock.Unlock()
	h.errs = append(h.errs, fmt.Errorf(format, arguments...))
}

// Err is what the watches told wrongly.
func (h *Truth) Err() error {
	h.lock.Lock()
	defer h.lock.Unlock()
	return errors.Join(h.errs...)
}

// add takes one revision from the watch of a server.
func (h *Truth) add(teller int, revision int64, events []*mvccpb.Event) {
	changes := make([]change, len(events))
	for i, event := range events {
		key, value := string(event.Kv.Key), event.Kv.Value
		if h.isForeign(key) {
			value = fmt.Appendf(nil, "CRC %08x", crc32.ChecksumIEEE(value))
		}
		changes[i] = change{key, string(value), event.Kv.Version, event.Type == mvccpb.Event_DELETE}
	}
	slices.SortFunc(changes, func(a, b change) int { return strings.Compare(a.key, b.key) })
	h.lock.Lock()
	defer h.lock.Unlock()
	if known := h.history[revision]; known != nil {
		if !slices.Equal(known, changes) {
			h.errs = append(h.errs, fmt.Errorf("revision %d is %v by the watch of server %d, but was %v", revision, changes,
				teller, known))
		}
		return
	}
	h.history[revision] = changes
	for _, c := range changes {
		if c.deleted || h.isForeign(c.key) {
			continue
		}
		if other, twice := h.byValue[c.value]; twice {
			h.errs = append(h.errs, fmt.Errorf("%s was written twice, at %d and at %d", c.value, other, revision))
		}
		h.byValue[c.value] = revision
	}
}

// of gives the revision that wrote a value; 0 if none did.
func (h *Truth) of(value string) int64 {
	h.lock.Lock()
	defer h.lock.Unlock()
	return h.byValue[value]
}

// at tells what a revision did to a key.
func (h *Truth) at(revision int64, key string) (change, bool) {
	h.lock.Lock()
	defer h.lock.Unlock()
	for _, c := range h.history[revision] {
		if c.key == key {
			return c, true
		}
	}
	return change{}, false
}

// Deletions counts those of keys with a prefix, in the whole history.
func (h *Truth) Deletions(prefix string) (n int) {
	h.lock.Lock()
	defer h.lock.Unlock()
	for _, changes := range h.history {
		for _, one := range changes {
			if one.deleted && strings.HasPrefix(one.key, prefix) {
				n++
			}
		}
	}
	return n
}

// Follower watches everything on one server for as long as the test lasts; when the stream breaks it
// goes on behind the last revision it was told.
type Follower struct {
	server   *Server
	Stop     func()
	truth    *Truth
	position atomic.Int64
	resumed  atomic.Int64
}

// Follow watches everything from the first revision on, until the context ends or it is stopped.
func Follow(ctx context.Context, group *sync.WaitGroup, one *Server, h *Truth) *Follower {
	return followAfter(ctx, group, one, h, 1)
}

func followAfter(ctx context.Context, group *sync.WaitGroup, one *Server, h *Truth, revision int64) *Follower {
	ctx, cancel := context.WithCancel(ctx)
	f := &Follower{server: one, truth: h, Stop: cancel}
	f.position.Store(revision)
	group.Go(func() {
		for ctx.Err() == nil {
			if err := f.watch(ctx); err != nil {
				h.fail("watch of server %d: %w", one.Index, err)
				return
			}
			f.resumed.Add(1)
			select {
			case <-ctx.Done():
			case <-time.After(10 * time.Millisecond):
			}
		}
	})
	return f
}

// watch returns nil when the stream breaks, and an error when a promise does.
func (f *Follower) watch(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(f.server.Conn).Watch(ctx)
	if err != nil {
		return nil
	}
	request := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: f.position.Load() + 1}
	if stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}) != nil {
		return nil
	}
	for {
		answer, err := stream.Recv()
		if err != nil {
			return nil
		}
		if answer.Canceled {
			if answer.CompactRevision != 0 {
				return fmt.Errorf("compacted at %d, position %d", answer.CompactRevision, f.position.Load())
			}
			return nil
		}
		for events := answer.Events; len(events) > 0; {
			revision, n := events[0].Kv.ModRevision, 1
			for n < len(events) && events[n].Kv.ModRevision == revision {
				n++
			}
			if last := f.position.Load(); revision != last+1 {
				return fmt.Errorf("revision %d follows %d", revision, last)
			}
			f.truth.add(f.server.Index, revision, events[:n])
			f.position.Store(revision)
			events = events[n:]
		}
	}
}

// Await waits until the watch has told a revision.
func (f *Follower) Await(revision int64, limit time.Duration) error {
	return harness.Poll(limit, func() error {
		if at := f.position.Load(); at < revision {
			return cmp.Or(harness.Permanent(f.truth.Err()),
				fmt.Errorf("the watch of server %d is at %d, expected %d", f.server.Index, at, revision))
		}
		return nil
	})
}
