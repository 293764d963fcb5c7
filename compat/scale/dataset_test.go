// Generates keys and values from a seed, writes them, and checks what a server returns for them.

package scale

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	prefix    = "/registry/secrets/default/"
	meanValue = 4096
	workers   = 8
	batchKeys = 64
)

// dataset is the keys 0 to len(versions)-1. Concurrent writers must use different keys.
type dataset struct {
	seed     uint64
	versions []int64 // as acknowledged; 0 before the first write
}

func newDataset(t *testing.T, size int) *dataset {
	return &dataset{seed: harness.Seed(t), versions: make([]int64, size/meanValue)}
}

func key(i int) string { return fmt.Sprintf("%s%08d", prefix, i) }

func (d *dataset) keys() int { return len(d.versions) }

// stream is incompressible, and different for each key and version.
func (d *dataset) stream(i int, version int64) *rand.ChaCha8 {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[0:], d.seed)
	binary.LittleEndian.PutUint64(seed[8:], uint64(i))
	binary.LittleEndian.PutUint64(seed[16:], uint64(version))
	return rand.NewChaCha8(seed)
}

// value has 1 to 7 KiB, so that some rows share a page and others span two.
func (d *dataset) value(i int, version int64) []byte {
	stream := d.stream(i, version)
	value := make([]byte, 1024+stream.Uint64()%(2*(meanValue-1024)+1))
	_, _ = stream.Read(value)
	return value
}

// sample returns distinct keys in random order. Each salt gives another choice.
func (d *dataset) sample(count int, salt uint64) []int {
	return rand.New(rand.NewPCG(d.seed, salt)).Perm(d.keys())[:min(count, d.keys())]
}

func span(from, to int) []int {
	keys := make([]int, to-from)
	for i := range keys {
		keys[i] = from + i
	}
	return keys
}

// checkValue verifies any version of a key, and returns the key's number.
func (d *dataset) checkValue(kv *mvccpb.KeyValue) (int, error) {
	i, err := strconv.Atoi(strings.TrimPrefix(string(kv.GetKey()), prefix))
	if err == nil && !bytes.Equal(kv.Value, d.value(i, kv.Version)) {
		err = fmt.Errorf("version %d of %s has a wrong value of %d bytes", kv.Version, kv.Key, len(kv.Value))
	}
	return i, err
}

func (d *dataset) checkVersion(kv *mvccpb.KeyValue, i int, version int64) error {
	if string(kv.GetKey()) != key(i) || kv.Version != version {
		return fmt.Errorf("got version %d of %q, want version %d of %s", kv.GetVersion(), kv.GetKey(), version, key(i))
	}
	_, err := d.checkValue(kv)
	return err
}

// checkRun verifies the current versions of consecutive keys.
func (d *dataset) checkRun(kvs []*mvccpb.KeyValue, first int) error {
	if first+len(kvs) > d.keys() {
		return fmt.Errorf("got %d keys, want at most %d", first+len(kvs), d.keys())
	}
	for n, kv := range kvs {
		if err := d.checkVersion(kv, first+n, d.versions[first+n]); err != nil {
			return err
		}
	}
	return nil
}

// inParallel calls do(0) to do(count-1). A worker stops at its first error.
func inParallel(count int, do func(int) error) error {
	var group sync.WaitGroup
	errs := make([]error, workers)
	for w := range workers {
		group.Go(func() {
			for n := w; n < count && errs[w] == nil; n += workers {
				errs[w] = do(n)
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// put writes the next version of these keys in one revision.
func (d *dataset) put(c *clientv3.Client, keys ...int) error {
	ops := make([]clientv3.Op, len(keys))
	for n, i := range keys {
		ops[n] = clientv3.OpPut(key(i), string(d.value(i, d.versions[i]+1)))
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience())
	defer cancel()
	if _, err := c.Txn(ctx).Then(ops...).Commit(); err != nil {
		return fmt.Errorf("writing %s: %w", key(keys[0]), err)
	}
	for _, i := range keys {
		d.versions[i]++
	}
	return nil
}

// write writes the next version of these keys as fast as the server allows.
func (d *dataset) write(t *testing.T, c *clientv3.Client, keys []int) {
	t.Helper()
	harness.Must(t, inParallel((len(keys)+batchKeys-1)/batchKeys, func(n int) error {
		return d.put(c, keys[n*batchKeys:min((n+1)*batchKeys, len(keys))]...)
	}))
}

func (d *dataset) writeAll(t *testing.T, c *clientv3.Client) {
	t.Helper()
	d.write(t, c, span(0, d.keys()))
}

// keepWriting has each worker update a random key once per interval, until the returned function is called.
func (d *dataset) keepWriting(t *testing.T, c *clientv3.Client, interval time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		done <- inParallel(workers, func(w int) error {
			random := rand.New(rand.NewPCG(d.seed, uint64(w)))
			for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
				if err := d.put(c, random.IntN(d.keys()/workers)*workers+w); err != nil {
					return err
				}
			}
			return nil
		})
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the write load: %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// get reads these keys one by one.
func (d *dataset) get(t *testing.T, c *clientv3.Client, keys []int) {
	t.Helper()
	ctx := bounded(t)
	harness.Must(t, inParallel(len(keys), func(n int) error {
		response, err := c.Get(ctx, key(keys[n]))
		if err != nil {
			return fmt.Errorf("reading %s: %w", key(keys[n]), err)
		}
		if len(response.Kvs) != 1 {
			return fmt.Errorf("%s is missing", key(keys[n]))
		}
		return d.checkRun(response.Kvs, keys[n])
	}))
}

// list reads the keys below `end` in pages, as kube-apiserver does.
func (d *dataset) list(t *testing.T, c *clientv3.Client, end int) {
	t.Helper()
	const page = 500
	ctx, at := bounded(t), revision(t, c)
	for next := 0; next < end; next += page {
		response, err := c.Get(ctx, key(next), clientv3.WithRange(key(end)), clientv3.WithLimit(page), clientv3.WithRev(at))
		harness.Must(t, err)
		if left := end - next; len(response.Kvs) != min(page, left) || response.Count != int64(left) || response.More != (left > page) {
			t.Fatalf("the page at %s has %d of %d keys, more: %v", key(next), len(response.Kvs), response.Count, response.More)
		}
		harness.Must(t, d.checkRun(response.Kvs, next))
	}
}
