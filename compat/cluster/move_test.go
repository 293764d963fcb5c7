package cluster

import (
	"testing"

	"keelson/compat/harness"
)

// TestRollingMove takes an etcd cluster with auth enabled to Keelson member by member, and back, while clients work as
// a user and an administrator changes users and roles. Every new member leads for a while, so each kind has led
// followers of both. Short logs make the leaders send snapshots.
func TestRollingMove(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Etcd, 3, "--snapshot-count=300", "--snapshot-catchup-entries=100", "--bcrypt-cost=4")
	f.enableAuth()
	l := startLoadWith(t, connect(t, f.endpoints(), loadUser), connect(t, f.endpoints(), "root"))
	tenants := startTenants(l)
	l.progress()
	for _, kind := range []harness.Kind{harness.Native, harness.Etcd} {
		for range 3 {
			gone, added := f.exchange(kind, func(members []*member) {
				l.client.SetEndpoints(endpointsOf(members)...)
				l.admin.SetEndpoints(endpointsOf(members)...)
				l.progress()
			})
			l.progress()
			l.whileNotCompacting(f.sameHash)
			tenants.check(f)
			t.Logf("%s is gone, %s leads at revision %d", gone.Name, added.Name, l.newest.Load())
		}
	}
	l.finish()
}
