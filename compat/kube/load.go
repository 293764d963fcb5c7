package kube

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"keelson/compat/harness"
)

const loadCallers = 12

// load works on names that nobody else uses until it is told to stop. A call without an answer, or
// with an error that the dying store may cause, gives its name up.
type load struct {
	suite   *suite
	workers *harness.Workers
	lock    sync.Mutex
	errs    []error
	calls   atomic.Int64
}

func (s *suite) startLoad(round string) *load {
	l := &load{suite: s, workers: harness.NewWorkers(s.t)}
	for caller := range loadCallers {
		l.workers.Repeat(0, func(_ context.Context, i int) {
			k := s.kinds[(caller+i)%len(s.kinds)]
			l.life(k, namespaceOf(i), fmt.Sprintf("load-%s-%02d-%05d", round, caller, i))
		})
	}
	return l
}

// life creates an object, patches it a few times and perhaps deletes it.
func (l *load) life(k kind, namespace, name string) {
	s := l.suite
	path, full := k.in(namespace)+"/"+name, namespace+"/"+name
	step := func(what, state string, call func() (object, error)) bool {
		answer, err := call()
		if err != nil {
			l.settle(k, full, what, err)
			return false
		}
		if err := k.correct(answer, full, state); err != nil {
			l.fail(err)
			return false
		}
		l.calls.Add(1)
		s.book.acknowledge(k, what, answer)
		return true
	}
	if !step("ADDED", "created", func() (object, error) {
		return s.client.create(k.in(namespace), k.build(namespace, name, "created"))
	}) {
		return
	}
	for i := range rand.IntN(3) {
		state := fmt.Sprintf("patched-%d", i)
		if !step("MODIFIED", state, func() (object, error) { return s.client.patch(path, k.change(name, state)) }) {
			return
		}
	}
	if rand.IntN(2) == 0 {
		if _, err := s.client.remove(path); err != nil {
			l.settle(k, full, "DELETED", err)
			return
		}
		l.calls.Add(1)
		s.book.deleted(s.book.entry(k, full))
	}
}

// settle deals with an error: only those that a dead store explains are allowed.
func (l *load) settle(k kind, name, what string, err error) {
	var answer *apiError
	if errors.As(err, &answer) && answer.code < 500 && answer.code != 429 && answer.code != 409 {
		l.fail(fmt.Errorf("%s %s %s: %w", what, k.plural, name, err))
	}
	l.suite.book.giveUp(k, name)
	time.Sleep(20 * time.Millisecond)
}

func (l *load) fail(err error) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.errs = append(l.errs, err)
}

func (l *load) end() error {
	l.workers.Stop()
	return errors.Join(l.errs...)
}

// kills ends the store by SIGKILL `n` times under load and starts it again on its folder and ports.
func (s *suite) kills(n int) {
	s.t.Helper()
	s.underLoad("kill", n, func(i int) {
		s.store.Kill()
		if i%2 == 0 {
			time.Sleep(rand.N(time.Second)) // else it is back at once
		}
		harness.Must(s.t, s.store.Start())
	})
}

// underLoad does harm `n` times, and each time waits until the API server is well again.
func (s *suite) underLoad(what string, n int, harm func(i int)) {
	s.t.Helper()
	l := s.startLoad(what)
	var longest time.Duration
	for i := range n {
		time.Sleep(500*time.Millisecond + rand.N(1500*time.Millisecond))
		harm(i)
		start, before := time.Now(), l.calls.Load()
		harness.Must(s.t, s.api.awaitReady(s.client))
		harness.Eventually(s.t, func() error {
			if l.calls.Load() < before+loadCallers {
				return fmt.Errorf("the load has not resumed after %s %d\n%s", what, i, s.api.logTail())
			}
			return nil
		})
		longest = max(longest, time.Since(start))
	}
	harness.Must(s.t, l.end())
	s.t.Logf("%d times %s under load: %d calls acknowledged, %d names given up, load back after at most %.1f s", n, what,
		l.calls.Load(), s.book.lost, longest.Seconds())
}
