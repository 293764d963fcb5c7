package lab

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

// watch returns once the server has created the watch. The channel closes if a test waits too long.
func watch(t *testing.T, client *clientv3.Client, prefix string) clientv3.WatchChan {
	return watchIn(t.Context(), t, client, prefix)
}

func watchIn(ctx context.Context, t *testing.T, client *clientv3.Client, prefix string) clientv3.WatchChan {
	ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
	t.Cleanup(cancel)
	events := client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	harness.Must(t, harness.Expect((<-events).Created, "the watch was not created"))
	return events
}

// expectRevisions reads one event for each revision from first to last.
func expectRevisions(t *testing.T, events clientv3.WatchChan, first, last int64) {
	t.Helper()
	for next := first; next <= last; {
		response, open := <-events
		if !open || response.Err() != nil {
			t.Fatalf("the watch ended before revision %d: %v", next, response.Err())
		}
		if response.IsProgressNotify() && response.Header.Revision >= next {
			t.Fatalf("progress to revision %d has overtaken the event of %d", response.Header.Revision, next)
		}
		for _, event := range response.Events {
			if event.Kv.ModRevision != next {
				t.Fatalf("got revision %d, want %d", event.Kv.ModRevision, next)
			}
			next++
		}
	}
}

func putMany(t *testing.T, client *clientv3.Client, count int, value string) (first, last int64) {
	for range count {
		last = harness.MustValue(client.Put(t.Context(), pod, value))(t).Header.Revision
	}
	return last - int64(count) + 1, last
}

func TestAHeldWatchKeepsItsOrder(t *testing.T) {
	t.Parallel()
	onEveryBackend(t, func(t *testing.T, server lab) {
		client := harness.Connect(t, server.Server)
		server.use("action: hold-watch, duration: 1s, count: 1", "action: hold-watch, duration: 'uniform(0s, 50ms)'")
		ctx := t.Context()
		events := watchIn(ctx, t, client, "/registry/pods/")
		start := time.Now()
		// More than a stream may queue, so that the server has to resume it.
		first, last := putMany(t, client, 40, strings.Repeat("x", 200_000))
		harness.Must(t, client.RequestProgress(ctx))
		expectRevisions(t, events, first, last)
		if took := time.Since(start); took < time.Second {
			t.Errorf("the events came after %s", took)
		}
	})
}

func TestAHeldWatchLeavesOtherStreamsAndReadsCurrent(t *testing.T) {
	t.Parallel()
	server := startLab(t, harness.Options{Kind: harness.Native})
	client := harness.Connect(t, server.Server)
	server.use("action: hold-watch, duration: 1h, resource: secrets")
	held, other := watch(t, client, "/registry/secrets/"), watch(t, harness.Connect(t, server.Server), "/registry/pods/")
	harness.MustValue(client.Put(t.Context(), secret, "value"))(t)
	first, last := putMany(t, client, 3, "value")
	expectRevisions(t, other, first, last)
	if stored := harness.MustValue(client.Get(t.Context(), secret))(t); stored.Count != 1 || len(held) != 0 {
		t.Errorf("a get found %d keys, and the held watch has %d responses", stored.Count, len(held))
	}
	harness.Must(t, server.Stop())
}

func TestTheLogNamesTheSelectedEvent(t *testing.T) {
	t.Parallel()
	server := startLab(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server.Server)
	first, _ := putMany(t, client, 3, "value")
	selected := harness.MustValue(client.Put(t.Context(), secret, "value"))(t).Header.Revision
	_, last := putMany(t, client, 3, "value")
	server.use("action: hold-watch, duration: 1ms, resource: secrets")
	expectRevisions(t, client.Watch(t.Context(), "/", clientv3.WithPrefix(), clientv3.WithRev(first)), first, last)
	harness.Must(t, server.AwaitLog(fmt.Sprintf(`"key":%q,"revision":%d,`, secret, selected), harness.Timeout))
}

func TestAnEndedWatchResumesWithoutAGap(t *testing.T) {
	t.Parallel()
	onEveryBackend(t, func(t *testing.T, server lab) {
		client := harness.Connect(t, server.Server)
		server.use("name: end, action: end-watch")
		resuming := watch(t, client, "/registry/pods/")
		needsLeader := watchIn(clientv3.WithRequireLeader(t.Context()), t, client, "/registry/pods/")
		for range 5 {
			first, last := putMany(t, client, 2, "value")
			expectRevisions(t, resuming, first, last)
		}
		var ending error
		for response := range needsLeader {
			ending = response.Err()
		}
		if ended := server.faults("end-watch", "end"); ended < 5 || !errors.Is(ending, rpctypes.ErrNoLeader) {
			t.Errorf("%d watches were ended, and the one that needs a leader got %v", ended, ending)
		}
	})
}

func TestACompactionEndsTheWatchAndLosesNoKey(t *testing.T) {
	t.Parallel()
	onEveryBackend(t, func(t *testing.T, server lab) {
		client := harness.Connect(t, server.Server)
		server.use("action: compact, resource: pods, count: 1")
		events := watch(t, client, "/registry/pods/")
		revision, _ := putMany(t, client, 1, "value")
		if response := <-events; !errors.Is(response.Err(), rpctypes.ErrCompacted) {
			t.Fatalf("got %+v, want a compaction", response)
		}
		if _, err := client.Get(t.Context(), pod, clientv3.WithRev(revision)); !errors.Is(err, rpctypes.ErrCompacted) {
			t.Errorf("a read at the old revision gave %v", err)
		}
		if stored := harness.MustValue(client.Get(t.Context(), pod))(t); stored.Count != 1 {
			t.Error("the key is gone")
		}
	})
}

func TestKubernetesUnderWatchFaults(t *testing.T) {
	t.Parallel()
	const configMaps = "/api/v1/namespaces/kube-system/configmaps"
	server := startLab(t, harness.Options{Kind: harness.Native})
	api := kube.StartAPIServer(t, kube.StoreFlags(server.Server)...)
	get := func(path string) string {
		_, body, err := api.Do(http.MethodGet, path, "", nil)
		harness.Must(t, err)
		return string(body)
	}
	create := func(name string) {
		code, body, err := api.Do(http.MethodPost, configMaps, "application/json", fmt.Appendf(nil, `{"metadata":{"name":%q}}`, name))
		harness.Must(t, errors.Join(err, harness.Expect(code == http.StatusCreated, "%d %s", code, body)))
	}
	isCached := func(name string) bool { return strings.Contains(get(configMaps+"?resourceVersion=0"), `"`+name+`"`) }
	cacheFills := func() string {
		_, rest, _ := strings.Cut(get("/metrics"), `apiserver_watch_cache_initializations_total{group="",resource="configmaps"} `)
		count, _, _ := strings.Cut(rest, "\n")
		return count
	}

	server.use("action: compact, prefix: /registry/configmaps/kube-system/compacted, count: 1",
		"action: end-watch, prefix: /registry/configmaps/kube-system/ended, count: 1",
		"action: hold-watch, prefix: /registry/configmaps/kube-system/held, duration: 1h")
	before := cacheFills()
	create("compacted")
	harness.Await(t, "the API server to list again", func() bool { return cacheFills() != before && isCached("compacted") })
	create("ended")
	create("resumed")
	harness.Await(t, "the API server to watch again", func() bool { return isCached("ended") && isCached("resumed") })
	create("held")
	if !strings.Contains(get(configMaps+"/held"), `"uid"`) || isCached("held") {
		t.Error("a get should find the object, and the watch cache should not")
	}
}
