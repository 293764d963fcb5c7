package kube

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"keelson/compat/harness"
)

const (
	namespaces   = 5
	namespaceFix = "test-ns-"
	watchesEach  = 3 // of every kind, by as many clients
	objectCalls  = 16
	pageSize     = 7
)

func namespaceOf(i int) string { return fmt.Sprintf("%s%d", namespaceFix, i%namespaces) }

func inTestNamespace(name string) bool { return strings.HasPrefix(name, namespaceFix) }

// suite is one store with an API server on it, all that watches them, and what is known about them.
type suite struct {
	t       *testing.T
	store   *harness.Server // nil: a cluster, which its test has
	api     *apiServer
	client  *client
	book    *book
	kinds   []kind
	ctx     context.Context
	group   sync.WaitGroup
	journal *journal
	watches []*apiWatch
}

// newSuite has a store of one server.
func newSuite(t *testing.T, of release, customKinds int, options harness.Options) *suite {
	t.Helper()
	store := harness.Start(t, options)
	s := newSuiteOn(t, of, customKinds, func() []*harness.Server { return []*harness.Server{store} })
	s.store = store
	return s
}

// newSuiteOn starts everything on the members of a store, and makes namespaces and custom kinds.
func newSuiteOn(t *testing.T, of release, customKinds int, members func() []*harness.Server) *suite {
	t.Helper()
	s := &suite{t: t, book: newBook()}
	ctx, cancel := context.WithCancel(context.Background())
	s.ctx = ctx
	s.journal = startJournal(ctx, &s.group, members)
	api, err := newAPIServer(of, t.TempDir(), members()...)
	harness.Must(s.t, err)
	s.api, s.client = api, newClient(api.url())
	t.Cleanup(func() {
		cancel()
		api.stop()
		s.group.Wait()
	})
	start := time.Now()
	harness.Must(s.t, api.start())
	harness.Must(s.t, api.awaitReady(s.client))
	t.Logf("kube-apiserver ready after %.1f s", time.Since(start).Seconds())
	for i := range namespaces {
		_, err := s.client.create("/api/v1/namespaces", object{"metadata": map[string]any{"name": namespaceOf(i)}})
		harness.Must(s.t, err)
	}
	s.kinds = builtinKinds()
	for i := range customKinds {
		s.kinds = append(s.kinds, customKind(i))
	}
	harness.Must(s.t, parallel(4, customKinds, func(i int) error {
		k := customKind(i)
		if _, err := s.client.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", k.definition()); err != nil {
			return err
		}
		return s.awaitKind(k)
	}))
	return s
}

// awaitKind waits until a custom kind is served.
func (s *suite) awaitKind(k kind) error {
	return harness.Poll(harness.Timeout, func() error {
		_, err := s.client.get(k.all())
		return err
	})
}

// watchAll opens the API's watches of every kind, each from the revision of a list of its own.
func (s *suite) watchAll() {
	s.t.Helper()
	for _, k := range s.kinds {
		list, err := s.client.list(k.all(), 0)
		harness.Must(s.t, err)
		for range watchesEach {
			s.watches = append(s.watches, startWatch(s.ctx, &s.group, s.api.url(), k, list.revision))
		}
	}
}

// checkLists tells whether the API server read its lists in the way of its version.
func (s *suite) checkLists() error {
	page, err := s.store.Metrics()
	if err != nil {
		return err
	}
	for line := range strings.Lines(page) {
		if !strings.HasPrefix(line, "grpc_server_started_total{") || !strings.Contains(line, `grpc_method="RangeStream"`) {
			continue
		}
		streamed := !strings.HasSuffix(line, " 0\n")
		if streamed != s.api.release.streams {
			return fmt.Errorf("%s: %s", s.api.release.tool, line)
		}
		return nil
	}
	return fmt.Errorf("the store does not count calls of RangeStream")
}

// settle waits until all watches have reached the end of the history and checks them against it, the
// history against what was acknowledged, and the lists against both.
func (s *suite) settle() {
	s.t.Helper()
	// An API server renews its leases meanwhile, so what comes after this is left out.
	until, err := s.journal.awaitEnd(harness.Timeout)
	harness.Must(s.t, err)
	truth := map[string][]change{}
	for _, k := range s.kinds {
		changes := s.journal.of(k)
		truth[k.plural] = changes
		harness.Must(s.t, s.book.checkJournal(k, changes))
		list, err := s.client.list(k.all(), 0)
		harness.Must(s.t, err)
		harness.Must(s.t, s.book.checkList(k, list))
	}
	segments, resumed, events := 0, 0, 0
	for _, w := range s.watches {
		changes := truth[w.kind.plural]
		harness.Eventually(s.t, func() error {
			if len(changes) > 0 && w.reachedRevision() < changes[len(changes)-1].revision {
				return fmt.Errorf("watch of %s is at %d, the last event at %d; %v", w.kind.plural, w.reachedRevision(),
					changes[len(changes)-1].revision, w.compare(changes, until))
			}
			return nil
		})
		harness.Must(s.t, w.compare(changes, until))
		segments += len(w.segments)
		resumed += w.resumed
		events += w.seen()
	}
	s.t.Logf("%d API watches in order: %d events, resumed %d times, listed anew %d times; store's history of %d revisions, "+
		"its watch resumed %d times", len(s.watches), events, resumed, segments-len(s.watches), s.journal.position(),
		s.journal.resumed)
}
