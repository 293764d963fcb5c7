package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	shortWAL = "--max-wals=1"
	page     = 4096
)

// outgrowFirstSegment leaves WALs that cannot replace the database file. REQUIRES: shortWAL.
func (f *fleet) outgrowFirstSegment() {
	f.t.Helper()
	for range 70 {
		f.put("ballast", strings.Repeat("b", 1<<20))
	}
	f.put("ballast", "")
	f.compact()
	for _, m := range f.members {
		harness.Retry(f.t, func(ctx context.Context) error {
			if _, err := m.client.Defragment(ctx, m.ClientURL); err != nil {
				return err
			}
			return harness.Expect(!strings.Contains(m.segments(f.t)[0], "0000000000000000-"), "%s has its first segment", m.Name)
		})
	}
}

func overwrite(t *testing.T, path string, at func(content []byte) int, size int) {
	content := harness.MustValue(os.ReadFile(path))(t)
	clear(content[at(content):][:size])
	harness.Must(t, os.WriteFile(path, content, 0o600))
}

func newestMeta(content []byte) int {
	if binary.LittleEndian.Uint64(content[page+64:]) > binary.LittleEndian.Uint64(content[64:]) {
		return page
	}
	return 0
}

// loseSectorOf zeroes a sector of the last segment, shortly after the name of a key.
func (m *member) loseSectorOf(t *testing.T, key string) {
	segments := m.segments(t)
	overwrite(t, segments[len(segments)-1], func(content []byte) int { return bytes.Index(content, []byte(key))/512*512 + 512 }, 512)
}

func (m *member) files(t *testing.T) map[string]string {
	files := map[string]string{}
	harness.Must(t, filepath.WalkDir(m.DataDir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[path] = string(harness.MustValue(os.ReadFile(path))(t))
		}
		return err
	}))
	return files
}

type remedy int

const (
	recentWAL remedy = iota
	wholeWALOrPeer
	operator
)

// A harm is done to a stopped member. It gets a copy of the database file from before the last writes, and the name of
// the first of those.
var harms = []struct {
	name   string
	remedy remedy
	do     func(t *testing.T, m *member, older []byte, key string)
}{
	{"lost meta page", recentWAL, func(t *testing.T, m *member, _ []byte, _ string) { overwrite(t, m.database(), newestMeta, page) }},
	{"torn checkpoint", recentWAL, func(t *testing.T, m *member, _ []byte, _ string) {
		overwrite(t, m.database(), func(c []byte) int { return page * int(binary.LittleEndian.Uint64(c[newestMeta(c)+32:])) }, page)
	}},
	{"older file", recentWAL, func(t *testing.T, m *member, older []byte, _ string) {
		harness.Must(t, os.WriteFile(m.database(), older, 0o600))
	}},
	{"bad key", wholeWALOrPeer, func(t *testing.T, m *member, _ []byte, _ string) { m.spoil(t, "k-first", "k-wrong") }},
	{"empty file", wholeWALOrPeer, func(t *testing.T, m *member, _ []byte, _ string) { harness.Must(t, os.Truncate(m.database(), 0)) }},
	{"no file", wholeWALOrPeer, func(t *testing.T, m *member, _ []byte, _ string) { harness.Must(t, os.Remove(m.database())) }},
	{"bad WAL sector after the checkpoint", operator, func(t *testing.T, m *member, older []byte, key string) {
		harness.Must(t, os.WriteFile(m.database(), older, 0o600))
		m.loseSectorOf(t, key)
	}},
	// Last, since the WAL is not whole afterwards.
	{"bad WAL sector below the checkpoint", recentWAL, func(t *testing.T, m *member, _ []byte, key string) { m.loseSectorOf(t, key) }},
}

type startCase struct {
	size                int
	flags               string // "new", "existing", or "kubeadm", whose first node lists only itself
	wholeWAL, encrypted bool
}

