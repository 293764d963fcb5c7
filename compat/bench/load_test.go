// Tests the parts of the load that need no server: the values, the open loop and the watches' checks.
package main

import (
	"bytes"
	"compress/flate"
	"context"
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestValuesNeitherCompressNorRepeat(t *testing.T) {
	var compressed bytes.Buffer
	writer, _ := flate.NewWriter(&compressed, flate.BestCompression)
	for range 4 {
		_, _ = writer.Write([]byte(randomValue("key", 4096)))
	}
	if err := writer.Close(); err != nil || compressed.Len() < 4*4096*99/100 {
		t.Errorf("four values compress to %d bytes, error %v", compressed.Len(), err)
	}
}

func TestValuesShowDamage(t *testing.T) {
	for _, size := range []int{minValueBytes, 601, 4096} {
		value := []byte(randomValue("key", size))
		if len(value) != size || !intact([]byte("key"), value) {
			t.Errorf("size %d: a new value has %d bytes, or is not intact", size, len(value))
		}
		if intact([]byte("other"), value) || intact([]byte("key"), value[:3]) {
			t.Errorf("size %d: another key's value or a truncated one passes", size)
		}
		if value[size/2] ^= 1; intact([]byte("key"), value) {
			t.Errorf("size %d: a flipped bit passes", size)
		}
	}
}

// One worker is offered an operation every 500 ms, on a simulated clock. Operation 1 stalls, and operation 6 fails.
func TestOpenLoopCountsQueueingAndDropsWhatIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		refused := errors.New("refused")
		loop := openLoop{every: 500 * ms, duration: 4 * time.Second, workers: 1, patience: time.Second}
		got := loop.run(time.Now(), func(_ context.Context, i int) error {
			switch i {
			case 1:
				time.Sleep(2200 * ms)
			case 6:
				return refused
			default:
				time.Sleep(10 * ms)
			}
			return nil
		})
		want := loopResult{offered: 8, failed: 1, firstError: refused, completed: []completion{
			{0, 10 * ms}, {500 * ms, 2200 * ms}, {2000 * ms, 710 * ms}, {2500 * ms, 220 * ms}, {3500 * ms, 10 * ms}}}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
		if s := got.sample(); s.share != 62.5 || s.worst != 2200 {
			t.Errorf("share %v, worst %v", s.share, s.worst)
		}
		seconds := bySecond(got.completed, loop.duration)
		if len(seconds) != 4 || seconds[0].Max != 2200 || seconds[1] != (second{}) || seconds[2].Completed != 2 {
			t.Errorf("seconds: %+v", seconds)
		}
	})
}

func TestWatchCacheRejectsWrongEvents(t *testing.T) {
	put := func(revision int64, valueOf string) clientv3.WatchResponse {
		kv := &mvccpb.KeyValue{Key: []byte("key"), ModRevision: revision, Value: []byte(randomValue(valueOf, 100))}
		return clientv3.WatchResponse{Events: []*clientv3.Event{{Type: clientv3.EventTypePut, Kv: kv}}}
	}
	var c watchCache
	if err := c.receive(put(5, "key")); err != nil || len(c.delays) != 1 {
		t.Fatalf("error %v, delays %v", err, c.delays)
	}
	if c.receive(put(5, "key")) == nil {
		t.Error("a repeated event passes")
	}
	if c.receive(put(6, "other")) == nil {
		t.Error("another key's value passes")
	}
}
