package cluster

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

const forceFlag = "--force-new-cluster"

func (m *member) value(t *testing.T, key string) (value string) {
	t.Helper()
	harness.Retry(t, func(ctx context.Context) error {
		response, err := m.client.Get(ctx, key)
		if err == nil && len(response.Kvs) == 1 {
			value = string(response.Kvs[0].Value)
		}
		return err
	})
	return value
}

func (m *member) expectValue(t *testing.T, key, want string) {
	t.Helper()
	if got := m.value(t, key); got != want {
		t.Errorf("%s has %s=%q, not %q", m.Name, key, got, want)
	}
}

// expectRefusal starts a member that must exit with all of these words, and without having served.
func (m *member) expectRefusal(t *testing.T, words ...string) {
	t.Helper()
	harness.ExpectRefusal(t, m.Server, words...)
}

func copyDirectory(t *testing.T, from, to string) {
	t.Helper()
	harness.Must(t, os.RemoveAll(to))
	harness.Execute(t, "cp", "--archive", "--sparse=always", from, to)
}

// TestForceFlagLeftIn restarts a member of a healthy cluster with the flag. It served its older data, and the others
// exited as removed members.
func TestForceFlagLeftIn(t *testing.T) {
	t.Parallel()
	for _, others := range []harness.Kind{harness.Native, old} {
		t.Run(string(others), func(t *testing.T) {
			t.Parallel()
			f := newMixedFleet(t, []harness.Kind{others, others, harness.Native})
			forced := f.members[2]
			f.put("key", "first")
			forced.expectValue(t, "key", "first")
			harness.Must(t, forced.Stop())
			usual := slices.Clone(forced.Flags)
			forced.Flags = append(forced.Flags, forceFlag)
			forced.expectRefusal(t, "is refused", "would be ended")
			f.put("key", "second")
			forced.expectRefusal(t, "is refused", "this member is behind", "--force-new-cluster-ignore-peers")

			forced.Flags = usual
			harness.Must(t, forced.Start())
			forced.expectValue(t, "key", "second")

			harness.Must(t, forced.Stop())
			f.put("key", "third")
			forced.Flags = append(forced.Flags, forceFlag, "--force-new-cluster-ignore-peers")
			harness.Must(t, forced.Start())
			forced.expectValue(t, "key", "second")
		})
	}
}

// TestForceFlagLeftInWhileTheClusterShrank has a quorum that is none of the members that the directory lists.
func TestForceFlagLeftInWhileTheClusterShrank(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 5)
	forced, leaving := f.members[2], slices.Clone(f.members[3:])
	f.lead(f.members[0])
	harness.Must(t, forced.Stop())
	for _, m := range leaving {
		harness.Retry(t, func(ctx context.Context) error {
			_, err := f.members[0].client.MemberRemove(ctx, m.id)
			return err
		})
		m.Kill()
	}
	f.put("key", "value")
	forced.Flags = append(forced.Flags, forceFlag)
	forced.expectRefusal(t, "is refused", "this member is behind")
}

// TestForceFlagLeftInOverAPowerCut boots the member that still has the flag before the others.
func TestForceFlagLeftInOverAPowerCut(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 1)
	forced := f.members[0]
	forced.Flags = append(forced.Flags, forceFlag)
	harness.Must(t, forced.Restart())
	others := []*member{f.add(harness.Native), f.add(harness.Native)}
	harness.Must(t, forced.Stop())
	harness.Retry(t, func(ctx context.Context) error {
		_, err := others[0].client.Put(ctx, "key", "value")
		return err
	})
	f.killAll()

	ended := make(chan error, 1)
	go func() { ended <- forced.Start() }()
	harness.Await(t, "it waits", func() bool { return strings.Contains(forced.Log(), "is waiting for the other members") })
	harness.Must(t, harness.StartAll(serversOf(others)...))
	harness.Must(t, harness.Expect(<-ended != nil && strings.Contains(forced.Log(), "is refused"), "it has started"))
	others[1].expectValue(t, "key", "value")
}

// TestForceBesideAMinority must not be refused, although the member that still runs has later data.
func TestForceBesideAMinority(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	forced := f.members[2]
	f.put("key", "first")
	forced.expectValue(t, "key", "first")
	harness.Must(t, forced.Stop())
	f.put("key", "second")
	f.members[1].Kill()
	forced.Flags = append(forced.Flags, forceFlag)
	harness.Must(t, forced.Start())
	forced.expectValue(t, "key", "first")
}

// TestForceOnACopyBesideTheOriginal is a drill, which must neither be refused nor disturb the cluster.
func TestForceOnACopyBesideTheOriginal(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	original, drill := f.members[2], f.prepare(harness.Native)
	f.put("key", "first")
	original.expectValue(t, "key", "first")
	harness.Must(t, original.Stop())
	copyDirectory(t, original.DataDir, drill.DataDir)
	harness.Must(t, original.Start())
	f.put("key", "second")

	drill.Flags = append(drill.Flags, forceFlag)
	harness.Must(t, drill.Start())
	drill.expectValue(t, "key", "first")
	f.put("key", "third")
	f.sameHash()
}

// TestForceKeepsTheLastWrite kills two voters right after a write, which is then on both disks. The survivor discarded it,
// because it had not yet saved the commit index.
func TestForceKeepsTheLastWrite(t *testing.T) {
	t.Parallel()
	config := harness.TempFile(t, "encryption.yaml", "")
	harness.Must(t, harness.WriteEncryptionConfig(config, "all: true", "key1"))
	for name, flags := range map[string][]string{"plaintext": nil, "encrypted": {"--encryption-config=" + config}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, harness.Native, 2, flags...)
			for i := range 12 {
				f.put("key", fmt.Sprint(i))
			}
			for _, m := range f.members {
				m.Kill()
			}
			for _, survivor := range f.members {
				survivor.Flags = append(survivor.Flags, forceFlag)
				harness.Must(t, survivor.Start())
				survivor.expectValue(t, "key", "11")
				harness.Must(t, survivor.Stop())
			}
		})
	}
}

// TestForceOnARemovedMember hung without a voter. Its data must stay within reach, by the command that the refusal names.
func TestForceOnARemovedMember(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3)
	f.put("key", "value")
	// Only the leader is sure to learn of its own removal from its log.
	removed := f.leader()
	f.remove(removed)
	for _, m := range f.members {
		m.Kill()
	}
	removed.Flags = append(removed.Flags, forceFlag)
	removed.expectRefusal(t, "was removed from its cluster", "keelson migrate --from native:"+removed.DataDir)

	fresh := f.prepare(harness.Native)
	harness.Execute(t, fresh.Binary, "migrate", "--from", "native:"+removed.DataDir, "--to", "native:"+fresh.DataDir,
		"--name", fresh.Name, "--initial-advertise-peer-urls", fresh.PeerURL)
	harness.Must(t, fresh.Start())
	fresh.expectValue(t, "key", "value")
}
