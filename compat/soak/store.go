package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// member is a native member or an SQL instance. It keeps its URLs when it is replaced or restored.
type member struct {
	*harness.Server
	KV          pb.KVClient
	cluster     pb.ClusterClient
	maintenance pb.MaintenanceClient
	link        *linear.Server
	volume      *harness.Volume
	proxy       *harness.Proxy

	process sync.Mutex  // held to start, stop or signal it
	faulty  atomic.Bool // a fault is aimed at it, so its clients may have to wait
	mayExit atomic.Bool // a fault allows it to exit with an error

	scanning sync.Mutex // held to open or close the next
	scanned  *os.File   // the database file, while the foreign reader has it open

	probes, renewals     atomic.Int64 // that have succeeded
	peakMemory, peakFile atomic.Int64
}

func (r *round) startStore() {
	t := r.t
	t.Cleanup(r.keepLogs)
	if r.tls {
		r.files = harness.MustValue(harness.NewTLS(r.dir))(t)
		r.files.ClientAuth = true
	}
	if r.encryption {
		r.keys = []string{"key0"}
		r.configureKeys(r.keys...)
	}
	r.configureQuotas(1)
	if r.cluster() {
		r.lines = harness.NewLines()
		t.Cleanup(r.lines.Close)
	}
	if r.membersApart {
		r.lines.Latency = time.Millisecond
	}
	if r.busyCores {
		t.Cleanup(harness.MustValue(harness.OccupyCores())(t))
	}
	for i := range r.size {
		if r.remote() && r.database == nil {
			r.database = harness.StartDatabase(t, r.kind)
		}
		r.members = append(r.members, r.prepare(i))
	}
	if r.remote() {
		r.createDatabase()
	}
	for _, m := range r.members {
		if r.native() {
			m.Flags = append(m.Flags, "--initial-cluster="+harness.InitialCluster(r.servers()))
		}
	}
	r.must(harness.StartAll(r.servers()...))
	for _, m := range r.members {
		if r.stateExisting {
			m.Flags = append(m.Flags, "--initial-cluster-state=existing")
		}
		r.giveFilesAway(m)
	}
	if r.auth {
		r.enableAuth()
	}
}

func (r *round) flags() []string {
	// A busy machine should seldom cause an election.
	flags := []string{"--heartbeat-interval=200", "--election-timeout=2000", "--bcrypt-cost=4"}
	add := func(feature bool, more ...string) {
		if feature {
			flags = append(flags, more...)
		}
	}
	add(r.encryption, "--encryption-config="+r.keyFile())
	add(r.backups, "--backup-url="+r.backupURL(), "--backup-archive-interval=500ms", "--backup-retention-count=2")
	add(r.tinyCache, fmt.Sprint("--value-cache-bytes=", mib))
	add(r.quotas, "--quota-config="+r.quotaFile())
	add(r.quotas, "--metrics-name-tenants") // its check of the usage needs the prefixes, with auth too
	add(r.native(), "--max-wals=1")
	// The shares that the server takes of a cgroup's limit.
	add(r.memoryLimit, fmt.Sprint("--memory-limit-bytes=", container*7/10), fmt.Sprint("--memory-start-limit-bytes=", container*9/10))
	return flags
}

func (r *round) prepare(i int) *member {
	t, name := r.t, fmt.Sprint("m", i+1)
	options := harness.Options{Kind: r.kind, Name: name, Dir: filepath.Join(r.dir, name), TLS: r.files, Flags: r.flags(),
		Database: "set by createDatabase", ReadyTimeout: recovery}
	r.must(os.Mkdir(options.Dir, 0o700))
	if r.unevenSyncs {
		options.Before = harness.MustValue(harness.UnevenSyncs(options.Dir))(t)
	}
	if r.otherOwner { // root could otherwise take a lease on any file
		options.Before = append(options.Before, "setpriv", "--bounding-set=-lease", "--inh-caps=-lease")
	}
	m := &member{Server: harness.PrepareForTest(t, options)}
	r.must(m.UseFaultyDisk())
	if r.tightVolume {
		mount := harness.MountVolume
		if r.reservedBlocks {
			mount = harness.MountReservedVolume
		}
		m.volume = mount(t, filepath.Join(m.Dir, "volume"), r.volumeSize())
		m.DataDir = filepath.Join(m.volume.Path, "data")
	}
	if r.cluster() {
		if r.tls {
			r.must(harness.WithPeerTLS(r.files.PeerFlags()...)(i, m.Server))
		}
		r.must(r.lines.Connect(m.Server))
	}
	if r.remote() {
		m.proxy = harness.MustValue(r.database.NewProxy())(t)
		t.Cleanup(m.proxy.Close)
	}
	m.link = linear.Dial(t, i+1, m.Server)
	m.KV, m.cluster, m.maintenance = m.link.KV, pb.NewClusterClient(m.link.Conn), pb.NewMaintenanceClient(m.link.Conn)
	return m
}

