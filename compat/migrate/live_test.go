package migrate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

// live is a `keelson migrate --live` that runs.
type live struct {
	t         *testing.T
	arguments []string
	log       string
	daemon    *harness.Daemon
}

func startLive(t *testing.T, from, to *harness.Server, flags ...string) *live {
	t.Helper()
	return startLiveFrom(t, "etcd:"+from.ClientURL, to, flags...)
}

func startLiveFrom(t *testing.T, from string, to *harness.Server, flags ...string) *live {
	t.Helper()
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	arguments := append([]string{binary, "migrate", "--live", "--from=" + from, "--to=etcd:" + to.ClientURL}, flags...)
	l := &live{t: t, arguments: arguments}
	l.start()
	t.Cleanup(func() { l.daemon.Kill() })
	return l
}

func (l *live) start() {
	l.log = filepath.Join(l.t.TempDir(), "live.log")
	daemon, err := harness.StartDaemon(l.arguments, l.log)
	harness.Must(l.t, err)
	l.daemon = daemon
}

func (l *live) said() string {
	text, err := os.ReadFile(l.log)
	harness.Must(l.t, err)
	return string(text)
}

func (l *live) await(text string) {
	l.t.Helper()
	harness.Eventually(l.t, func() error {
		ended := l.daemon.Err() // before the log is read, so that its last line counts
		if output := l.said(); !strings.Contains(output, text) {
			if ended != nil {
				l.t.Fatalf("%v, without printing %q: %s", ended, text, output)
			}
			return fmt.Errorf("it has not printed %q: %s", text, output)
		}
		return nil
	})
}

func (l *live) signal(signal syscall.Signal) {
	l.t.Helper()
	if err := syscall.Kill(l.daemon.Pid(), signal); err != nil {
		l.t.Fatalf("%v: %s", err, l.said())
	}
}

// ended gives what it said, and whether that was success.
func (l *live) ended() (string, bool) {
	l.t.Helper()
	select {
	case <-l.daemon.Exited():
	case <-time.After(limit):
		l.t.Fatalf("it does not end: %s", l.said())
	}
	return l.said(), strings.Contains(l.said(), ": equal; ")
}

// cutOver asks until it has ended: while short leases expire the source is not at rest.
func (l *live) cutOver() (string, bool) {
	l.t.Helper()
	harness.Eventually(l.t, func() error {
		if l.daemon.Err() != nil {
			return nil
		}
		_ = syscall.Kill(l.daemon.Pid(), syscall.SIGUSR1)
		return fmt.Errorf("it does not cut over: %s", l.said())
	})
	return l.ended()
}

// seeded makes a destination from a running source by what the operator would call, not yet started.
func seeded(t *testing.T, from *harness.Server, kind harness.Kind) *harness.Server {
	t.Helper()
	return seededFrom(t, "etcd:"+from.ClientURL, kind, "--while-in-use")
}

