package backup

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// modelStore is a store with the values of its keys after each revision.
type modelStore struct {
	*harness.Server
	client   *clientv3.Client
	clock    clock
	revision int64
	history  map[int64]map[string]string
}

// model applies random steps to stores that share a destination.
type model struct {
	destination
	random  *rand.Rand
	mount   string
	free    func() // nil unless the destination is full
	stores  []*modelStore
	scratch *harness.Server // receives the keys of a restore point
	client  *clientv3.Client
	files   map[string]string // at the last check
	checked map[string]bool   // the points that have been restored from those files
	points  int
}

// TestModel checks after every step that each restore point that `list` shows restores exactly, or that `verify` names the
// file that it fails on.
func TestModel(t *testing.T) {
	t.Parallel()
	steps := 30
	if harness.Proving() {
		steps = 200
	}
	m := &model{random: rand.New(rand.NewPCG(harness.Seed(t), 34)), files: map[string]string{}, checked: map[string]bool{}}
	m.destination, m.mount = newSmallDirectory(t, 12)
	m.scratch = harness.Start(t, harness.Options{Kind: harness.Memory})
	m.client = connect(t, m.scratch)
	first := m.add(1, map[int64]map[string]string{1: {}}, func(o harness.Options) *harness.Server {
		o.Kind = []harness.Kind{harness.Native, harness.SQLite}[m.random.IntN(2)]
		return harness.PrepareForTest(t, o)
	})
	awaitArchived(t, first.Server, 1)
	actions := []func(*modelStore) string{m.write, m.write, m.write, m.write, m.backUpNow, m.backUpNow, m.stopOrKill, m.clone,
		m.restoreAndServe, m.jump, m.damage, m.addForeignFile, m.fillOrFree, m.prune}
	for step := range steps {
		store := m.stores[m.random.IntN(len(m.stores))]
		if !store.Running() {
			m.start(store)
		}
		t.Logf("step %d at %s: %s", step, store.Dir, actions[m.random.IntN(len(actions))](store))
		if step == steps-1 {
			clear(m.checked)
		}
		m.check()
	}
	t.Logf("%d restores of %d stores", m.points, len(m.stores))
}

// add starts a further store, and stops another one if too many run.
func (m *model) add(revision int64, history map[int64]map[string]string, prepare func(harness.Options) *harness.Server) *modelStore {
	store := &modelStore{clock: newClock(m.t), revision: revision, history: history}
	options := m.options(harness.Native, fmt.Sprint("--backup-retention-count=", 1+m.random.IntN(3)))
	options.Env = store.clock.env
	store.Server = prepare(options)
	m.start(store)
	m.stores = append(m.stores, store)
	if running := m.running(); len(running) > 3 {
		running[0].Kill()
	}
	return store
}

var lackedTimeline = regexp.MustCompile(lacksWrites + `: timeline (\S+)`)

// start accepts a store that lacks the writes of a dead clone, which it cannot tell from a later state of itself.
func (m *model) start(s *modelStore) {
	if err := s.Start(); err != nil {
		refusal := s.LogTail(2000)
		lacked := lackedTimeline.FindStringSubmatch(refusal)
		if lacked == nil || !slices.ContainsFunc(m.stores, func(other *modelStore) bool { return other != s && other.hasStarted(lacked[1]) }) {
			m.t.Fatal(err)
		}
		flags := s.Flags
		s.Flags = append(slices.Clone(flags), harness.AcceptFlag(m.t, refusal))
		harness.Must(m.t, s.Start())
		s.Flags = flags
	}
	if s.client == nil {
		s.client = connect(m.t, s.Server)
	}
	// An SQLite store may have got a bump.
	state := s.history[s.revision]
	s.revision = harness.MustValue(s.client.Get(bounded(m.t), "key"))(m.t).Header.Revision
	s.history[s.revision] = state
}

func (s *modelStore) hasStarted(timeline string) bool {
	return strings.Contains(s.Log(), `started a new backup timeline","timeline":"`+timeline)
}

func (m *model) running() []*modelStore {
	return slices.DeleteFunc(slices.Clone(m.stores), func(s *modelStore) bool { return !s.Running() })
}

