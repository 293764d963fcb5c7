package main

import (
	"context"
	"slices"
	"sync"
	"time"
)

// openLoop offers operations at a fixed rate, however slowly they complete. An operation waits for one of a bounded
// number of workers, and is dropped if none is free in time, as kube-apiserver rejects requests that queue too long.
type openLoop struct {
	every    time.Duration // between two operations
	duration time.Duration
	workers  int
	patience time.Duration
	stop     <-chan struct{} // if it is closed before the duration has passed, no further operation is offered
}

// completion is an operation that succeeded. Its latency counts from when it was due, so it includes the queueing.
type completion struct{ due, latency time.Duration }

type loopResult struct {
	offered    int
	completed  []completion
	failed     int
	firstError error
}

// run calls `call` for operation 0, 1, ..., where operation i is due at start + i*every, and waits for all calls.
func (l openLoop) run(start time.Time, call func(ctx context.Context, i int) error) loopResult {
	result := loopResult{offered: int((l.duration + l.every - 1) / l.every)}
	var lock sync.Mutex
	var group sync.WaitGroup
	queue := make(chan int)
	for range l.workers {
		group.Go(func() {
			for i := range queue {
				due := time.Duration(i) * l.every
				if time.Since(start)-due > l.patience {
					continue
				}
				ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
				err := call(ctx, i)
				cancel()
				latency := time.Since(start) - due
				lock.Lock()
				result.add(completion{due, latency}, err)
				lock.Unlock()
			}
		})
	}
	for i := range result.offered {
		if early := time.Duration(i)*l.every - time.Since(start); early > 0 {
			time.Sleep(early)
		}
		if l.stopped() {
			result.offered = i
			break
		}
		queue <- i
	}
	close(queue)
	group.Wait()
	return result
}

func (l openLoop) stopped() bool {
	select {
	case <-l.stop:
		return true
	default:
		return false
	}
}

func (r *loopResult) add(c completion, err error) {
	if err == nil {
		r.completed = append(r.completed, c)
		return
	}
	if r.failed++; r.firstError == nil {
		r.firstError = err
	}
}

// sample gives the latencies and the share of the offered operations that succeeded.
func (r loopResult) sample() sample {
	s := sample{ops: float64(len(r.completed)), share: 100 * float64(len(r.completed)) / float64(r.offered)}
	s.took(r.latencies())
	return s
}

func (r loopResult) latencies() []time.Duration {
	latencies := make([]time.Duration, len(r.completed))
	for i, c := range r.completed {
		latencies[i] = c.latency
	}
	return latencies
}

// timeline is one server's latency over time.
type timeline struct {
	Server  string   `json:"server"`
	Share   float64  `json:"achieved_percent"`
	Seconds []second `json:"seconds"`
	// Compactions are the seconds from the start at which they were due.
	Compactions []float64 `json:"compactions"`
}

// second describes the operations that were due in one second. Latencies are 0 if none of them succeeded.
type second struct {
	Completed int     `json:"completed"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	Max       float64 `json:"max_ms"`
}

func bySecond(completed []completion, duration time.Duration) []second {
	latencies := make([][]time.Duration, (duration+time.Second-1)/time.Second)
	for _, c := range completed {
		latencies[c.due/time.Second] = append(latencies[c.due/time.Second], c.latency)
	}
	out := make([]second, len(latencies))
	for i, some := range latencies {
		slices.Sort(some)
		out[i] = second{len(some), quantile(some, .5), quantile(some, .99), quantile(some, 1)}
	}
	return out
}
