package kube

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"keelson/compat/cluster"
	"keelson/compat/harness"
)

// TestLeaderKills has an API server on three members, whose leader is killed under load.
//
//keelson:ci kube-apiserver
func TestLeaderKills(t *testing.T) {
	t.Parallel()
	kills := 3
	if harness.Proving() {
		kills = 30
	}
	f := cluster.New(t, harness.Native)
	s := newSuiteOn(t, newest, 1, f.Servers)
	s.watchAll()
	s.underLoad("leader-kill", kills, func(int) { f.KillLeader(rand.N(2 * time.Second)) })
	s.settle()
}

// TestRollingMove takes three members of etcd to Keelson, and back, below an API server that works on.
func TestRollingMove(t *testing.T) {
	t.Parallel()
	f := cluster.New(t, harness.Etcd)
	var present atomic.Value
	present.Store(f.Servers())
	s := newSuiteOn(t, newest, 1, func() []*harness.Server { return present.Load().([]*harness.Server) })
	s.watchAll()
	s.underLoad("move", 6, func(i int) {
		kind := harness.Native
		if i >= 3 {
			kind = harness.Etcd
		}
		f.Exchange(kind, func(members []*harness.Server) { present.Store(members) })
		s.readdress(f.Servers())
	})
	s.settle()
}

// readdress restarts the API server once it knows no more than one of the members.
func (s *suite) readdress(members []*harness.Server) {
	s.t.Helper()
	known := 0
	for _, m := range members {
		if slices.Contains(s.api.stores, m) {
			known++
		}
	}
	if known < 2 {
		s.api.stores = members
		harness.Must(s.t, s.api.restart(s.client))
	}
}
