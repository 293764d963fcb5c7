package access

import (
	"testing"

	"keelson/compat/harness"
)

// Every waiter failed at its turn and left its key, which then led the election with nobody to use it.
func TestWaitersAcrossEnablingAndDisabling(t *testing.T) {
	forEach(t, backends, func(t *testing.T, kind harness.Kind) {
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
