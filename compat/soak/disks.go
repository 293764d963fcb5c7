package soak

import (
	"context"
	"os"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

const forever = time.Hour // or until the disk is healed

func slowSyncs(r *round) {
	m := r.victim()
	defer m.HealDisk()
	r.must(m.BreakDisk(harness.DiskFault{Call: "sync", Path: "/data/", Delay: time.Duration(50+r.random.IntN(1000)) * time.Millisecond}))
	r.linger(outage)
}

// failSync must end the member, because a retry could report success for data that is lost.
func failSync(r *round) {
	m := r.victim()
	excused, pid := m.mayExit.Swap(true), m.Pid()
	r.must(m.BreakDisk(harness.DiskFault{Call: "sync", Path: ".wal", Error: syscall.EIO, Once: true}))
	r.await(m.Name+" exits after a failed sync of its WAL", recovery, func() error {
		return harness.Expect(m.Pid() != pid, "it still runs")
	})
	r.awaitProgress(1, m)
	m.mayExit.Store(excused)
}

func hangSyncs(r *round) {
	m := r.victim()
	defer m.HealDisk()
	r.must(m.BreakDisk(harness.DiskFault{Call: "sync", Path: "/data/", Delay: forever}))
	r.awaitProgress(5, r.others(m)...)
}

// valueFile is part of the path of the file that evicted values are read from.
func (p plan) valueFile() string {
	if p.native() {
		return "/snap/db"
	}
	return ""
}

// failRead fails one read. That harms nobody, so the member may not even exit.
func failRead(r *round) {
	m := r.victim()
	r.must(m.BreakDisk(harness.DiskFault{Call: "read", Path: r.valueFile(), Error: syscall.EIO, Once: true}))
	r.retry(m.Name+" reads from its disk", func(ctx context.Context) error {
		_ = r.readBallast(ctx, m)
		return harness.Expect(!m.DiskBroken(), "it has not")
	})
	r.mustReadBallast(m)
}

// failReads fails all reads for a time that may outlast the retries.
func failReads(r *round) {
	m := r.victim()
	m.mayExit.Store(true)
	r.must(m.BreakDisk(harness.DiskFault{Call: "read", Path: r.valueFile(), Error: syscall.EIO}))
	stop := background(func(ctx context.Context) { _ = r.readBallast(ctx, m) })
	r.linger(outage / 2)
	m.HealDisk()
	stop()
	r.awaitProgress(2, r.others(m)...)
	r.mustReadBallast(m)
}

// hangReads stops the leader's apply loop: a transaction through a follower compares a value that the leader has evicted.
func hangReads(r *round) {
	m := r.leader()
	m.faulty.Store(true)
	defer m.HealDisk()
	r.must(m.BreakDisk(harness.DiskFault{Call: "read", Path: r.valueFile(), Delay: forever}))
	key := keyOf(ballast, r.random.IntN(r.ballastKeys()/2))
	r.mustWrite("a follower compares a value", func(ctx context.Context) error {
		_, err := r.others(m)[0].KV.Txn(ctx, &pb.TxnRequest{
			Compare: []*pb.Compare{{Key: key, Target: pb.Compare_VALUE, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Value{Value: []byte{0x80}}}},
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("/soak/compared")}}}}})
		return err
	})
	r.awaitProgress(10, r.others(m)...)
}

// giveFilesAway does what fsGroup leaves behind when a pod's user changes.
func (r *round) giveFilesAway(m *member) {
	if r.otherOwner {
		_ = os.Chown(m.databaseFile(), 65532, 65532) // a new member has none
	}
}

// keepFileOpen is a scanner that takes long for the database file.
func (r *round) keepFileOpen(ctx context.Context, m *member) {
	for r.foreignReader && sleep(ctx, time.Second) {
		if m.beginScan() == nil {
			sleep(ctx, 20*time.Second)
			m.endScan()
		}
	}
}

func (m *member) beginScan() (err error) {
	m.scanning.Lock()
	defer m.scanning.Unlock()
	m.scanned, err = os.Open(m.databaseFile())
	return err
}

func (m *member) endScan() {
	m.scanning.Lock()
	defer m.scanning.Unlock()
	if m.scanned != nil {
		_ = m.scanned.Close()
		m.scanned = nil
	}
}

// loseDisk leaves an empty volume. It ends the scan, because an open file keeps its space after it is removed.
func (r *round) loseDisk(m *member) {
	r.must(os.RemoveAll(m.DataDir))
	m.endScan()
}

// damage flips bits all over the database file.
func (r *round) damage(m *member) {
	m.mayExit.Store(true)
	file := harness.MustValue(os.OpenFile(m.databaseFile(), os.O_RDWR, 0))(r.t)
	defer file.Close()
	size := harness.MustValue(file.Stat())(r.t).Size()
	for range 16 {
		at, one := int64(r.random.Float64()*float64(size)), []byte{0}
		if _, err := file.ReadAt(one, at); err == nil { // else the file has shrunk
			one[0] ^= 1
			harness.MustValue(file.WriteAt(one, at))(r.t)
		}
	}
}

func damageRunning(r *round) {
	m := r.victim()
	r.damage(m)
	r.mustReadBallast(m)
	r.awaitProgress(2, r.members...)
	// A start finds the damage that no read has met, which would otherwise coincide with another member's fault.
	r.stop(m, m.terminate)
	r.start(m)
}

func damageStopped(r *round) {
	m := r.victim()
	r.stop(m, []func() error{m.kill, m.terminate}[r.random.IntN(2)])
	r.damage(m)
	r.start(m)
	r.mustReadBallast(m)
}

// fillDisk takes the free space of one member, and writes until the room in its WAL is used up too.
func fillDisk(r *round) {
	m := r.victim()
	r.must(m.volume.Fill())
	through := append(r.others(m), m)[0]
	ctx, cancel := context.WithTimeout(context.Background(), 2*outage)
	defer cancel()
	for i, err := 0, error(nil); i < 80*mib/ballastValue && err == nil; i += batch {
		first := i % (r.ballastKeys() - batch)
		_, err = through.put(ctx, ballastValue, keysOf(ballast, first, first+batch)...)
	}
	r.linger(outage / 2)
	r.awaitProgress(2, r.others(m)...)
	r.must(m.volume.Free())
}