// volumeSize leaves SQLite room, because the disk budget is the native backend's. Its volume is only there to be filled.
func (p plan) volumeSize() int64 {
	if p.native() {
		return tightVolume
	}
	return 4 * tightVolume
}

func (r *round) createDatabase() {
	name := harness.DatabaseOf(harness.MustValue(r.database.CreateDatabase())(r.t))
	for _, m := range r.members {
		m.Database = r.database.URLVia(m.proxy.Port, name)
	}
}

// keepLogs saves the whole logs of a failed round.
func (r *round) keepLogs() {
	if !r.t.Failed() {
		return
	}
	folder := harness.MustValue(os.MkdirTemp("", fmt.Sprintf("keelson-soak-%d-", r.seed)))(r.t)
	for _, m := range r.members {
		r.must(os.WriteFile(filepath.Join(folder, m.Name+".log"), []byte(m.Log()), 0o600))
	}
	r.t.Logf("the servers' logs are in %s", folder)
}

func (r *round) servers() (out []*harness.Server) {
	for _, m := range r.members {
		out = append(out, m.Server)
	}
	return out
}

func (r *round) others(m *member) []*member {
	return slices.DeleteFunc(slices.Clone(r.members), func(other *member) bool { return other == m })
}

func (r *round) anyone() *member { return r.members[r.random.IntN(r.size)] }

func (r *round) status(m *member) (status *pb.StatusResponse) {
	r.retry(m.Name+" reports its status", func(ctx context.Context) (err error) {
		status, err = m.maintenance.Status(ctx, &pb.StatusRequest{})
		return err
	})
	return status
}

func (r *round) leader() (leader *member) {
	r.await("a member leads", recovery, func() error {
		for _, leader = range r.members {
			if status := r.status(leader); status.Leader == status.Header.MemberId {
				return nil
			}
		}
		return errors.New("none does")
	})
	return leader
}

// victim chooses the member that a fault is aimed at: in a cluster, every second time the leader.
func (r *round) victim() *member {
	m := r.anyone()
	if r.cluster() {
		leader := r.leader()
		if m = r.others(leader)[r.random.IntN(r.size-1)]; r.random.IntN(2) == 0 {
			m = leader
		}
		r.logf("  at %s, while %s leads", m.Name, leader.Name)
	}
	m.faulty.Store(true)
	return m
}

// supervise restarts a member that has exited, as systemd or the kubelet would.
func (r *round) supervise(ctx context.Context, m *member) {
	for sleep(ctx, 100*time.Millisecond) && !r.t.Failed() {
		if !m.process.TryLock() {
			continue
		}
		if r.reap(m) {
			if err := r.launch(m); err != nil {
				r.failf("%v", err)
			}
		}
		m.process.Unlock()
	}
}

// reap tells whether the process has ended by itself, and judges that. REQUIRES: m.process is held.
func (r *round) reap(m *member) bool {
	if !m.Running() {
		return false
	}
	select {
	case <-m.Exited():
	default:
		return false
	}
	if r.logf("  %s has ended: %s", m.Name, m.Ending()); !m.excuses(m.Ending()) {
		r.failf("%s must not end so: %s", m.Name, m.Ending())
	}
	m.Kill()
	return true
}

// excuses never accepts a signal, which is also how a failed check ends the server.
func (m *member) excuses(ending string) bool {
	return m.mayExit.Load() && strings.HasPrefix(ending, "exit status")
}

// launch returns when the member is ready. REQUIRES: m.process is held.
func (r *round) launch(m *member) error {
	return harness.Poll(recovery, func() error {
		r.giveFilesAway(m)
		err := m.Start()
		if _, ending, _ := strings.Cut(fmt.Sprint(err), "ended before it was ready: "); m.excuses(ending) {
			return err
		}
		return harness.Permanent(err)
	})
}

func (m *member) kill() error {
	m.Kill()
	return nil
}

// terminate requires a clean shutdown.
func (m *member) terminate() error {
	defer m.Kill()
	m.Signal(syscall.SIGTERM)
	select {
	case <-m.Exited():
		ending := m.Ending()
		return harness.Expect(ending == "exit status 0" || ending == "signal: terminated" || m.excuses(ending),
			"%s ends after SIGTERM with %s", m.Name, ending)
	case <-time.After(recovery):
		return fmt.Errorf("%s still runs %s after SIGTERM", m.Name, recovery)
	}
}

// stop ends a member by m.kill or m.terminate. It stays down until start.
func (r *round) stop(m *member, how func() error) {
	m.faulty.Store(true)
	m.process.Lock()
	defer m.process.Unlock()
	if !r.reap(m) && m.Running() {
		r.must(how())
	}
}

// start starts members together, because none is ready without a quorum.
func (r *round) start(members ...*member) {
	r.must(together(len(members), func(i int) error {
		members[i].process.Lock()
		defer members[i].process.Unlock()
		return r.launch(members[i])
	}))
}