func seededFrom(t *testing.T, from string, kind harness.Kind, flags ...string) *harness.Server {
	t.Helper()
	options, place := holder(t, kind)
	if kind == harness.Etcd {
		options, place = harness.Options{Kind: kind, Dir: t.TempDir()}, "snapshot:"+filepath.Join(t.TempDir(), "seed")
	}
	if _, err := migrate(from, place, flags...); err != nil {
		t.Fatal(err)
	}
	s, err := harness.Prepare(options)
	harness.Must(t, err)
	if kind == harness.Etcd {
		if err := tool("etcdutl", "snapshot", "restore", strings.TrimPrefix(place, "snapshot:"), "--data-dir="+s.DataDir,
			"--initial-cluster=default="+s.PeerURL, "--initial-advertise-peer-urls="+s.PeerURL); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(s.Kill)
	return s
}

// watched records all events from a revision on, as text, in order.
type watched struct{ events chan string }

func watchAll(t *testing.T, s *harness.Server, from int64) *watched {
	t.Helper()
	whole := func(event *clientv3.Event) string {
		return fmt.Sprintf("%d %s %v", event.Kv.ModRevision, event.Type, event.Kv)
	}
	return watch(t, s, whole, "\x00", clientv3.WithFromKey(), clientv3.WithRev(from))
}

func watch(t *testing.T, s *harness.Server, text func(*clientv3.Event) string, key string, options ...clientv3.OpOption) *watched {
	t.Helper()
	client, err := s.Client()
	harness.Must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	w := &watched{events: make(chan string, 1<<20)}
	t.Cleanup(func() { cancel(); _ = client.Close() })
	go func() {
		defer close(w.events)
		for answer := range client.Watch(ctx, key, options...) {
			if answer.Err() != nil {
				w.events <- answer.Err().Error()
				return
			}
			for _, event := range answer.Events {
				w.events <- text(event)
			}
		}
	}()
	return w
}

// until gives the events up to and with a revision.
func (w *watched) until(t *testing.T, revision int64, last string) []string {
	t.Helper()
	var out []string
	for {
		select {
		case event := <-w.events:
			out = append(out, event)
			if strings.HasPrefix(event, fmt.Sprintf("%d ", revision)) && strings.Contains(event, last) {
				return out
			}
		case <-time.After(limit):
			t.Fatalf("revision %d is not seen; the last event is %.200s", revision, out[max(0, len(out)-1):])
		}
	}
}

// busy writes without rest: what the loader does, leases that expire, large transactions, and the
// removal of many keys in one revision. Errors are those of a server that was killed.
func busy(seed uint64, s *harness.Server, stop *atomic.Bool, done chan<- error) {
	conn, err := s.Dial()
	if err != nil {
		done <- err
		return
	}
	defer conn.Close()
	l := newLoader(seed)
	l.kv, l.leases, l.keep = pb.NewKVClient(conn), pb.NewLeaseClient(conn), 100000
	for i := 0; !stop.Load(); i++ {
		_ = l.operation()
		time.Sleep(2 * time.Millisecond) // a transaction at a time can follow that
		if i%20 == 0 {
			_ = l.shortLease()
		}
		if i%50 == 0 {
			_ = l.many(l.random.IntN(1200))
		}
	}
	done <- nil
}

func (l *loader) shortLease() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	granted, err := l.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 1})
	if err != nil {
		return err
	}
	keys := []*pb.RequestOp{}
	for i := range l.random.IntN(4) {
		keys = append(keys, put(fmt.Appendf(l.key(), "/%d", i), l.value(), granted.ID))
	}
	if _, err := l.kv.Txn(ctx, &pb.TxnRequest{Success: keys}); err != nil || l.random.IntN(2) == 0 {
		return err
	}
	_, err = l.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: granted.ID})
	return err
}

// many puts so many keys, in transactions as large as can be, and removes most of them in one.
func (l *loader) many(count int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for first := 0; first < count; first += 128 {
		txn := &pb.TxnRequest{}
		for i := range 128 {
			txn.Success = append(txn.Success, put(fmt.Appendf(nil, "/many/%06d", first+i), []byte("v"), 0))
		}
		if _, err := l.kv.Txn(ctx, txn); err != nil {
			return err
		}
	}
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{
		put([]byte("/before"), []byte("x"), 0), remove([]byte("/many/000003"), []byte("/many0")), put([]byte("/z"), nil, 0)}}
	_, err := l.kv.Txn(ctx, txn)
	return err
}

// A live migration under load, with the source, the destination and the migration itself killed on
// the way: what watchers of the destination see is what watchers of the source see.
func TestLive(t *testing.T) {
	seed := harness.Seed(t)
	pairs := [][2]harness.Kind{{harness.Native, harness.Etcd}, {harness.SQLite, harness.Native}}
	for _, kind := range harness.DurableBackends {
		pairs = append(pairs, [2]harness.Kind{harness.Etcd, kind})
	}
	if !harness.Proving() {
		pairs = [][2]harness.Kind{pairs[seed%uint64(len(pairs))]}
	}
	for _, pair := range pairs {
		t.Run(fmt.Sprintf("%s to %s", pair[0], pair[1]), func(t *testing.T) { liveBetween(t, pair[0], pair[1], seed) })
	}
}

