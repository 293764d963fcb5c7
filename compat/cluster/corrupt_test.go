package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"keelson/compat/harness"
)

// spoilMember ends a member and changes a value that it has stored.
func (f *fleet) spoilMember(m *member) {
	f.t.Helper()
	f.put("key", "the right value")
	harness.Retry(f.t, func(ctx context.Context) error {
		_, err := m.client.Defragment(ctx, m.ClientURL) // what is in the log alone is in the file, too
		return err
	})
	harness.Must(f.t, m.Stop())
	m.spoil(f.t, "the right value", "the wrong value")
}

func (f *fleet) awaitCorrupt(m *member) {
	f.t.Helper()
	harness.Retry(f.t, func(ctx context.Context) error {
		found, err := f.members[0].corrupt(ctx)
		if err == nil && !slices.Equal(found, []uint64{m.id}) {
			err = fmt.Errorf("the alarm names %x, not %x", found, m.id)
		}
		return err
	})
	_, err := f.members[0].client.Put(context.Background(), "key", "value")
	if !errors.Is(err, rpctypes.ErrCorrupt) {
		f.t.Errorf("a write is answered with %v", err)
	}
}

// awaitCompactionHash waits until a member has finished the compaction at a revision, and has its hash.
func (f *fleet) awaitCompactionHash(m *member, revision int64) {
	f.t.Helper()
	harness.Retry(f.t, func(ctx context.Context) error {
		if _, err := m.client.Get(ctx, "any"); err != nil { // the member has then begun the compaction
			return err
		}
		hash, err := m.client.HashKV(ctx, m.ClientURL, revision)
		if err == nil && hash.CompactRevision >= revision {
			err = fmt.Errorf("the compaction at %d has no hash yet", revision)
		}
		return err
	})
}

// TestSpoiledMemberIsNamed has a leader of each kind find a member of the other one whose data was changed.
func TestSpoiledMemberIsNamed(t *testing.T) {
	t.Parallel()
	for leader, spoiled := range map[harness.Kind]harness.Kind{harness.Native: harness.Etcd, harness.Etcd: harness.Native} {
		t.Run(fmt.Sprintf("%s finds %s", leader, spoiled), func(t *testing.T) {
			t.Parallel()
			f := newMixedFleet(t, []harness.Kind{leader, spoiled, leader}, "--corrupt-check-time=1s")
			f.spoilMember(f.members[1])
			f.members[1].dropSum(t)
			harness.Must(t, f.members[1].Start())
			f.lead(f.members[0])
			f.awaitCorrupt(f.members[1])
		})
	}
}

// TestSpoiledMemberDoesNotStart has a member look before it takes part.
func TestSpoiledMemberDoesNotStart(t *testing.T) {
	t.Parallel()
	f := newMixedFleet(t, []harness.Kind{harness.Etcd, harness.Native, harness.Etcd},
		"--feature-gates=InitialCorruptCheck=true")
	for _, m := range f.members {
		harness.Must(t, m.Restart())
	}
	m := f.members[1]
	f.spoilMember(m)
	m.dropSum(t)
	if m.Start() == nil || !strings.Contains(m.LogTail(2000), "found data inconsistency with peers") {
		t.Error("it starts")
	}
}

// TestCompactionsAreCompared has a leader of each kind find the member by what a compaction left.
func TestCompactionsAreCompared(t *testing.T) {
	t.Parallel()
	for _, leader := range []harness.Kind{harness.Native, harness.Etcd} {
		t.Run(string(leader), func(t *testing.T) {
			t.Parallel()
			f := newMixedFleet(t, []harness.Kind{leader, harness.Native, harness.Etcd},
				"--feature-gates=CompactHashCheck=true", "--compact-hash-check-time=1s")
			f.put("other", "value")
			f.lead(f.members[0])
			f.compact()
			harness.Must(t, f.members[0].AwaitLog("successfully checked hash on whole cluster", recovery))
			f.spoilMember(f.members[1])
			f.members[1].dropSum(t)
			if leader == harness.Etcd {
				// etcd names member 0 if its check comes before the third member has compacted.
				f.lead(f.members[0])
				f.awaitCompactionHash(f.members[2], f.compact())
				harness.Must(t, f.members[1].Start())
			} else {
				harness.Must(t, f.members[1].Start())
				f.lead(f.members[0])
				f.compact()
			}
			f.awaitCorrupt(f.members[1])
		})
	}
}
