package kube

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// maxAttempts bounds the repeats of a call that the store has failed.
const maxAttempts = 30

// Workload is the size of the built-in workload of `./dev swap`.
type Workload struct {
	Objects  int `json:"objects"` // of each of four kinds
	Callers  int `json:"callers"`
	Lists    int `json:"lists"` // of all objects of a kind, in pages of 500
	Watchers int `json:"watchers"`
}

// Phase is a part of the built-in workload. It needs the phases before it.
type Phase struct {
	Verb string
	// Run returns the time of each call, with its repeats. Of watch, that is the time from the start of a patch to its
	// event at each watcher.
	Run func() ([]time.Duration, error)
}

// trial is the built-in workload on one API server.
type trial struct {
	work   Workload
	client *client
	kinds  []kind
}

// Phases creates the namespaces of the built-in workload, and returns its phases in their order.
func (a *APIServer) Phases(work Workload) ([]Phase, error) {
	t := &trial{work: work, client: a.client, kinds: builtinKinds()}
	for i := range namespaces {
		_, err := t.client.create("/api/v1/namespaces", object{"metadata": map[string]any{"name": namespaceOf(i)}})
		if err != nil {
			return nil, err
		}
	}
	all := t.work.Objects * len(t.kinds)
	return []Phase{
		{"create", t.calls(all, t.create)},
		{"get", t.calls(all, t.get)},
		{"patch", t.calls(all, t.patch("patched"))},
		{"list", t.calls(t.work.Lists, t.list)},
		{"watch", t.watch},
		{"delete", t.calls(all, t.remove)},
	}, nil
}

// calls makes a phase of `n` equal calls.
func (t *trial) calls(n int, call func(i int) error) func() ([]time.Duration, error) {
	return func() ([]time.Duration, error) {
		took := make([]time.Duration, n)
		err := parallel(t.work.Callers, n, func(i int) error {
			start := time.Now()
			err := call(i)
			took[i] = time.Since(start)
			return err
		})
		return took, err
	}
}

// isTransient is whether a fault of the store can have caused the error.
func isTransient(err error) bool {
	answer, answered := errors.AsType[*apiError](err)
	return answered && (IsServerFailure(answer.code, answer.body) || answer.code == http.StatusGone)
}

// IsServerFailure is whether a response reports a fault or an overload of the API server or its store. Admission
// plugins pass a store's error on as Forbidden.
func IsServerFailure(code int, message string) bool {
	isStoreError := code == http.StatusForbidden && strings.Contains(message, "etcdserver: ")
	return code >= 500 || code == http.StatusTooManyRequests || isStoreError
}

// repeat makes a call until it succeeds. A failed write may have committed; a repeat then gets the status `done`.
func repeat(done int, call func() error) error {
	err := call()
	for attempt := 1; attempt < maxAttempts && isTransient(err); attempt++ {
		time.Sleep(time.Duration(attempt*attempt) * time.Millisecond)
		if err = call(); hasCode(err, done) {
			return nil
		}
	}
	return err
}

func (t *trial) object(i int) (k kind, namespace, name string) {
	return t.kinds[i%len(t.kinds)], namespaceOf(i / len(t.kinds)), fmt.Sprintf("object-%06d", i/len(t.kinds))
}

func (t *trial) create(i int) error {
	k, namespace, name := t.object(i)
	return repeat(http.StatusConflict, func() error {
		_, err := t.client.create(k.in(namespace), k.build(namespace, name, "created"))
		return err
	})
}

func (t *trial) get(i int) error {
	k, namespace, name := t.object(i)
	return repeat(http.StatusOK, func() error {
		_, err := t.client.get(k.in(namespace) + "/" + name)
		return err
	})
}

func (t *trial) patch(state string) func(i int) error {
	return func(i int) error {
		k, namespace, name := t.object(i)
		return repeat(http.StatusOK, func() error {
			_, err := t.client.patch(k.in(namespace)+"/"+name, k.change(name, state))
			return err
		})
	}
}

func (t *trial) remove(i int) error {
	k, namespace, name := t.object(i)
	return repeat(http.StatusNotFound, func() error {
		_, err := t.client.remove(k.in(namespace) + "/" + name)
		return err
	})
}

func (t *trial) listAll(k kind) (list *listing, err error) {
	err = repeat(http.StatusOK, func() error {
		list, err = t.client.list(k.all(), 500)
		return err
	})
	return list, err
}

func (t *trial) list(i int) error {
	list, err := t.listAll(t.kinds[i%len(t.kinds)])
	if err == nil && len(ofTest(list)) != t.work.Objects {
		err = fmt.Errorf("listed %d of %d", len(ofTest(list)), t.work.Objects)
	}
	return err
}

// watch follows the config maps with all watchers while each of them is patched once.
func (t *trial) watch() ([]time.Duration, error) {
	var group sync.WaitGroup
	defer group.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	first, err := t.listAll(t.kinds[0])
	if err != nil {
		return nil, err
	}
	watchers := make([]*watcher, t.work.Watchers)
	for i := range watchers {
		watchers[i] = &watcher{trial: t, client: newClient(t.client.base), revision: first.revision, arrived: map[string]time.Time{}}
		group.Go(func() { watchers[i].err = watchers[i].follow(ctx) })
	}
	sent := make([]time.Time, t.work.Objects)
	err = parallel(t.work.Callers, t.work.Objects, func(i int) error {
		sent[i] = time.Now()
		return t.patch("watched")(i * len(t.kinds))
	})
	if err != nil {
		return nil, err
	}
	defer time.AfterFunc(5*time.Minute, cancel).Stop()
	group.Wait()
	var took []time.Duration
	for _, w := range watchers {
		if w.err != nil {
			return nil, fmt.Errorf("a watcher got %d of %d events: %w", len(w.arrived), t.work.Objects, w.err)
		}
		for i, at := range sent {
			_, namespace, name := t.object(i * len(t.kinds))
			took = append(took, w.arrived[namespace+"/"+name].Sub(at))
		}
	}
	return took, nil
}

// watcher notes when it first saw each object's change.
type watcher struct {
	trial    *trial
	client   *client // with a connection of its own
	revision int64
	arrived  map[string]time.Time
	err      error
}

func (w *watcher) note(o object, now time.Time) {
	if _, seen := w.arrived[o.name()]; !seen && o.state() == "watched" {
		w.arrived[o.name()] = now
	}
}

func (w *watcher) hasAll() bool { return len(w.arrived) == w.trial.work.Objects }

// follow returns when it has seen all changes. If the API server ends its watch, it lists again, as an informer does.
func (w *watcher) follow(ctx context.Context) error {
	for {
		if err := w.watch(ctx); err != nil || w.hasAll() {
			return err
		}
		list, err := w.trial.listAll(w.trial.kinds[0])
		if err != nil {
			return err
		}
		w.revision = list.revision
		for _, o := range list.items {
			w.note(o, time.Now())
		}
	}
}

func (w *watcher) watch(ctx context.Context) error {
	path := fmt.Sprintf("%s?watch=1&resourceVersion=%d", w.trial.kinds[0].all(), w.revision)
	answer, err := w.client.request(ctx, "GET", path, "", nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	for lines := bufio.NewReader(answer.Body); answer.StatusCode == http.StatusOK && !w.hasAll(); {
		line, err := lines.ReadBytes('\n')
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		now := time.Now()
		var event struct{ Object object }
		if err := json.Unmarshal(line, &event); err != nil {
			return err
		}
		w.note(event.Object, now)
	}
	return nil
}
