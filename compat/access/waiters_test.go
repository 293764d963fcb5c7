package access

import (
	"fmt"
	"testing"

	"keelson/compat/harness"
)

// Every waiter failed at its turn and left its key, which then led the election with nobody to use it.
func TestWaitersAcrossEnablingAndDisabling(t *testing.T) {
	forEach(t, harness.Backends, func(t *testing.T, kind harness.Kind) {
		f, ctx := newFixture(t, kind), timeoutContext(t)
		awaitQueue := func(length int64) {
			harness.Await(t, "the queue's length", func() bool {
				return f.admin.run(`KV.Range key:"/app/election/" range_end:"/app/election0"`).field("count").Int() == length
			})
		}
		length := int64(1)
		enqueue := func(c client, method string) stream {
			lease := f.admin.run("Lease.LeaseGrant TTL:3600").field("ID").String()
			waiter := c.open(ctx, method+` name:"/app/election" lease:`+lease)
			length++
			awaitQueue(length)
			return waiter
		}
		byToken := enqueue(f.login("owner"), "Lock.Lock")
		harness.Await(t, "the waiter watches its own key and the leader's", func() bool {
			return harness.MustValue(f.Metric("etcd_debugging_mvcc_watcher_total"))(t) == 2
		})
		f.admin.run("Auth.AuthDisable")
		anonymous := enqueue(f.anonymous, "Election.Campaign")
		outsider := enqueue(f.certificate("outsider"), "Lock.Lock")
		owner := enqueue(f.certificate("owner"), "Election.Campaign")
		observer := f.certificate("reader").open(ctx, `Election.Observe name:"/app/election"`)
		unknown := f.anonymous.open(ctx, `Election.Observe name:"/app/election"`)
		for _, s := range []stream{observer, unknown} {
			expectEqual(t, "first leader", string(s.receive().field("kv.value").Bytes()), "leader")
		}

		f.admin.run("Auth.AuthEnable", `KV.DeleteRange key:"/app/election/3"`)
		expectEqual(t, "anonymous observer", unknown.receive().err, noResponse)
		held := string(byToken.receive().field("key").Bytes())
		expectEqual(t, "second leader", string(observer.receive().field("kv.key").Bytes()), held)
		f.admin.run(`Lock.Unlock key:"` + held + `"`)
		expectEqual(t, "anonymous waiter", anonymous.receive().err, "Unknown: etcdserver: user name is empty")
		expectEqual(t, "waiter without permission", outsider.receive().err, "Unknown: etcdserver: permission denied")
		won := string(owner.receive().field("leader.key").Bytes())
		awaitQueue(1)
		for string(observer.receive().field("kv.key").Bytes()) != won {
		}
	})
}

// The server removed the key of a denied waiter although a call at another member had won with it.
func TestADeniedWaiterLeavesASharedKey(t *testing.T) {
	t.Parallel()
	first := harness.Start(t, harness.Options{Kind: harness.Postgres, Name: "a", Flags: []string{"--bcrypt-cost=4"}})
	second := harness.Start(t, harness.Options{Kind: harness.Postgres, Name: "b", Database: first.Database})
	a, b := dial(t, first.ClientURL, nil), dial(t, second.ClientURL, nil)
	a.run(setup...)
	root, ctx := a.login("root"), timeoutContext(t)
	const queue = `KV.Range key:"/app/job/" range_end:"/app/job0"`
	for _, method := range []string{"Lock.Lock", "Election.Campaign"} {
		for _, order := range [][]string{{"old", "owner"}, {"owner", "old"}, {"old", "old"}} {
			root.run(addUser("old", "owner")...)
			root.run(`Lock.Lock name:"/app/job" lease:1`)
			clients := map[string]client{"old": b.login("old"), "owner": a.login("owner")}
			calls := map[string][]stream{}
			for i, user := range order {
				calls[user] = append(calls[user], clients[user].open(ctx, method+` name:"/app/job" lease:3`))
				harness.Await(t, "the call waits", func() bool {
					const watchers = "etcd_debugging_mvcc_watcher_total"
					return harness.MustValue(first.Metric(watchers))(t)+harness.MustValue(second.Metric(watchers))(t) == float64(2*(i+1))
				})
			}
			root.run(`Auth.UserDelete name:"old"`, `Lock.Unlock key:"/app/job/1"`)
			for user, want := range map[string]string{"old": "Unknown: etcdserver: permission denied", "owner": success} {
				for _, call := range calls[user] {
					expectEqual(t, user, call.receive().err, want)
				}
			}
			expectEqual(t, fmt.Sprint("keys after ", method, order), root.run(queue).field("count").Int(), int64(len(calls["owner"])))
			root.run(`Lock.Unlock key:"/app/job/3"`)
			for _, server := range []*harness.Server{first, second} {
				harness.Await(t, "the watches end", func() bool {
					return harness.MustValue(server.Metric("etcd_debugging_mvcc_watcher_total"))(t) == 0
				})
			}
		}
	}
}
