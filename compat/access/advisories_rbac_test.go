package access

// Regression tests for etcd's advisories on access control. Each comment describes the flaw that etcd had.

import (
	"fmt"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// These RPCs had no authentication check (GHSA-q8m4-xhhv-38mg).
func TestCVE_2026_33413_UncheckedRPCs(t *testing.T) {
	forEach(t, harness.EtcdAndBackends, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind)
		outsider := f.login("outsider")
		for _, c := range []struct{ name, command, asOutsider string }{
			{"MemberList", "Cluster.MemberList", success},
			{"AlarmList", "Maintenance.Alarm action:GET", success},
			{"AlarmActivate", "Maintenance.Alarm action:ACTIVATE alarm:CORRUPT memberID:1", denied},
			{"Compact", "KV.Compact revision:5", denied},
			{"LeaseGrant", "Lease.LeaseGrant ID:9 TTL:3600", success},
			{"LeaseRevoke", "Lease.LeaseRevoke ID:1", denied},
			{"LeaseRenew", "Lease.LeaseKeepAlive ID:1", denied},
		} {
			t.Run(c.name, func(t *testing.T) {
				expectEqual(t, "anonymous", f.anonymous.call(c.command).err, userEmpty)
				expectEqual(t, "outsider", outsider.call(c.command).err, c.asOutsider)
			})
		}
		f.admin.run(getKey+" revision:3", putKey+" lease:1") // no compaction, alarm or revocation took place
	})
}

// Operations in a nested transaction were not checked (GHSA-rfx7-8w68-q57q).
func TestCVE_2026_33343_NestedTxn(t *testing.T) {
	forEach(t, harness.EtcdAndBackends, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind)
		owner := f.login("owner")
		for _, depth := range []int{1, 2, 3, 4, 16, 100} {
			for _, branch := range []string{"success", "failure"} {
				for _, format := range []string{"compare:{key:%q}", "success:{request_range:{key:%q}}",
					"success:{request_put:{key:%q}}", "success:{request_delete_range:{key:%q}}"} {
					owner.run(nest(depth, branch, fmt.Sprintf(format, "/app/key")))
					owner.expect(denied, nest(depth, branch, fmt.Sprintf(format, "/secret/key")))
				}
			}
		}
		unchanged := f.admin.run(`KV.Txn compare:{key:"/secret/key" target:VALUE value:"s"}`)
		expectEqual(t, "the key is unchanged", unchanged.field("succeeded").Bool(), true)
	})
}

// A put with prev_kv in a transaction returned a value to a user who could only write.
func TestCVE_2026_44283_PrevKVInTxn(t *testing.T) {
	forEach(t, harness.EtcdAndBackends, func(t *testing.T, kind harness.Kind) {
		writer := newFixture(t, kind).login("writer")
		for depth := range 3 {
			writer.run(nest(depth, "success", `success:{request_put:{key:"/app/key"}}`))
			writer.expect(denied, nest(depth, "success", `success:{request_put:{key:"/app/key" prev_kv:true}}`))
		}
	})
}

// A put in a transaction could attach a key to a lease that has another user's keys.
func TestCVE_2026_44283_LeaseInTxn(t *testing.T) {
	forEach(t, harness.EtcdAndBackends, func(t *testing.T, kind harness.Kind) {
		owner := newFixture(t, kind).login("owner")
		for depth := range 3 {
			owner.run(nest(depth, "success", `success:{request_put:{key:"/app/key" lease:1}}`))
			owner.expect(denied, nest(depth, "success", `success:{request_put:{key:"/app/key" lease:2}}`))
		}
	})
}

// A watch from a key onwards was checked as a watch of that key alone.
func TestGHSA_xg4h_6gfc_h4m8_OpenEndedWatch(t *testing.T) {
	forEach(t, harness.EtcdAndBackends, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind)
		watch := f.login("reader").open(timeoutContext(t), `Watch.Watch create_request:{key:"/app/key" range_end:"\0"}`)
		expectEqual(t, "open-ended watch", watch.receive().err, denied)
		expectEqual(t, "watch of one key", watch.send(watchKey).receive().err, success)
		f.admin.run(putSecret, putKey)
		events := fmt.Sprint(watch.receive().response)
		expectText(t, events, "/app/key")
		expectEqual(t, "an event of the rejected watch arrived", strings.Contains(events, "/secret"), false)
	})
}

// etcd has no minimum password length, and leaves that policy to the operator. A short password must still match
// exactly, a user without one cannot log in, and bcrypt must not silently truncate a long one.
func TestCVE_2020_15115_PasswordLength(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind)
		for i, password := range []string{"", "a", "ü", strings.Repeat("a", 71)} {
			user := fmt.Sprint("user", i)
			f.admin.run(fmt.Sprintf("Auth.UserAdd name:%q password:%q", user, password))
			f.anonymous.run(loginCommand(user, password))
			f.anonymous.expect(loginFailed, loginCommand(user, password+"a"))
		}
		f.anonymous.expect(loginFailed, loginCommand("root", ""), loginCommand("root", passwordOf("root")+"\x00more"))
		f.admin.run(`Auth.UserAdd name:"none" options:{no_password:true}`, `Auth.UserChangePassword name:"reader"`)
		expectText(t, f.anonymous.call(loginCommand("none", "")).err, "password was given for no password user")
		f.anonymous.expect(loginFailed, loginCommand("reader", ""))
		expectText(t, f.admin.call(fmt.Sprintf(`Auth.UserAdd name:"long" password:%q`, strings.Repeat("a", 73))).err, "exceeds 72 bytes")
	})
}