func TestStartAfterEachDamage(t *testing.T) {
	t.Parallel()
	for _, base := range []startCase{{size: 1, flags: "new"}, {size: 1, flags: "existing"},
		{size: 3, flags: "new"}, {size: 3, flags: "existing"}, {size: 3, flags: "kubeadm"}} {
		// An encrypted store removes its first segment at once.
		for _, c := range []startCase{{wholeWAL: true}, {}, {encrypted: true}} {
			c.size, c.flags = base.size, base.flags
			t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
				t.Parallel()
				c.run(t)
			})
		}
	}
}

func (c startCase) run(t *testing.T) {
	flags := []string{shortWAL}
	if c.encrypted {
		config := filepath.Join(t.TempDir(), "encryption.yaml")
		harness.Must(t, harness.WriteEncryptionConfig(config, `prefixes: ["k-secret"]`, "key1"))
		flags = append(flags, "--encryption-config="+config)
	}
	f := newFleet(t, harness.Native, c.size, flags...)
	m, value := f.members[0], strings.Repeat("v", 2000)
	if c.flags == "kubeadm" {
		m.Flags = append(m.Flags, "--initial-cluster="+m.Name+"="+m.PeerURL)
	} else {
		m.Flags = append(m.Flags, "--initial-cluster-state="+c.flags)
	}
	f.put("k-first", value)
	if !c.wholeWAL {
		f.outgrowFirstSegment()
	}
	for i, harm := range harms {
		t.Log(harm.name)
		harness.Must(t, m.Stop())
		older, key := harness.MustValue(os.ReadFile(m.database()))(t), fmt.Sprint("k-plain-", i)
		harness.Must(t, m.Start())
		for _, each := range []string{key, fmt.Sprint("k-secret-", i), "k-secret", "k-last"} {
			f.put(each, value)
			// One sync each, since a hole in the last one passes for a torn write.
			m.contents(t)
			f.awaitSynced(m)
		}
		before := m.contents(t)
		harness.Must(t, m.Stop())
		intact := m.files(t)
		harm.do(t, m, older, key)
		if harm.remedy == operator || harm.remedy == wholeWALOrPeer && !c.wholeWAL && c.size == 1 {
			damaged := m.files(t)
			harness.Must(t, harness.Expect(m.Start() != nil && maps.Equal(m.files(t), damaged), "it starts, or changes its files"))
			for path, content := range intact {
				harness.Must(t, os.WriteFile(path, []byte(content), 0o600))
			}
		}
		harness.Must(t, m.Start())
		harness.Must(t, harness.Expect(m.contents(t) == before, "%s: the member has other keys", harm.name))
	}
	fromPeers := strings.Count(m.Log(), "repaired the database file from a peer")
	harness.Must(t, harness.Expect((fromPeers > 0) == (c.size > 1 && !c.wholeWAL), "%d repairs from a peer", fromPeers))
}

func (m *member) contents(t *testing.T) (text string) {
	harness.Retry(t, func(ctx context.Context) error {
		all, err := m.client.Get(ctx, "k-", clientv3.WithPrefix())
		if err == nil {
			text = fmt.Sprint(all.Header.Revision, all.Kvs)
		}
		return err
	})
	return text
}

// Its WAL begins with entry 1 too, but no entry has the restored keys.
func TestARestoredMemberDoesNotStartFromItsWALAlone(t *testing.T) {
	t.Parallel()
	f := newFleet(t, harness.Native, 1)
	m := f.members[0]
	f.putKeys("k", 3)
	harness.Must(t, m.Stop())
	saved := m.DataDir + ".db"
	harness.Must(t, os.Rename(m.database(), saved))
	for _, restore := range []func(){
		func() { etcdutl(t, "snapshot", "restore", saved, "--skip-hash-check", "--data-dir="+m.DataDir) },
		func() {
			mustRun(t, m.Binary, "migrate", "--skip-hash-check", "--bump-revision=0", "--from=snapshot:"+saved, "--to=native:"+m.DataDir)
		},
	} {
		harness.Must(t, os.RemoveAll(m.DataDir))
		restore()
		harness.Must(t, m.Start())
		harness.Must(t, m.Stop())
		harness.Must(t, os.Remove(m.database()))
		if m.Start() == nil || !strings.Contains(m.LogTail(1000), "that this directory was restored from") {
			t.Errorf("no refusal: %s", m.LogTail(1000))
		}
	}
}
