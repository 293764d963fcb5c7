package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"keelson/compat/harness"
)

// journal is a watch of the whole store beside the API server, resumed by revision on the next member after every kill.
// It demands that each revision comes exactly once, in order, with the right previous values.
type journal struct {
	servers func() []*harness.Server // members of one store, of which some may be down

	lock    sync.Mutex
	last    int64 // revision
	keys    map[string]*mvccpb.KeyValue
	changes []change // name holds the key
	resumed int
	err     error
}

func startJournal(ctx context.Context, group *sync.WaitGroup, servers func() []*harness.Server) *journal {
	j := &journal{servers: servers, last: 1, keys: map[string]*mvccpb.KeyValue{}}
	group.Go(func() {
		for ctx.Err() == nil {
			members := servers()
			if err := j.follow(ctx, members[j.resumed%len(members)]); errors.Is(err, errWrong) {
				j.lock.Lock()
				j.err = err
				j.lock.Unlock()
				return
			}
			j.lock.Lock()
			j.resumed++
			j.lock.Unlock()
			time.Sleep(20 * time.Millisecond)
		}
	})
	return j
}

func (j *journal) position() int64 {
	j.lock.Lock()
	defer j.lock.Unlock()
	return j.last
}

func (j *journal) follow(ctx context.Context, server *harness.Server) error {
	conn, err := server.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: j.position() + 1, PrevKv: true}}})
	for {
		answer, err := stream.Recv()
		if err != nil {
			return err
		}
		if answer.Canceled {
			return fmt.Errorf("%w: cancelled: %s, compacted at %d", errWrong, answer.CancelReason, answer.CompactRevision)
		}
		for _, event := range answer.Events {
			if err := j.take(event); err != nil {
				return err
			}
		}
	}
}

// take checks one event. Everything that writes here changes one key per revision, or several in a
// row: a lease's end deletes its keys in one revision.
func (j *journal) take(event *mvccpb.Event) error {
	j.lock.Lock()
	defer j.lock.Unlock()
	revision, key := event.Kv.ModRevision, string(event.Kv.Key)
	same := len(j.changes) > 0 && j.changes[len(j.changes)-1].revision == revision
	if revision != j.last+1 && !(same && revision == j.last) {
		return fmt.Errorf("%w: revision %d after %d", errWrong, revision, j.last)
	}
	j.last = revision
	before := j.keys[key]
	if (before == nil) != (event.PrevKv == nil) || (before != nil && !proto.Equal(before, event.PrevKv)) {
		return fmt.Errorf("%w: previous value of %s at %d is %.200v, expected %.200v", errWrong, key, revision, event.PrevKv, before)
	}
	c := change{what: "ADDED", name: key, revision: revision}
	if event.Type == mvccpb.Event_DELETE {
		c.what = "DELETED"
		delete(j.keys, key)
	} else {
		if before != nil {
			c.what = "MODIFIED"
		}
		j.keys[key] = event.Kv
	}
	j.changes = append(j.changes, c)
	return nil
}

// of gives the changes below a kind's prefix, with names as the API has them.
func (j *journal) of(k kind) []change {
	j.lock.Lock()
	defer j.lock.Unlock()
	var out []change
	for _, c := range j.changes {
		if name, found := strings.CutPrefix(c.name, k.registry); found {
			c.name = name
			out = append(out, c)
		}
	}
	return out
}

// awaitEnd waits until the journal has reached the store's revision, and gives that.
func (j *journal) awaitEnd(limit time.Duration) (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	end, err := newestRevision(ctx, j.servers())
	if err != nil {
		return 0, err
	}
	return end, harness.Poll(limit, func() error {
		if at := j.position(); at < end {
			j.lock.Lock()
			defer j.lock.Unlock()
			return cmp.Or(harness.Permanent(j.err), fmt.Errorf("the journal is at %d, the store at %d", at, end))
		}
		return nil
	})
}

// newestRevision asks the first of the members that answers.
func newestRevision(ctx context.Context, members []*harness.Server) (int64, error) {
	var failed error
	for _, server := range members {
		client, err := server.Client()
		if err != nil {
			return 0, err
		}
		now, err := client.Get(ctx, "none")
		_ = client.Close()
		if err == nil {
			return now.Header.Revision, nil
		}
		failed = err
	}
	return 0, failed
}
