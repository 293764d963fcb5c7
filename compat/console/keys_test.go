package console

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// Random keys of awkward bytes: the tree must lead to each exactly once, and directories must count theirs.
func TestTreeReachesEveryKey(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	random := rand.New(rand.NewPCG(harness.Seed(t), 0))
	parts := []string{"/", "/", "a", "0", "\x00", "\xff", `\`, `\x41`, "é", "%", "+", "&", " ", "\u202e"}
	unique := map[string]bool{}
	for len(unique) < 1500 {
		var key string
		for range 1 + random.IntN(4) {
			key += parts[random.IntN(len(parts))]
		}
		unique[key] = true
	}
	keys := slices.Sorted(maps.Keys(unique))
	putAll(t, harness.Connect(t, server), len(keys), 100, func(i int) clientv3.Op { return clientv3.OpPut(keys[i], fmt.Sprint(i)) })

	var seen int64
	var walk func(prefix string)
	walk = func(prefix string) {
		for page := get[listing](v, "keys", "prefix", prefix); ; page = get[listing](v, "keys", "prefix", prefix, "from", page.Next) {
			for _, entry := range page.Entries {
				before := seen
				if entry.Current == nil {
					if walk(entry.Key); seen-before != entry.Keys {
						t.Fatalf("%q counts %d keys and has %d", entry.Key, entry.Keys, seen-before)
					}
				} else if text := get[value](v, "value", "key", entry.Key).Text; text != fmt.Sprint(seen) {
					t.Fatalf("key %d is %q, but the tree has %q, which is key %s", seen, keys[seen], entry.Key, text)
				} else {
					seen++
				}
			}
			if page.Next == "" {
				return
			}
		}
	}
	if walk(""); seen != int64(len(keys)) {
		t.Errorf("reached %d of %d keys", seen, len(keys))
	}
}

func TestHistoryCrossesDeletionsUpToTheCompaction(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server)
	var want []version // newest first
	for range 3 {
		for n := int64(1); n <= 40; n++ {
			want = slices.Insert(want, 0, version{put(t, client, "k", strings.Repeat("x", int(n))), n, n, false})
			put(t, client, "other", "")
		}
		want = slices.Insert(want, 0, version{Revision: harness.MustValue(client.Delete(t.Context(), "k"))(t).Header.Revision, Deleted: true})
	}
	read := func() (all []version) {
		for page := get[history](v, "versions", "key", "k"); ; page = get[history](v, "versions", "key", "k", "revision", page.Next) {
			if all = append(all, page.Versions...); page.Next == 0 {
				return all
			}
		}
	}
	if got := read(); !slices.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	harness.MustValue(client.Compact(t.Context(), want[60].Revision+1, clientv3.WithCompactPhysical()))(t)
	if got := read(); !slices.Equal(got, want[:61]) {
		t.Errorf("after the compaction got %v\nwant %v", got, want[:61])
	}
	v.expect(410, "GET", fmt.Sprint("/api/value?key=k&revision=", want[61].Revision), "")
	v.expect(404, "GET", "/api/value?key=k", "")
}

// deletedKeys walks the tree of deleted keys, and returns the revision of each deletion.
func deletedKeys(v visitor, prefix string) map[string]int64 {
	found := map[string]int64{}
	for from := ""; ; {
		page := get[listing](v, "keys/deleted", "prefix", prefix, "from", from)
		for _, entry := range page.Entries {
			below := map[string]int64{entry.Key: entry.Deleted}
			if entry.Deleted == 0 {
				below = deletedKeys(v, entry.Key)
			}
			before := len(found)
			if maps.Copy(found, below); len(below) == 0 || len(found) != before+len(below) || len(page.Entries) > 100 {
				v.t.Fatalf("%q is empty, listed twice, or on a page of %d entries", entry.Key, len(page.Entries))
			}
		}
		if from = page.Next; from == "" {
			return found
		}
	}
}

func TestDeletedKeysAreFoundUntilTheyAreCompacted(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			server, v := start(t, harness.Options{Kind: kind})
			client := harness.Connect(t, server)
			remove := func(key string, options ...clientv3.OpOption) int64 {
				return harness.MustValue(client.Delete(t.Context(), key, options...))(t).Header.Revision
			}
			lease := harness.MustValue(client.Grant(t.Context(), 3600))(t).ID
			put(t, client, "/leased/a", "", clientv3.WithLease(lease))
			for _, key := range []string{"/early/a", "/live/a", "/live/again", "/pods/web", "top"} {
				put(t, client, key, "last value of "+key)
			}
			many := func(i int) string { return fmt.Sprintf("/pods/job-%03d", i) }
			putAll(t, client, 250, 125, func(i int) clientv3.Op { return clientv3.OpPut(many(i), "") })

			want := map[string]int64{"/early/a": remove("/early/a")}
			want["top"] = remove("top")
			want["/leased/a"] = harness.MustValue(client.Revoke(t.Context(), lease))(t).Header.Revision
			for i, revision := 0, remove("/pods/job-", clientv3.WithPrefix()); i < 250; i++ {
				want[many(i)] = revision
			}
			remove("/live/again")
			put(t, client, "/live/again", "")
			check := func(when string) {
				if got := deletedKeys(v, ""); !maps.Equal(got, want) {
					t.Errorf("%s: got %v\nwant %v", when, got, want)
				}
				if got := get[value](v, "value", "key", "top", "revision", want["top"]-1).Text; got != "last value of top" {
					t.Errorf("%s: the last value is %q", when, got)
				}
			}
			check("at first")
			harness.MustValue(client.Compact(t.Context(), want["/early/a"]))(t)
			delete(want, "/early/a")
			check("after the compaction")
			if kind != harness.Memory {
				harness.Must(t, server.Restart())
				check("after a restart")
			}
		})
	}
}

// The versions before the deletion are more than one read of the history loads.
func TestEvictedValuesAreShown(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Native, Flags: []string{"--value-cache-bytes=1"}})
	client := harness.Connect(t, server)
	const size = 400_000
	var want []version // newest first
	for n := int64(1); n <= 5; n++ {
		want = slices.Insert(want, 0, version{put(t, client, "k", strings.Repeat("x", size)), n, size, false})
	}
	want = slices.Insert(want, 0, version{Revision: harness.MustValue(client.Delete(t.Context(), "k"))(t).Header.Revision, Deleted: true})
	put(t, client, "live", "some value")
	harness.Must(t, server.AwaitEviction())
	if got := get[history](v, "versions", "key", "k").Versions; !slices.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	if got := deletedKeys(v, ""); len(got) != 1 || got["k"] != want[0].Revision {
		t.Errorf("the deleted keys are %v", got)
	}
	if got := get[value](v, "value", "key", "k", "revision", want[1].Revision); len(got.Text) != size {
		t.Errorf("the last value has %d bytes", len(got.Text))
	}
	v.expect(200, "GET", "/api/value?key=live", "")
	v.expect(200, "GET", "/api/keys", "")
}

func TestResponsesAreBounded(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server)
	put(t, client, "binary", strings.Repeat("\x01", 1400_000))
	if got := get[value](v, "value", "key", "binary"); !got.Truncated || len(got.Text) > 4<<20 {
		t.Errorf("a hex dump of %d bytes", len(got.Text))
	}
	putAll(t, client, 20, 1, func(i int) clientv3.Op {
		return clientv3.OpPut(fmt.Sprintf("long/%02d%s", i, strings.Repeat("k", 100_000)), "")
	})
	if page := get[listing](v, "keys", "prefix", "long/"); len(page.Entries) != 3 || page.Next != "long/03" {
		t.Errorf("%d long keys, then %.20q", len(page.Entries), page.Next)
	}

	var ids []string
	for range 120 {
		ids = append(ids, fmt.Sprintf("%016x", uint64(harness.MustValue(client.Grant(t.Context(), 3600))(t).ID)))
	}
	var listed []string
	for page := get[leases](v, "leases"); ; page = get[leases](v, "leases", "from", page.Next) {
		for _, lease := range page.Leases {
			if listed = append(listed, lease.ID); lease.Granted != 3600 || len(page.Leases) > 50 {
				t.Fatalf("%+v", page)
			}
		}
		if page.Next == "" {
			break
		}
	}
	if slices.Sort(ids); !slices.Equal(listed, ids) {
		t.Errorf("listed %v\ngranted %v", listed, ids)
	}
}

func TestStopsWhileItIsUsed(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Native})
	prepareRoutes(t, harness.Connect(t, server))
	var served, visitors sync.WaitGroup
	for _, route := range dataRoutes {
		served.Add(1)
		visitors.Go(func() {
			first := sync.OnceFunc(served.Done)
			defer first()
			for {
				result, err := v.try("GET", "/api/"+route, "")
				if err != nil {
					return
				}
				if first(); result.status != 200 && result.status != 503 {
					t.Errorf("%s: %d %s", route, result.status, result.body)
					return
				}
			}
		})
	}
	served.Wait()
	if err := server.Stop(); err != nil || !strings.Contains(server.Log(), "closed etcd server") {
		t.Errorf("no clean shutdown: %v", err)
	}
	visitors.Wait()
}
