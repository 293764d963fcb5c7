package cluster

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// NewCustom starts `size` native members, or instances on one PostgreSQL database. `customize` may change each server's
// options before its first start.
func NewCustom(t *testing.T, kind harness.Kind, size int, customize func(i int, s *harness.Server)) *Fleet {
	t.Helper()
	f := &fleet{t: t}
	for range size {
		f.members = append(f.members, f.prepare(kind))
	}
	for i, m := range f.members {
		if kind.Remote() {
			m.Database = f.members[0].Database
		} else {
			m.Flags = append(m.Flags, "--initial-cluster="+f.initialCluster())
		}
		customize(i, m.Server)
	}
	f.startAll()
	return f
}

func (f *fleet) memberOf(s *harness.Server) *member {
	return f.members[slices.Index(f.Servers(), s)]
}

// Leader waits until a majority agrees on a leader.
func (f *fleet) Leader() *harness.Server { return f.leader().Server }

// MoveLeader transfers leadership to a member.
func (f *fleet) MoveLeader(to *harness.Server) { f.lead(f.memberOf(to)) }

// CheckHashes requires the same HashKV on all members.
func (f *fleet) CheckHashes() { f.sameHash() }

// Wipe kills a bootstrap member and deletes its data. A start with its old flags must then be refused.
func (f *fleet) Wipe(s *harness.Server) {
	f.t.Helper()
	s.Kill()
	harness.Must(f.t, os.RemoveAll(s.DataDir))
	if err := s.Start(); err == nil || !strings.Contains(err.Error(), "has already been bootstrapped") {
		f.t.Fatalf("the wiped member %s was not refused as already bootstrapped: %v", s.Name, err)
	}
}

// Replace removes a wiped member and adds it again, with a new ID and the same URLs.
func (f *fleet) Replace(s *harness.Server) {
	f.t.Helper()
	m := f.memberOf(s)
	f.expel(m)
	harness.Retry(f.t, func(ctx context.Context) error {
		added, err := f.members[0].client.MemberAdd(ctx, []string{m.PeerURL})
		if err == nil {
			m.id = added.Member.ID
		}
		return err
	})
	f.members = append(f.members, m)
	// The new member compares its flags with the member list of any peer.
	for _, other := range f.others(m) {
		harness.Retry(f.t, func(ctx context.Context) error {
			_, err := other.client.MemberList(ctx)
			return err
		})
	}
	m.Flags = append(m.Flags, "--initial-cluster-state=existing")
	harness.Must(f.t, m.Start())
}

// UnderLoad runs `steps` while clients write, read, watch, compact and hold leases, and then checks every response.
// `check` waits until the clients make progress and all members have the same HashKV.
func (f *fleet) UnderLoad(steps func(check func())) {
	f.t.Helper()
	l := startLoad(f.t, f.endpoints())
	l.progress()
	steps(func() {
		f.t.Helper()
		l.progress()
		l.whileNotCompacting(f.sameHash)
	})
	l.finish()
}
