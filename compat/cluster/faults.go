package cluster

import (
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// ordeal is a cluster whose members speak TLS over lines that can fail, under clients whose answers are checked.
type ordeal struct {
	*fleet
	trial  *linear.Trial
	random *rand.Rand
	places map[*member]*linear.Server
}

// fault does harm and undoes it; the cluster then has to be well by itself.
type fault struct {
	name string
	do   func(*ordeal)
}

func newOrdeal(t *testing.T, seed uint64, kinds []harness.Kind) *ordeal {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	o := &ordeal{fleet: newFaultyFleet(t, kinds), trial: linear.NewTrial(t, random), random: random,
		places: map[*member]*linear.Server{}}
	o.trial.Recovery, o.trial.Pause = recovery, 20*time.Millisecond
	for _, m := range o.members {
		o.join(m)
	}
	return o
}

func (o *ordeal) join(m *member) {
	o.t.Helper()
	o.places[m] = linear.Dial(o.t, len(o.places), m.Server)
	o.trial.Join(o.places[m])
}

// wait is at least the shortest time, and less than the longest.
func (o *ordeal) wait(shortest, longest time.Duration) {
	time.Sleep(shortest)
	linear.UpTo(o.random, longest-shortest)
}

func (o *ordeal) anyone() *member { return o.members[o.random.IntN(len(o.members))] }

func (o *ordeal) follower() *member {
	o.t.Helper()
	followers := o.others(o.leader())
	return followers[o.random.IntN(len(followers))]
}

func killLeader(o *ordeal) { o.KillLeader(time.Duration(o.random.Int64N(int64(2 * time.Second)))) }

// pause stops the leader or any member, which then goes on as if no time had passed.
func pause(o *ordeal) {
	m := o.leader()
	if o.random.IntN(3) == 0 {
		m = o.anyone()
	}
	m.Signal(syscall.SIGSTOP)
	o.wait(500*time.Millisecond, 5*time.Second)
	m.Signal(syscall.SIGCONT)
}

// partition lets the lines fail for a while; half of the connections that it held are then broken.
func partition(harm func(*ordeal)) func(*ordeal) {
	return func(o *ordeal) {
		harm(o)
		o.wait(500*time.Millisecond, 4*time.Second)
		if o.random.IntN(2) == 0 {
			o.lines.Cut()
		}
		o.lines.Heal()
	}
}

// mute keeps the others from hearing a member, deafen a member from hearing the others.
func (o *ordeal) mute(m *member) {
	for _, other := range o.others(m) {
		o.lines.Hold(m.Server, other.Server)
	}
}

func (o *ordeal) deafen(m *member) {
	for _, other := range o.others(m) {
		o.lines.Hold(other.Server, m.Server)
	}
}

func (o *ordeal) isolate(m *member) {
	o.mute(m)
	o.deafen(m)
}

// part lets two members hear the third only.
func (f *fleet) part(a, b *member) {
	f.lines.Hold(a.Server, b.Server)
	f.lines.Hold(b.Server, a.Server)
}

// stall is a delay that only HealDisk ends.
const stall = time.Hour

// delaySyncs lasts until HealDisk. It has no effect on etcd. REQUIRES: newFaultyFleet.
func (f *fleet) delaySyncs(delay time.Duration, members ...*member) {
	f.t.Helper()
	for _, m := range members {
		harness.Must(f.t, m.BreakDisk(harness.DiskFault{Call: "sync", Delay: delay}))
	}
}

// diskVictim is a Keelson member, which is made the leader in half of the cases.
func (o *ordeal) diskVictim() *member {
	m := o.anyone()
	for m.Kind != harness.Native {
		m = o.anyone()
	}
	if o.random.IntN(2) == 0 {
		o.lead(m)
	}
	return m
}

// healDisks does so after a random time.
func (o *ordeal) healDisks(longest time.Duration) {
	o.wait(500*time.Millisecond, longest)
	for _, m := range o.members {
		m.HealDisk()
	}
}

func slowDisks(o *ordeal) {
	for _, m := range o.members {
		o.delaySyncs(time.Duration(10+o.random.IntN(300))*time.Millisecond, m)
	}
	o.healDisks(3 * time.Second)
}

func stallDisk(o *ordeal) {
	o.delaySyncs(stall, o.diskVictim())
	o.healDisks(10 * time.Second) // a leader hands over after 7 s
}

func stallAllDisks(o *ordeal) {
	o.delaySyncs(stall, o.members...)
	o.healDisks(4 * time.Second)
}

// killStalled makes a member lose entries that it has applied but not written.
func killStalled(o *ordeal) {
	m := o.diskVictim()
	o.delaySyncs(stall, m)
	o.wait(500*time.Millisecond, 2*time.Second)
	m.Kill()
	m.HealDisk()
	harness.Must(o.t, m.Start())
}

// deposeStalled lets a new leader replace entries that the old one has yet to sync.
func deposeStalled(o *ordeal) {
	m := o.diskVictim()
	o.lead(m)
	o.delaySyncs(stall, m)
	partition(func(o *ordeal) { o.isolate(m) })(o)
	o.healDisks(2 * time.Second)
}

// replace takes a dead member out and brings another in, with nothing on its disk.
func replace(o *ordeal) {
	dead := o.anyone()
	dead.Kill()
	o.wait(0, time.Second)
	o.trial.Leave(o.places[dead])
	o.expel(dead)
	o.join(o.add(harness.Native))
}

// leaveBehind stops a follower until the others have no longer the log that it lacks.
func leaveBehind(o *ordeal) {
	late := o.follower()
	late.Kill()
	var through []*linear.Server
	for _, m := range o.others(late) {
		through = append(through, o.places[m])
	}
	o.trial.Fill(through, 100_000)
	harness.Must(o.t, late.Start())
}

var (
	accidents = []fault{
		{"the leader is killed", killLeader},
		{"a member is paused", pause},
		{"the leader is alone", partition(func(o *ordeal) { o.isolate(o.leader()) })},
		{"a follower is alone", partition(func(o *ordeal) { o.isolate(o.follower()) })},
		{"the leader hears nobody", partition(func(o *ordeal) { o.deafen(o.leader()) })},
		{"nobody hears the leader", partition(func(o *ordeal) { o.mute(o.leader()) })},
		{"the leader and a follower are apart", partition(func(o *ordeal) { o.part(o.leader(), o.follower()) })},
		{"the lines are slow", partition(func(o *ordeal) {
			o.lines.Slow(time.Duration(5+o.random.IntN(300)) * time.Millisecond)
		})},
	}
	diskFaults = []fault{
		{"the disks are slow", slowDisks},
		{"a disk stalls", stallDisk},
		{"all disks stall", stallAllDisks},
		{"a member with a stalled disk is killed", killStalled},
		{"a leader with a stalled disk is alone", deposeStalled},
	}
	losses = []fault{
		{"a member is replaced", replace},
		{"a follower is 100,000 entries behind", leaveBehind},
	}
)
