package cluster

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const noValueCache = "--value-cache-bytes=1"

// damageValues overwrites sectors all over the running member's database file, as a failing disk does, and reads
// until the member notices.
func (m *member) damageValues(t *testing.T) {
	t.Helper()
	harness.Must(t, m.AwaitEviction())
	file, err := os.OpenFile(filepath.Join("/proc", strconv.Itoa(m.Pid()), "root", m.database()), os.O_WRONLY, 0)
	harness.Must(t, err)
	defer file.Close()
	for at := int64(50_000); at < harness.MustValue(file.Stat())(t).Size()-512; at += 300_000 {
		_, err = file.WriteAt([]byte(strings.Repeat("#", 512)), at)
		harness.Must(t, err)
	}
	if _, err := m.readAll(t.Context()); err == nil {
		t.Fatal("the member served damaged values")
	}
}

func (m *member) readAll(ctx context.Context) (*clientv3.GetResponse, error) {
	return m.client.Get(ctx, "k", clientv3.WithPrefix(), clientv3.WithSerializable())
}

func (f *fleet) expectRepaired(keys int, damaged ...*member) {
	f.t.Helper()
	for _, m := range damaged {
		harness.Must(f.t, m.AwaitLog("repaired the database file from a peer", recovery))
		harness.Retry(f.t, func(ctx context.Context) error {
			_, err := m.client.Put(ctx, "after", "the repair")
			return err
		})
		all := harness.MustValue(m.readAll(f.t.Context()))(f.t)
		for _, kv := range all.Kvs {
			if strings.Trim(string(kv.Value), "v") != "" {
				f.t.Errorf("%s has a wrong value for %s", m.Name, kv.Key)
			}
		}
		if alarms := harness.MustValue(m.corrupt(f.t.Context()))(f.t); len(all.Kvs) != keys || len(alarms) > 0 {
			f.t.Errorf("%s has %d of %d keys, and the alarms %v", m.Name, len(all.Kvs), keys, alarms)
		}
	}
	f.sameHash()
}

func TestTwoDamagedMembersRepairThemselvesEncrypted(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, `prefixes: ["k"]`, "key1"))
	f := newFleet(t, harness.Native, 3, noValueCache, "--encryption-config="+config)
	f.putKeys("k", 30)
	f.sameHash()
	leader := f.leader()
	damaged := []*member{leader, f.others(leader)[0]}
	for _, m := range damaged {
		m.damageValues(t)
	}
	f.expectRepaired(30, damaged...)
	if content := harness.MustValue(os.ReadFile(leader.database()))(t); strings.Contains(string(content), "vvvvvvvvvvvvvvvv") {
		t.Error("the repaired file has plaintext")
	}
}

func TestRepairUnderAnEtcdLeader(t *testing.T) {
	t.Parallel()
	f := &fleet{t: t}
	f.found([]harness.Kind{harness.Etcd, harness.Native, harness.Native}, func(i int, s *harness.Server) error {
		if i > 0 {
			s.Flags = append(s.Flags, noValueCache)
		}
		return nil
	})
	f.lead(f.members[0])
	f.putKeys("k", 30)
	f.sameHash()
	f.members[1].damageValues(t)
	f.expectRepaired(30, f.members[1])
}

func TestRepairOnAVolumeWithoutRoomForACopy(t *testing.T) {
	t.Parallel()
	const keys = 1000
	f := &fleet{t: t, flags: []string{noValueCache}}
	f.found([]harness.Kind{harness.Native, harness.Native, harness.Native}, func(i int, s *harness.Server) error {
		if i == 2 {
			s.UseSmallDisk(200 << 20)
		}
		return nil
	})
	f.putKeys("k", keys)
	f.sameHash()
	f.members[2].damageValues(t)
	f.expectRepaired(keys, f.members[2])
	harness.Must(t, f.members[2].AwaitLog("removing the damaged database file", recovery))
}

func TestRepairAtTheStart(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 3, shortWAL)
	f.outgrowFirstSegment()
	f.putKeys("k", 30)
	f.sameHash()
	damaged := f.members[1:]
	// So both checkpoints of its file have the values. Otherwise the older one and the WAL would suffice.
	harness.Must(t, damaged[0].Restart())
	for _, m := range damaged {
		harness.Must(t, m.Stop())
	}
	damaged[0].spoil(t, "vvvvvvvv", "vvvvvvv#")
	harness.Must(t, os.Truncate(damaged[1].database(), 100))
	harness.Must(t, harness.StartAll(serversOf(damaged)...))
	f.expectRepaired(30, damaged...)
}

// The member kept the removed file open, so its space never came back.
func TestRepairAtTheStartWithoutRoomForACopy(t *testing.T) {
	t.Parallel()
	const keys = 800
	f := newFleet(t, harness.Native, 3, noValueCache, shortWAL)
	f.outgrowFirstSegment()
	f.putKeys("k", keys)
	f.sameHash()
	m := f.members[2]
	harness.Must(t, m.Stop())
	m.spoil(t, "vvvvvvvv", "vvvvvvv#")
	saved := m.DataDir + ".saved"
	harness.Must(t, os.Rename(m.DataDir, saved))
	m.UseSmallDisk(1 << 30)
	const moveAndShrink = `cp -a "$0/." "$1"; mount -o "remount,size=$(($(du -sm "$1" | cut -f1) + 40))m" "$1"; shift; exec "$@"`
	m.Before = append(m.Before, "sh", "-ec", moveAndShrink, saved, m.DataDir)
	harness.Must(t, m.Start())
	f.expectRepaired(keys, m)
	harness.Must(t, m.AwaitLog("removing the damaged database file", recovery))
}
