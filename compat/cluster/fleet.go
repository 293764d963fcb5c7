// Package cluster runs clusters of real servers, etcd's and Keelson's in one, under load while their members
// change, move the leadership and die: nothing acknowledged may be lost, and no client may see time go back.
package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// recovery is the longest time until all is well after a fault has ended.
const recovery = harness.Timeout

type member struct {
	*harness.Server
	id     uint64
	client *clientv3.Client // of this member alone
}

// fleet is the members of one cluster.
type fleet struct {
	t       *testing.T
	members []*member
	flags   []string
	made    int
	user    string         // that the members' clients log in as; "" while auth is disabled
	lines   *harness.Lines // that carry what the members say to each other; nil: they speak directly, in plaintext
}

// newFleet starts a cluster of several members from nothing.
func newFleet(t *testing.T, kind harness.Kind, size int, flags ...string) *fleet {
	t.Helper()
	return newMixedFleet(t, slices.Repeat([]harness.Kind{kind}, size), flags...)
}

var (
	onlyKeelson = []harness.Kind{harness.Native, harness.Native, harness.Native}
	twoKeelson  = []harness.Kind{harness.Etcd, harness.Native, harness.Native}
	oneKeelson  = []harness.Kind{harness.Native, harness.Etcd, harness.Etcd}
)

// newFaultyFleet has TLS between its members. Its network can fail, and so can the disks of Keelson's members.
func newFaultyFleet(t *testing.T, kinds []harness.Kind, flags ...string) *fleet {
	t.Helper()
	files, err := harness.NewTLS(t.TempDir())
	harness.Must(t, err)
	f := &fleet{t: t, flags: append(files.PeerFlags(), flags...), lines: harness.NewLines()}
	t.Cleanup(f.lines.Close)
	f.found(kinds)
	return f
}

// found starts a cluster of such members, and keeps them in that order.
func (f *fleet) found(kinds []harness.Kind, each ...harness.MemberOption) {
	f.t.Helper()
	enroll := func(_ int, server *harness.Server) error {
		f.members = append(f.members, f.newMember(server))
		return nil
	}
	harness.StartCluster(f.t, harness.Options{Flags: f.flags}, len(kinds),
		append([]harness.MemberOption{harness.WithKinds(kinds...), enroll}, each...)...)
	f.readIDs()
}

// startAll starts members that become ready together.
func (f *fleet) startAll() {
	f.t.Helper()
	harness.Must(f.t, harness.StartAll(f.Servers()...))
	f.readIDs()
}

func (f *fleet) readIDs() {
	f.t.Helper()
	for _, m := range f.members {
		status, err := m.status()
		harness.Must(f.t, err)
		m.id = status.Header.MemberId
	}
}

func (f *fleet) prepare(kind harness.Kind) *member {
	f.t.Helper()
	return f.newMember(harness.PrepareForTest(f.t, harness.Options{Kind: kind, Flags: slices.Clone(f.flags)}))
}

// newMember names a server that is not started yet, and connects it to the fleet's network.
func (f *fleet) newMember(server *harness.Server) *member {
	f.t.Helper()
	f.made++
	server.Name = fmt.Sprintf("m%d-%s", f.made, server.Kind)
	if tool := string(server.Kind); server.Kind == old || server.Kind == unsupported {
		server.Kind, server.Binary = harness.Etcd, harness.MustValue(harness.Tool(tool))(f.t)
	}
	if f.lines != nil {
		server.PeerURL = strings.Replace(server.PeerURL, "http:", "https:", 1)
		harness.Must(f.t, f.lines.Connect(server))
		if server.Kind == harness.Native {
			harness.Must(f.t, server.UseFaultyDisk())
		}
	}
	return &member{Server: server, client: harness.Connect(f.t, server)}
}

func (f *fleet) initialCluster() string { return harness.InitialCluster(f.Servers()) }

func (f *fleet) endpoints() []string { return endpointsOf(f.members) }

func endpointsOf(members []*member) []string {
	var out []string
	for _, m := range members {
		out = append(out, m.ClientURL)
	}
	return out
}

func (m *member) status() (*clientv3.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return m.client.Status(ctx, m.ClientURL)
}