func liveBetween(t *testing.T, fromKind, toKind harness.Kind, seed uint64) {
	from := harness.Start(t, harness.Options{Kind: fromKind, Dir: t.TempDir()})
	harness.Must(t, newLoader(seed).load(from, operations()))
	var stop atomic.Bool
	done := make(chan error, 2)
	for i := range uint64(2) {
		go busy(seed+i, from, &stop, done)
	}
	to := seeded(t, from, toKind)
	l := startLive(t, from, to, "--to-cacert=")
	harness.Must(t, to.Start())
	first := revisionOf(t, to) + 1
	l.await("; following.")
	source, destination := watchAll(t, from, first), watchAll(t, to, first)
	random := rand.New(rand.NewPCG(seed, 2))
	rounds := 1
	if harness.Proving() {
		rounds = 10
	}
	for i := range 3 * rounds {
		time.Sleep(time.Duration(random.IntN(400)) * time.Millisecond)
		switch i % 3 {
		case 0:
			restart(t, to)
		case 1:
			restart(t, from)
		case 2:
			l.daemon.Kill()
			l.start()
			l.await("; following.")
		}
	}
	moving(t, from)
	l.signal(syscall.SIGUSR1)
	l.await("cutover postponed: etcd:" + from.ClientURL + " is still receiving writes")
	stop.Store(true)
	for range 2 {
		harness.Must(t, <-done)
	}
	if said, good := l.cutOver(); !good {
		t.Fatal(said)
	}
	compareLive(t, from, to, source, destination)
}

func compareLive(t *testing.T, from, to *harness.Server, source, destination *watched) {
	t.Helper()
	wanted, err := sees(from)
	harness.Must(t, err)
	found, err := sees(to)
	harness.Must(t, err)
	if difference := wanted.difference(found); difference != "" {
		t.Fatal(difference)
	}
	t.Logf("%d revisions, %d leases", wanted.Revision, len(wanted.Leases))
	sameEvents(t, from, to, source, destination)
}

// sameEvents lets the destination's clients go on where the source's were, with a last key in both,
// and compares what was seen up to it.
func sameEvents(t *testing.T, from, to *harness.Server, source, destination *watched) {
	t.Helper()
	const mark = "/registry/the/last"
	key := []byte(mark)
	for _, s := range []*harness.Server{from, to} {
		if _, err := pb.NewKVClient(harness.MustDial(t, s)).Txn(t.Context(), &pb.TxnRequest{
			Compare: []*pb.Compare{{Target: pb.Compare_MOD, Key: key, TargetUnion: &pb.Compare_ModRevision{}}},
			Success: []*pb.RequestOp{put(key, nil, 0)}}); err != nil {
			t.Fatal(err)
		}
	}
	last := revisionOf(t, to)
	theirs, ours := source.until(t, last, mark), destination.until(t, last, mark)
	if difference := unequal(theirs, ours); difference != "" {
		t.Fatal(difference)
	}
	t.Logf("%d events", len(theirs))
}

func restart(t *testing.T, s *harness.Server) {
	t.Helper()
	s.Kill()
	harness.Must(t, s.Restart())
}

// moving waits until clients write again: after a kill they take their time to connect.
func moving(t *testing.T, s *harness.Server) {
	t.Helper()
	first := revisionOf(t, s)
	harness.Await(t, "50 more revisions", func() bool { return revisionOf(t, s) >= first+50 })
}

func revisionOf(t *testing.T, s *harness.Server) int64 {
	t.Helper()
	answer, err := everything(t.Context(), pb.NewKVClient(harness.MustDial(t, s)))
	harness.Must(t, err)
	return answer.Header.Revision
}

