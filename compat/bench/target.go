package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/localkube"
)

const (
	connections = 10
	callers     = 100
	callTimeout = time.Minute
)

// contender is a server that is measured.
type contender struct {
	name     string // in the table
	options  harness.Options
	database func() (string, error) // makes the URL of an empty database; nil where none is asked for
}

// shape says how the servers of a run are deployed and what they store.
type shape struct {
	members    int
	mutualTLS  bool // for clients and peers
	valueBytes int
	unique     bool // every write has a new random value, instead of the same one
	inCgroup   bool // all members share one, for their working set
	// As in condition.
	unevenSyncs bool
	roundTrip   time.Duration // with mutualTLS only
	// For faults, with mutualTLS only.
	adjustableSyncs bool // by delaySyncs
	onLines         bool // peers connect through target.lines
}

func (s shape) String() string {
	members, security := "1 member", "plaintext"
	if s.members > 1 {
		members = fmt.Sprintf("%d members", s.members)
	}
	if s.mutualTLS {
		security = "mTLS"
	}
	return members + ", " + security
}

// etcd's only flag beside those of the harness: its default quota of 2 GiB would end the larger phases.
func etcdContenders() []contender {
	return besidePeer(
		contender{"etcd", harness.Options{Kind: harness.Etcd, Flags: []string{"--quota-backend-bytes=8589934592"}}, nil},
		contender{"keelson", harness.Options{Kind: harness.Native, Flags: keelsonFlags()}, nil})
}

// besidePeer pairs Keelson with `peer`, or with the build that -baseline names.
func besidePeer(peer, keelson contender) []contender {
	if *baseline != "" {
		peer = keelson
		peer.name, peer.options.Binary = "baseline", callerPath(*baseline)
	}
	return []contender{peer, keelson}
}

// scaleContenders are etcdContenders for the runs whose stores can outgrow 8 GiB.
func scaleContenders() []contender {
	out := etcdContenders()
	if *baseline == "" {
		out[0].options.Flags = []string{"--quota-backend-bytes=137438953472"}
	}
	return out
}

// target is one server under load, or a cluster of several, with the connections to it.
type target struct {
	name    string
	folder  string
	server  *harness.Server   // of a cluster the leader
	members []*harness.Server // all of them, the leader first
	clients []*clientv3.Client
	objects map[string][]int64 // prefix -> mod revision of each object there
	value   string
	unique  bool           // see shape
	lines   *harness.Lines // between the members, if they are apart
	// With shape.inCgroup, one of them is set.
	cgroup   *localkube.MemoryCgroup
	noCgroup error
}

// openTarget starts a fresh server, or a cluster, in a folder of its own below `root`.
func openTarget(c contender, root string, s shape) (*target, error) {
	folder, err := os.MkdirTemp(root, string(c.options.Kind)+"-")
	if err != nil {
		return nil, err
	}
	options := c.options
	options.Dir, options.ReadyTimeout = folder, 10*time.Minute
	if c.database != nil {
		if options.Database, err = c.database(); err != nil {
			return nil, err
		}
	}
	if s.unevenSyncs {
		if options.Before, err = harness.UnevenSyncs(folder); err != nil {
			return nil, err
		}
	}
	t := &target{name: c.name, folder: folder, objects: map[string][]int64{}, value: randomValue("", s.valueBytes), unique: s.unique}
	if s.inCgroup {
		if t.cgroup, t.noCgroup = localkube.NewMemoryCgroup("keelson-bench-" + filepath.Base(folder)); t.noCgroup == nil {
			options.Before = append(t.cgroup.Before(), options.Before...)
		}
	}
	servers, lines := make([]*harness.Server, 1), harness.NewLines()
	lines.Latency = s.roundTrip / 2
	prepare := func(_ int, m *harness.Server) (err error) {
		if s.adjustableSyncs {
			m.Before, err = harness.UnevenSyncs(m.Dir)
			err = errors.Join(err, delaySyncs(0, 0, m))
		}
		if s.onLines || s.roundTrip > 0 {
			err = errors.Join(err, lines.Connect(m))
		}
		return err
	}
	switch {
	case s.mutualTLS:
		servers, err = harness.NewMutualTLSCluster(options, s.members, prepare)
	case s.members > 1:
		servers, err = harness.NewCluster(options, s.members)
	default:
		servers[0], err = harness.New(options)
	}
	if err != nil {
		t.removeCgroup()
		return nil, err
	}
	t.server, t.members, t.lines = servers[0], servers, lines
	return t, t.connect(connections)
}

// connect spreads `n` connections over the members, as the API servers of a control plane are.
func (t *target) connect(n int) error {
	t.disconnect()
	for i := range n {
		client, err := t.members[i%len(t.members)].Client()
		if err != nil {
			return err
		}
		t.clients = append(t.clients, client)
	}
	return nil
}

func (t *target) disconnect() {
	for _, client := range t.clients {
		_ = client.Close()
	}
	t.clients = nil
}

// close ends the servers and removes their folder.
func (t *target) close() {
	t.disconnect()
	for _, m := range t.members {
		m.Kill()
	}
	t.lines.Close()
	_ = os.RemoveAll(t.folder)
	t.removeCgroup()
}

func (t *target) removeCgroup() {
	if t.cgroup == nil {
		return
	}
	if err := t.cgroup.Remove(); err != nil {
		progress("  a cgroup is left behind: %v", err)
	}
}

func (t *target) pids() []int {
	var out []int
	for _, m := range t.members {
		out = append(out, m.Pid())
	}
	return out
}

func (t *target) client(caller int) *clientv3.Client { return t.clients[caller%len(t.clients)] }

