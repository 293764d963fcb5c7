package soak

import (
	"errors"
	"syscall"
	"time"

	"keelson/compat/harness"
)

// outage is the longest time for which processes are paused or cut off: long enough for an election.
const outage = 6 * time.Second

func kill(r *round) {
	m := r.victim()
	r.stop(m, m.kill)
	r.linger(outage)
	r.start(m)
}

func killAll(r *round) {
	for _, m := range r.members {
		r.stop(m, m.kill)
	}
	r.start(r.members...)
}

func pause(r *round) {
	m := r.victim()
	m.process.Lock()
	defer m.process.Unlock()
	m.Signal(syscall.SIGSTOP)
	r.linger(outage)
	m.Signal(syscall.SIGCONT)
}

// partition isolates a member until the others have shown that they serve without it.
func partition(r *round) {
	m := r.victim()
	defer r.lines.Heal()
	for _, other := range r.others(m) {
		r.lines.Hold(m.Server, other.Server)
		r.lines.Hold(other.Server, m.Server)
	}
	r.linger(outage)
	r.awaitProgress(2, r.others(m)...)
	if r.random.IntN(2) == 0 {
		r.lines.Cut()
	}
}

func partitionOneWay(r *round) {
	m, mute := r.victim(), r.random.IntN(2) == 0
	defer r.lines.Heal()
	for _, other := range r.others(m)[r.random.IntN(2):] {
		if mute {
			r.lines.Hold(m.Server, other.Server)
		} else {
			r.lines.Hold(other.Server, m.Server)
		}
	}
	r.linger(outage)
}

func degradeNetwork(r *round) {
	defer r.lines.Heal()
	r.lines.Slow(time.Duration(5+r.random.IntN(100)) * time.Millisecond)
	for range 3 {
		r.linger(outage / 3)
		r.lines.Cut()
	}
}

func killDatabase(r *round) {
	r.database.Kill()
	r.linger(outage / 2)
	r.must(r.database.Start())
}

func pauseDatabase(r *round) {
	r.database.Pause()
	r.linger(outage)
	r.database.Resume()
}

func partitionDatabase(r *round) {
	m := r.victim()
	m.proxy.Hold()
	r.linger(outage)
	if r.random.IntN(2) == 0 {
		m.proxy.Cut()
	}
	m.proxy.Release()
}

func (r *round) awaitClosed(what string, channel <-chan struct{}) {
	r.await(what, recovery, func() error {
		select {
		case <-channel:
			return nil
		default:
			return errors.New("it has not")
		}
	})
}

func cutAtCommit(r *round) {
	for _, at := range []harness.CutPoint{harness.BeforeCommit, harness.AfterCommit} {
		m := r.victim()
		r.awaitClosed(m.Name+" commits", m.proxy.CutAtCommit(at))
	}
}

// dropConnection loses the database's side of one connection, and tells the instance nothing.
func dropConnection(r *round) {
	connections := 4 // that an instance keeps open
	if r.kind == harness.MySQL {
		connections = 3 // none listens
	}
	m := r.victim()
	r.await(m.Name+" has its connections", recovery, func() error {
		return harness.Expect(m.proxy.Connections() >= connections, "it has %d", m.proxy.Connections())
	})
	r.awaitClosed(m.Name+" gives up a connection that a proxy has dropped", m.proxy.DropServerSide(r.random.IntN(connections)))
}