// etcd answers HashKV for the revision of a recent compaction with the hash that it stored then. A live migration took
// an empty destination for a copy because of it, and refused a copy of a source that was compacted at its last revision.
func TestLiveIgnoresHashesOfCompactions(t *testing.T) {
	from := harness.Start(t, harness.Options{Kind: harness.Etcd})
	kv := pb.NewKVClient(harness.MustDial(t, from))
	followACopy := func(writesSinceTheCopy int) {
		t.Helper()
		to := seeded(t, from, harness.Native)
		harness.Must(t, to.Start())
		for range writesSinceTheCopy {
			harness.MustValue(kv.Put(t.Context(), &pb.PutRequest{Key: []byte("/key")}))(t)
		}
		l := startLive(t, from, to)
		l.await("; following.")
		if output, equal := l.cutOver(); !equal {
			t.Errorf("a copy, %d writes later: %s", writesSinceTheCopy, output)
		}
	}
	harness.MustValue(kv.Compact(t.Context(), &pb.CompactionRequest{Revision: 1, Physical: true}))(t)
	followACopy(3)
	harness.MustValue(kv.Compact(t.Context(), &pb.CompactionRequest{Revision: revisionOf(t, from), Physical: true}))(t)

	empty := harness.Start(t, harness.Options{Kind: harness.Native})
	if output, _ := startLive(t, from, empty).ended(); !strings.Contains(output, "is at revision 1, which the source does not have") {
		t.Errorf("an empty destination: %s", output)
	}
	followACopy(0)
	followACopy(1)

	other := harness.Start(t, harness.Options{Kind: harness.Native})
	otherKV := pb.NewKVClient(harness.MustDial(t, other))
	for range 3 {
		harness.MustValue(otherKV.Put(t.Context(), &pb.PutRequest{Key: []byte("/other")}))(t)
	}
	if output, _ := startLive(t, from, other).ended(); !strings.Contains(output, "at revision 4 the keys differ") {
		t.Errorf("other keys at the source's compacted revision: %s", output)
	}
}

// A destination that is no past of the source, or does not stay one, is told from one that is.
func TestLiveRefusals(t *testing.T) {
	seed := harness.Seed(t)
	from := harness.Start(t, harness.Options{Kind: harness.Etcd, Dir: t.TempDir()})
	harness.Must(t, newLoader(seed).load(from, 300))
	// By some seeds the loader does not compact, and a source with its whole history can fill an empty
	// destination.
	_, err := pb.NewKVClient(harness.MustDial(t, from)).Compact(t.Context(), &pb.CompactionRequest{Revision: 2})
	if err != nil && status.Code(err) != codes.OutOfRange {
		t.Fatal(err)
	}
	refused := func(to *harness.Server, says string) {
		t.Helper()
		said, good := startLive(t, from, to).ended()
		if good || !strings.Contains(said, says) {
			t.Errorf("in place of %q: %s", says, said)
		}
	}
	empty := harness.Start(t, harness.Options{Kind: harness.Native, Dir: t.TempDir()})
	refused(empty, "is at revision 1, which the source does not have")
	other := harness.Start(t, harness.Options{Kind: harness.Native, Dir: t.TempDir()})
	harness.Must(t, newLoader(seed+1).load(other, 290))
	refused(other, "copy the source to it again")
	ahead := seeded(t, from, harness.Native)
	harness.Must(t, ahead.Start())
	put := func(s *harness.Server, key string) {
		t.Helper()
		if _, err := pb.NewKVClient(harness.MustDial(t, s)).Put(t.Context(), &pb.PutRequest{Key: []byte(key)}); err != nil {
			t.Fatal(err)
		}
	}
	put(ahead, "/foreign")
	refused(ahead, "required revision is a future revision")
	put(from, "/own")
	refused(ahead, "does not match the source")

	spoilt := seeded(t, from, harness.Native)
	harness.Must(t, spoilt.Start())
	l := startLive(t, from, spoilt)
	l.await("; following.")
	put(spoilt, "/foreign")
	put(from, "/own")
	if said, good := l.ended(); good || !strings.Contains(said, "another client has written to the destination") {
		t.Errorf("another writer: %s", said)
	}
	stopped := startLive(t, from, harness.Start(t, harness.Options{Kind: harness.Etcd, Dir: t.TempDir()}))
	if said, good := stopped.ended(); good {
		t.Errorf("an empty destination: %s", said)
	}
	nobody := &harness.Server{ClientURL: "http://" + refusingAddress(t)}
	waiting := startLive(t, from, nobody)
	waiting.await("waiting: etcd:" + nobody.ClientURL + ": cannot connect")
	waiting.signal(syscall.SIGTERM)
	if said, good := waiting.ended(); good || !strings.Contains(said, "error: stopped; etcd:"+nobody.ClientURL+" is unchanged") {
		t.Errorf("stopped while it waits: %s", said)
	}
	if said, _ := startLive(t, nobody, from).ended(); !strings.Contains(said, "error: etcd:"+nobody.ClientURL+": cannot connect") {
		t.Errorf("a source that is not there: %s", said)
	}
}