// valueFor gives the value of the next write to a key.
func (t *target) valueFor(key string) string {
	if t.unique {
		return randomValue(key, len(t.value))
	}
	return t.value
}

func objectKey(prefix string, i int) string {
	return fmt.Sprintf("%sns-%03d/object-%08d", prefix, i%100, i)
}

// drive makes `n` calls from `concurrency` callers and gives the time each took. The first error ends
// it: a figure with errors in it is not a figure.
func drive(concurrency, n int, call func(ctx context.Context, caller, i int) error) ([]time.Duration, error) {
	latencies := make([]time.Duration, n)
	var next atomic.Int64
	var failed atomic.Bool
	var group sync.WaitGroup
	errs := make([]error, concurrency)
	for caller := range concurrency {
		group.Go(func() {
			for !failed.Load() {
				i := int(next.Add(1) - 1)
				if i >= n {
					return
				}
				ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
				start := time.Now()
				err := call(ctx, caller, i)
				latencies[i] = time.Since(start)
				cancel()
				if err != nil {
					errs[caller] = err
					failed.Store(true)
				}
			}
		})
	}
	group.Wait()
	return latencies, errors.Join(errs...)
}

// swap writes an object if its revision is still the one last seen, as kube-apiserver does.
func (t *target) swap(ctx context.Context, caller int, prefix string, i int) error {
	key := objectKey(prefix, i)
	seen := &t.objects[prefix][i]
	txn := t.client(caller).Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", *seen)).
		Then(clientv3.OpPut(key, t.valueFor(key)))
	if *seen != 0 {
		txn = txn.Else(clientv3.OpGet(key))
	}
	answer, err := txn.Commit()
	if err != nil {
		return err
	}
	if unmoved(answer, *seen) {
		return t.swap(ctx, caller, prefix, i)
	}
	if !answer.Succeeded {
		return fmt.Errorf("%s: conflict on %s", t.name, key)
	}
	*seen = answer.Header.Revision
	return nil
}

// unmoved tells that a write was refused although its object is as it was seen last. kine 0.17 does that on
// PostgreSQL when writers are in each other's way, and kube-apiserver tries again.
func unmoved(answer *clientv3.TxnResponse, seen int64) bool {
	if answer.Succeeded || len(answer.Responses) == 0 {
		return false
	}
	found := answer.Responses[0].GetResponseRange().GetKvs()
	return len(found) == 1 && found[0].ModRevision == seen
}

// remove deletes an object if its revision is still the one last seen.
func (t *target) remove(ctx context.Context, caller int, prefix string, i int) error {
	key := objectKey(prefix, i)
	answer, err := t.client(caller).Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", t.objects[prefix][i])).
		Then(clientv3.OpDelete(key)).
		Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return err
	}
	if !answer.Succeeded {
		return fmt.Errorf("%s: conflict on %s", t.name, key)
	}
	t.objects[prefix][i] = 0
	return nil
}

// get reads one object, linearizable.
func (t *target) get(ctx context.Context, caller int, prefix string, i int) error {
	return t.getObject(ctx, caller, prefix, int(int64(i)*7919%int64(len(t.objects[prefix]))))
}

// getObject reads object `i`, and checks that it is the version that was written last.
func (t *target) getObject(ctx context.Context, caller int, prefix string, i int) error {
	answer, err := t.client(caller).Get(ctx, objectKey(prefix, i))
	if err != nil {
		return err
	}
	if len(answer.Kvs) != 1 || len(answer.Kvs[0].Value) != len(t.value) ||
		t.unique && (answer.Kvs[0].ModRevision != t.objects[prefix][i] || !intact(answer.Kvs[0].Key, answer.Kvs[0].Value)) {
		return fmt.Errorf("%s: object %d of %s is not what was written", t.name, i, prefix)
	}
	return nil
}

// list reads all under `prefix` in pages of 500 at the revision of the first page.
func (t *target) list(ctx context.Context, caller int, prefix string) (int, error) {
	from, end := prefix, clientv3.GetPrefixRangeEnd(prefix)
	var revision int64
	total := 0
	for {
		answer, err := t.client(caller).Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(500),
			clientv3.WithRev(revision))
		if err != nil {
			return total, err
		}
		total += len(answer.Kvs)
		if !answer.More {
			return total, nil
		}
		if revision == 0 {
			revision = answer.Header.Revision
		}
		from = string(answer.Kvs[len(answer.Kvs)-1].Key) + "\x00"
	}
}

// load creates `n` objects under a prefix, unmeasured.
func (t *target) load(prefix string, n int) error {
	t.objects[prefix] = make([]int64, n)
	_, err := drive(callers, n, func(ctx context.Context, caller, i int) error {
		return t.swap(ctx, caller, prefix, i)
	})
	return err
}

// update writes a new random value if the key's mod revision is `seen`, and otherwise tries again with the current
// one, as kube-apiserver's GuaranteedUpdate does. It gives the new revision.
func (t *target) update(ctx context.Context, caller int, key string, seen int64, size int) (int64, error) {
	for {
		response, err := t.client(caller).Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", seen)).
			Then(clientv3.OpPut(key, randomValue(key, size))).
			Else(clientv3.OpGet(key)).Commit()
		if err != nil {
			return 0, err
		}
		if response.Succeeded {
			return response.Header.Revision, nil
		}
		seen = 0
		if current := response.Responses[0].GetResponseRange().GetKvs(); len(current) == 1 {
			seen = current[0].ModRevision
		}
	}
}

// revision gives the store's current revision.
func (t *target) revision() (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	response, err := t.client(0).Get(ctx, "none")
	if err != nil {
		return 0, err
	}
	return response.Header.Revision, nil
}
