package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// offeredRate is in writes per second, and well below what etcd achieves with one member. The slowest write of a load
// that has no such rate tells little, because the faster store is under more load.
const offeredRate = 2000

var atOfferedRate = fmt.Sprintf("at %s/s", count(offeredRate))

// pacedWrites offers offeredRate writes per second. Their latency counts from when they were due. `beside` may be nil,
// or is called after a tenth of the time; the writes then go on until it has returned.
func pacedWrites(t *target, atLeast time.Duration, write func(ctx context.Context, i int) error,
	beside func(context.Context) error) (sample, error) {
	stop, besideErr := make(chan struct{}), make(chan error, 1)
	go func() {
		besideErr <- runBeside(atLeast, beside)
		close(stop)
	}()
	return measured(t, func() (int, []time.Duration, error) {
		loop := openLoop{every: time.Second / offeredRate, duration: besideTimeout, workers: callers, patience: besideTimeout, stop: stop}
		result := loop.run(time.Now(), write)
		return len(result.completed), result.latencies(), errors.Join(result.firstError, <-besideErr)
	})
}

const besideTimeout = 10 * time.Minute

// runBeside calls `work`, if there is any, after a tenth of the time `atLeast`. It returns when both have passed.
func runBeside(atLeast time.Duration, work func(context.Context) error) error {
	end := time.After(atLeast)
	time.Sleep(atLeast / 10)
	var err error
	if work != nil {
		ctx, cancel := context.WithTimeout(context.Background(), besideTimeout)
		defer cancel()
		err = work(ctx)
	}
	<-end
	return err
}

// compactTo gives a call that returns when the store has removed what is older than the revision.
func (t *target) compactTo(revision int64) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := t.client(0).Compact(ctx, revision, clientv3.WithCompactPhysical())
		return err
	}
}

// loadKey is one of a few keys that are apart from the stored objects.
func loadKey(caller int) string { return fmt.Sprintf("/registry/load/%d", caller) }

func (t *target) putLoadKey(ctx context.Context, i int) error {
	key := loadKey(i % callers)
	_, err := t.client(i).Put(ctx, key, t.valueFor(key))
	return err
}

// pacedPausing is pausing at offeredRate. The revisions to compact are written in large transactions, to save time.
func pacedPausing(t *target, size sizes) (sample, error) {
	for range 3 { // two of three revisions of each key go
		if err := t.loadFast(writePrefix, size.compacted/2); err != nil {
			return sample{}, err
		}
	}
	revision, err := t.revision()
	if err != nil {
		return sample{}, err
	}
	if _, err := awaitIdle(t.pids()); err != nil {
		return sample{}, err
	}
	without, err := pacedWrites(t, size.pauseLoad, t.putLoadKey, nil)
	if err != nil {
		return sample{}, err
	}
	with, err := pacedWrites(t, size.pauseLoad, t.putLoadKey, t.compactTo(revision))
	with.worstWithout = without.worst
	return with, err
}