func (m *model) write(s *modelStore) string {
	for range 1 + m.random.IntN(2) {
		state, key := maps.Clone(s.history[s.revision]), fmt.Sprint("key", m.random.IntN(4))
		if _, exists := state[key]; exists && m.random.IntN(3) == 0 {
			delete(state, key)
			s.revision = harness.MustValue(s.client.Delete(bounded(m.t), key))(m.t).Header.Revision
		} else {
			state[key] = fmt.Sprint(m.random.Uint64())
			s.revision = put(m.t, s.client, key, state[key])
		}
		s.history[s.revision] = state
	}
	switch m.random.IntN(5) {
	case 0:
		compact(m.t, s.client, s.revision)
	case 1:
		harness.MustValue(s.client.RoleAdd(bounded(m.t), fmt.Sprint(m.random.Uint64())))(m.t)
	}
	return fmt.Sprint("write up to revision ", s.revision)
}

// backUpNow expects success, whatever has happened before, unless the destination is full.
func (m *model) backUpNow(s *modelStore) string {
	m.write(s)
	harness.Eventually(m.t, func() error {
		r := m.run("backup", "now", "--endpoint="+s.ClientURL)
		return harness.Expect(r.code == 0 || m.free != nil, "backup now: %s", r.stderr)
	})
	return "back up"
}

func (m *model) stopOrKill(s *modelStore) string {
	m.write(s)
	if m.random.IntN(2) == 0 {
		s.Kill()
		return "kill"
	}
	harness.Must(m.t, s.Stop())
	return "stop"
}

func (m *model) clone(s *modelStore) string {
	how := m.stopOrKill(s)
	copied := m.add(s.revision, maps.Clone(s.history), func(o harness.Options) *harness.Server {
		o.Kind, o.Name = s.Kind, []string{s.Name, "clone"}[m.random.IntN(2)]
		return copyStore(m.t, s.Server, o)
	})
	m.backUpNow(copied)
	return how + " and clone to " + copied.Dir
}

func (m *model) restoreAndServe(*modelStore) string {
	all := m.listed()
	if len(all) == 0 {
		return "nothing to restore"
	}
	from := all[m.random.IntN(len(all))]
	target := harness.PrepareForTest(m.t, harness.Options{Kind: harness.Native})
	r := m.run(append([]string{"restore", "-o", "json", "--timeline=" + from.Name}, storeFlags(m.t, target)...)...)
	var out restored
	if r.code != 0 {
		return "a restore fails: " + r.stderr
	}
	harness.Must(m.t, json.Unmarshal([]byte(r.stdout), &out))
	wanted := m.owner(from.Name).history[out.Revision]
	store := m.add(out.StoreRevision, map[int64]map[string]string{out.StoreRevision: wanted}, func(o harness.Options) *harness.Server {
		target.Flags, target.Env = o.Flags, o.Env
		return target
	})
	if found := m.values(store.client); !maps.Equal(found, wanted) {
		m.t.Fatalf("revision %d of %s is restored as %v, expected %v", out.Revision, from.Name, found, wanted)
	}
	return "restore " + from.Name + " to " + store.Dir
}

func (m *model) jump(s *modelStore) string {
	offset := []time.Duration{0, 0, month, -month, -2 * time.Minute}[m.random.IntN(5)]
	s.clock.set(offset)
	m.write(s)
	return fmt.Sprint("set the clock to ", offset)
}

func (m *model) damage(*modelStore) string {
	defer m.pause()()
	files := m.destination.files("")
	names := slices.Sorted(maps.Keys(files))
	name := names[m.random.IntN(len(names))]
	path, how := filepath.Join(m.url, name), m.random.IntN(3)
	switch {
	case how == 0 && files[name] != "" && !strings.HasSuffix(name, ".json"):
		flipByte(m.t, path)
	case how == 1:
		harness.Must(m.t, os.Remove(path))
	default:
		harness.Must(m.t, os.Truncate(path, int64(len(files[name])/2)))
	}
	m.files[name] = "damaged"
	return fmt.Sprint("damage ", how, " to ", name)
}

func (m *model) addForeignFile(*modelStore) string {
	folders := harness.MustValue(filepath.Glob(filepath.Join(m.url, "*Z-*", []string{"..", ".", "full", "changes"}[m.random.IntN(4)])))(m.t)
	folders = append(folders, m.url)
	path := filepath.Join(folders[m.random.IntN(len(folders))], fmt.Sprintf("foreign-%d.db", m.random.Uint32()))
	return fmt.Sprint("add ", path, ": ", []func() error{
		func() error { return os.WriteFile(path, []byte("foreign"), 0) },
		func() error { return syscall.Mkfifo(path, 0o600) },
		func() error { return os.Symlink(path, path) },
	}[m.random.IntN(3)]())
}

