package cluster

import (
	"testing"
	"time"

	"keelson/compat/harness"
)

// Fleet is a cluster of real servers, for the tests of other packages.
type Fleet = fleet

// New starts three members.
func New(t *testing.T, kind harness.Kind) *Fleet {
	t.Helper()
	return newFleet(t, kind, 3)
}

// Servers gives the present members.
func (f *fleet) Servers() []*harness.Server { return serversOf(f.members) }

func serversOf(members []*member) []*harness.Server {
	var out []*harness.Server
	for _, m := range members {
		out = append(out, m.Server)
	}
	return out
}

// KillLeader ends the leader by SIGKILL, and starts it again after a while.
func (f *fleet) KillLeader(away time.Duration) {
	f.t.Helper()
	m := f.leader()
	m.Kill()
	time.Sleep(away)
	harness.Must(f.t, m.Start())
}

// Exchange is one step of a rolling move: a new member comes, leads, and the oldest one goes. `announce` hears each
// time whom clients may call from then on. All members then hold the same.
func (f *fleet) Exchange(kind harness.Kind, announce func([]*harness.Server)) {
	f.t.Helper()
	f.exchange(kind, func(members []*member) { announce(serversOf(members)) })
	f.sameHash()
}