// leader is the member that leads by its own word and that of a majority.
func (f *fleet) leader() *member {
	f.t.Helper()
	var found *member
	harness.Eventually(f.t, func() error {
		votes := map[uint64]int{}
		for _, m := range f.members {
			if status, err := m.status(); err == nil {
				votes[status.Leader]++
			}
		}
		for _, m := range f.members {
			if votes[m.id] > len(f.members)/2 {
				found = m
				return nil
			}
		}
		return fmt.Errorf("no leader: %v", votes)
	})
	return found
}

// add brings a new member in as a learner, and has it promoted once it has the data.
func (f *fleet) add(kind harness.Kind) *member {
	f.t.Helper()
	m := f.prepare(kind)
	by := f.members[0]
	harness.Retry(f.t, func(ctx context.Context) error {
		added, err := by.client.MemberAddAsLearner(ctx, []string{m.PeerURL})
		if err == nil {
			m.id = added.Member.ID
		}
		return err
	})
	f.members = append(f.members, m)
	m.Flags = append(m.Flags, "--initial-cluster="+f.initialCluster(), "--initial-cluster-state=existing")
	harness.Must(f.t, m.Start())
	harness.Retry(f.t, func(ctx context.Context) error {
		_, err := by.client.MemberPromote(ctx, m.id)
		return err
	})
	f.logIn()
	return m
}

// logIn replaces the members' clients. Their new tokens are valid on all members, also on an etcd that joined by a snapshot.
func (f *fleet) logIn() {
	if f.user == "" {
		return
	}
	for _, m := range f.members {
		_ = m.client.Close()
		m.client = connect(f.t, []string{m.ClientURL}, f.user)
	}
}

// lead hands the leadership to a member.
func (f *fleet) lead(to *member) {
	f.t.Helper()
	harness.Retry(f.t, func(ctx context.Context) error {
		from := f.leader()
		if from == to {
			return nil
		}
		_, err := from.client.MoveLeader(ctx, to.id)
		return err
	})
}

// others are the members but one.
func (f *fleet) others(m *member) []*member {
	var out []*member
	for _, other := range f.members {
		if other != m {
			out = append(out, other)
		}
	}
	return out
}

// expel takes a member out, whose server may be dead.
func (f *fleet) expel(m *member) {
	f.t.Helper()
	left := f.others(m)
	harness.Retry(f.t, func(ctx context.Context) error {
		_, err := left[0].client.MemberRemove(ctx, m.id)
		return err
	})
	f.members = left
}

// remove takes a member out, whose server then has to end by itself.
func (f *fleet) remove(m *member) {
	f.t.Helper()
	f.expel(m)
	select {
	case <-m.Exited():
	case <-time.After(recovery):
		f.t.Errorf("%s runs on %s after its removal", m.Name, recovery)
	}
	m.Kill()
}

// exchange takes the oldest member out after a new one has come and led. `announce` hears each time whom clients
// may call from then on.
func (f *fleet) exchange(kind harness.Kind, announce func([]*member)) (gone, added *member) {
	f.t.Helper()
	gone = f.members[0]
	added = f.add(kind)
	announce(f.members)
	f.lead(added)
	announce(f.others(gone))
	f.remove(gone)
	return gone, added
}

// sameHash compares HashKV of all members at the newest revision that the first one knows.
func (f *fleet) sameHash() {
	f.t.Helper()
	harness.Retry(f.t, func(ctx context.Context) error {
		now, err := f.members[0].client.Get(ctx, "any")
		if err != nil {
			return err
		}
		var first *clientv3.HashKVResponse
		for _, m := range f.members {
			hash, err := m.client.HashKV(ctx, m.ClientURL, now.Header.Revision)
			if err != nil {
				return fmt.Errorf("HashKV of %s: %w", m.Name, err)
			}
			if first == nil {
				first = hash
			}
			if hash.Hash != first.Hash || hash.CompactRevision != first.CompactRevision {
				return fmt.Errorf("HashKV of %s at %d is %d, compacted at %d; %s has %d, %d", m.Name, now.Header.Revision,
					hash.Hash, hash.CompactRevision, f.members[0].Name, first.Hash, first.CompactRevision)
			}
		}
		return nil
	})
}
