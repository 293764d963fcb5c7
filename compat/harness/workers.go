package harness

import (
	"context"
	"sync"
	"testing"
	"time"
)

// Workers are the goroutines of a test's background load.
type Workers struct {
	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup
}

// NewWorkers returns an empty group. It stops when the test ends, before the clients and servers that exist by now.
func NewWorkers(t testing.TB) *Workers {
	w := &Workers{}
	w.ctx, w.cancel = context.WithCancel(t.Context())
	t.Cleanup(w.Stop)
	return w
}

// Go starts a worker, which must return when its context ends.
func (w *Workers) Go(work func(context.Context)) { w.group.Go(func() { work(w.ctx) }) }

// Repeat starts a worker that calls step with n = 0, 1, 2 and so on, and pauses after each call.
func (w *Workers) Repeat(pause time.Duration, step func(ctx context.Context, n int)) {
	w.Go(func(ctx context.Context) {
		for n := 0; ctx.Err() == nil; n++ {
			step(ctx, n)
			time.Sleep(pause)
		}
	})
}

// Stop cancels the workers' context and waits for them. It may be called again.
func (w *Workers) Stop() {
	w.cancel()
	w.group.Wait()
}