func (m *model) fillOrFree(s *modelStore) string {
	if m.free == nil {
		m.free = fill(m.t, m.mount)
		return "fill the destination and " + m.backUpNow(s)
	}
	m.free()
	m.free = nil
	return "free the destination"
}

func (m *model) prune(s *modelStore) string {
	for _, each := range m.listed() {
		if m.owner(each.Name) == s {
			m.run("backup", "prune", "--timeline="+each.Name, "--backup-retention-count=1")
		}
	}
	return "prune"
}

// pause stops all servers wherever they are, and returns the function that continues them.
func (m *model) pause() func() {
	running := m.running()
	for _, s := range running {
		s.Signal(syscall.SIGSTOP)
		harness.Await(m.t, "a stopped process", func() bool {
			threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", s.Pid()))
			return !slices.ContainsFunc(threads, func(path string) bool {
				state, err := os.ReadFile(path)
				return err == nil && !strings.Contains(string(state), ") T ")
			})
		})
	}
	return func() {
		for _, s := range running {
			s.Signal(syscall.SIGCONT)
		}
	}
}

// listed returns the timelines that have restore points.
func (m *model) listed() []timeline {
	return slices.DeleteFunc(m.list(), func(each timeline) bool { return len(each.Restorable) == 0 })
}

// owner returns the store that started a timeline. No other may write it.
func (m *model) owner(name string) (owner *modelStore) {
	harness.Await(m.t, "the log line of "+name, func() bool {
		i := slices.IndexFunc(m.stores, func(s *modelStore) bool { return s.hasStarted(name) })
		if i >= 0 {
			owner = m.stores[i]
		}
		return i >= 0
	})
	return owner
}

func (m *model) values(client *clientv3.Client) map[string]string {
	out := map[string]string{}
	for _, kv := range harness.MustValue(client.Get(bounded(m.t), "key", clientv3.WithPrefix()))(m.t).Kvs {
		out[string(kv.Key)] = string(kv.Value)
	}
	return out
}

func (m *model) check() {
	defer m.pause()()
	files := m.destination.files("")
	for name, content := range m.files {
		if now, exists := files[name]; !exists || (now != content && (content == "damaged" || !strings.HasSuffix(name, "head.json"))) {
			folder, _, _ := strings.Cut(name, "/")
			maps.DeleteFunc(m.checked, func(point string, _ bool) bool { return strings.HasPrefix(point, folder) })
		}
	}
	m.files = files
	for _, each := range m.listed() {
		owner := m.owner(each.Name)
		for _, points := range each.Restorable {
			// Leaves out the revisions that a restore has skipped.
			for revision := range owner.history {
				if revision >= points.First && revision <= points.Last {
					m.checkPoint(each, toRevision(revision), owner.history[revision])
				}
			}
			wanted, known := owner.history[points.Last]
			if !known {
				m.t.Fatalf("%s has revision %d, which its store has not", each.Name, points.Last)
			}
			m.checkPoint(each, toTime(points.LastTime), wanted)
		}
	}
}

var backupFile = regexp.MustCompile(`[^\s:]+/(full|changes)/[^\s:]+`)

func (m *model) checkPoint(from timeline, target string, wanted map[string]string) {
	point := fmt.Sprint(from.Name, " ", target, " ", from.Full)
	if m.checked[point] {
		return
	}
	m.checked[point] = true
	m.points++
	harness.MustValue(m.client.Delete(bounded(m.t), "key", clientv3.WithPrefix()))(m.t)
	r := m.run("restore", "--timeline="+from.Name, target, "--prefix=key", "--endpoint="+m.scratch.ClientURL)
	if r.code == 0 || strings.Contains(r.stderr, "no key with this prefix") {
		if found := m.values(m.client); !maps.Equal(found, wanted) {
			m.t.Fatalf("%s is restored as %v, expected %v", point, found, wanted)
		}
		return
	}
	file, verified := backupFile.FindString(r.stderr), m.run("backup", "verify", "--timeline="+from.Name)
	if file == "" || verified.code != 1 || !strings.Contains(verified.stdout, file) {
		m.t.Fatalf("%s fails: %s\nbut verify says: %s%s", point, r.stderr, verified.stdout, verified.stderr)
	}
}
