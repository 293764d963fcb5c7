// Checks the requests that need evicted values other than by a plain read.

package scale

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"keelson/compat/harness"
)

// streamKeys reads all keys by RangeStream, and returns how many were correct.
func (d *dataset) streamKeys(ctx context.Context, c *clientv3.Client) (int, error) {
	request := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}
	stream, err := pb.NewKVClient(c.ActiveConnection()).RangeStream(ctx, request, grpc.MaxCallRecvMsgSize(1<<30))
	for next := 0; err == nil; {
		chunk, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return next, nil
		}
		if err == nil {
			err = d.checkRun(chunk.RangeResponse.Kvs, next)
		}
		if err != nil {
			return next, err
		}
		next += len(chunk.RangeResponse.Kvs)
	}
	return 0, err
}

func (l *largeStore) streamAll(t *testing.T) {
	count, err := l.streamKeys(bounded(t), l.client)
	harness.Must(t, err)
	if count != l.keys() {
		t.Errorf("got %d of %d keys", count, l.keys())
	}
}

// checkUpdates expects one event for each of these keys, with the value before it, in the order of revisions.
func (d *dataset) checkUpdates(watch clientv3.WatchChan, keys []int) error {
	missing := make(map[int]bool, len(keys))
	for _, i := range keys {
		missing[i] = true
	}
	for last := int64(0); len(missing) > 0; {
		response, open := <-watch
		if !open || response.Err() != nil {
			return fmt.Errorf("the watch ended %d events early: %v", len(missing), response.Err())
		}
		for _, event := range response.Events {
			i, err := d.checkValue(event.Kv)
			if err := errors.Join(err, d.checkVersion(event.PrevKv, i, event.Kv.Version-1)); err != nil {
				return err
			}
			if !missing[i] || event.Kv.ModRevision < last {
				return fmt.Errorf("unexpected event for %s at revision %d, after %d", key(i), event.Kv.ModRevision, last)
			}
			delete(missing, i)
			last = event.Kv.ModRevision
		}
	}
	return nil
}

func (l *largeStore) watchHistory(t *testing.T) {
	watch := l.client.Watch(bounded(t), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(l.loaded+1))
	harness.Must(t, l.checkUpdates(watch, l.updated))
}

func (l *largeStore) watchUpdates(t *testing.T) {
	keys := l.sample(l.keys()/50, 2)
	watch := l.client.Watch(bounded(t), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	if response := <-watch; !response.Created {
		t.Fatalf("the watch was not created: %v", response.Err())
	}
	checked := make(chan error, 1)
	go func() { checked <- l.checkUpdates(watch, keys) }()
	l.write(t, l.client, keys)
	harness.Must(t, <-checked)
}

// compareValues gives every second comparison a value that differs in its last bit.
func (l *largeStore) compareValues(t *testing.T) {
	ctx, keys := bounded(t), l.sample(1000, 3)
	harness.Must(t, inParallel(len(keys), func(n int) error {
		i, equal := keys[n], n%2 == 0
		version := l.versions[i]
		value := l.value(i, version)
		if !equal {
			value[len(value)-1] ^= 1
		}
		response, err := l.client.Txn(ctx).If(clientv3.Compare(clientv3.Value(key(i)), "=", string(value))).
			Then(clientv3.OpPut(key(i), string(l.value(i, version+1)), clientv3.WithPrevKV())).
			Else(clientv3.OpGet(key(i))).Commit()
		switch {
		case err != nil:
			return err
		case response.Succeeded != equal:
			return fmt.Errorf("the comparison of %s gave %v", key(i), response.Succeeded)
		case equal:
			l.versions[i]++
			return l.checkVersion(response.Responses[0].GetResponsePut().PrevKv, i, version)
		}
		return l.checkVersion(response.Responses[0].GetResponseRange().Kvs[0], i, version)
	}))
	l.get(t, l.client, keys)
}

func (l *largeStore) ignoreValues(t *testing.T) {
	ctx, keys := bounded(t), l.sample(500, 4)
	harness.Must(t, inParallel(len(keys), func(n int) error {
		i := keys[n]
		if _, err := l.client.Put(ctx, key(i), "", clientv3.WithIgnoreValue()); err != nil {
			return err
		}
		l.versions[i]++
		response, err := l.client.Get(ctx, key(i))
		if err != nil {
			return err
		}
		if kv := response.Kvs[0]; kv.Version != l.versions[i] || !bytes.Equal(kv.Value, l.value(i, kv.Version-1)) {
			return fmt.Errorf("version %d of %s lacks the value of version %d", kv.Version, key(i), l.versions[i]-1)
		}
		return nil
	}))
	l.write(t, l.client, keys) // so that the values follow from the versions again
}
