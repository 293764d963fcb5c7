package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// round is one store with its clients. Only the test's goroutine may use `random` and the fields that are not atomic
// and change.
type round struct {
	plan
	t        *testing.T
	seed     uint64
	began    time.Time
	random   *rand.Rand
	dir      string
	members  []*member
	files    *harness.TLS
	lines    *harness.Lines
	database harness.Database
	keys     []string // every key encryption key so far, the newest first

	trial       *linear.Trial
	kube        *kubeClient
	stopClients func()
	missing     int // keys at the start of the ballast that may have been deleted

	keepHistory atomic.Bool // suspends the steady compaction
	peakInUse   atomic.Int64
}

// runRound takes the actions that apply and match `only`, in a random order and again, until the time is up.
func runRound(t *testing.T, seed uint64, length time.Duration, only *regexp.Regexp) {
	r := &round{plan: newPlan(seed), t: t, seed: seed, began: time.Now(), dir: t.TempDir()}
	r.logf("%s", r.plan)
	deck := slices.DeleteFunc(slices.Clone(actions), func(a action) bool { return !a.applies(r.plan) || !only.MatchString(a.name) })
	if len(deck) == 0 {
		t.Fatalf("no action that matches %q applies to this seed", only)
	}
	r.random = rand.New(rand.NewPCG(seed, 1))
	r.startStore()
	defer background(r.forEach(r.sampleSizes, r.sampleStatus, r.keepFileOpen)...)()
	r.missing = r.ballastKeys()
	r.replenish()
	r.kube = startKube(r)
	r.trial = linear.NewTrial(t, rand.New(rand.NewPCG(seed, 2)))
	r.trial.Recovery, r.trial.Pause = recovery, 60*time.Millisecond
	r.trial.Share("/")
	r.startClients()
	defer func() { r.stopClients() }()

	// Each step has its own random numbers, so that the timing of one does not change the next.
	order := rand.New(rand.NewPCG(seed, 3))
	for step := 0; step == 0 || time.Since(r.began) < length; step++ {
		if step%len(deck) == 0 {
			order.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		r.random = rand.New(rand.NewPCG(seed, uint64(4+step)))
		r.step(deck[step%len(deck)])
	}
	r.finish()
}

func (r *round) step(a action) {
	r.replenish()
	r.abandonLease()
	harm := func() {
		r.logf("%s", a.name)
		a.do(r)
	}
	if a.name == restoreAction {
		harm()
		harm = func() {}
	}
	chore := r.chooseChore()
	r.must(r.trial.Round(func() error {
		defer background(append(r.forEach(r.supervise), r.compactSteadily)...)()
		stopChore := background(chore)
		defer stopChore()
		harm()
		stopChore()
		r.awaitRecovery()
		if r.quotas {
			r.checkQuotaUsage()
		}
		return nil
	}))
	r.kube.awaitProgress()
	r.checkBudgets()
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *round) finish() {
	r.retry("abandoned leases expire", func(ctx context.Context) error {
		left, err := r.members[0].KV.Range(ctx, &pb.RangeRequest{Key: []byte(abandoned), RangeEnd: end(abandoned), CountOnly: true})
		return cmp.Or(err, harness.Expect(left.GetCount() == 0, "%d keys remain", left.GetCount()))
	})
	tally := r.trial.Tally()
	r.stopClients()
	if r.backups {
		r.rehearseRestore()
	}
	r.checkPlaintext()
	for _, m := range r.members {
		r.logf("%s: at most %d MiB of anonymous memory, %d MiB of database file", m.Name, m.peakMemory.Load()/mib, m.peakFile.Load()/mib)
		r.stop(m, m.terminate)
	}
	r.checkBudgets()
	r.logf("%d steps, %d checked calls, at most %d MiB in use", tally.Rounds, tally.Calls, r.peakInUse.Load()/mib)
}

// startClients starts all that runs through the faults.
func (r *round) startClients() {
	revision, lease := r.revision(), r.grant(leaseTTL, "/soak/held")
	for _, m := range r.members {
		r.trial.JoinAfter(m.link, revision)
	}
	renew := func(ctx context.Context, m *member) { r.renew(ctx, m, lease) }
	stop := background(append(r.forEach(r.probe, renew), r.trickle, r.kube.write, r.kube.watch)...)
	r.stopClients = sync.OnceFunc(func() {
		stop()
		for _, m := range r.members {
			r.trial.Leave(m.link)
		}
	})
}

// awaitRecovery requires that every member serves again.
func (r *round) awaitRecovery() {
	for _, m := range r.members {
		r.putThrough(m, "/soak/recovered")
	}
	r.awaitProgress(1, r.members...)
	for _, m := range r.members {
		m.faulty.Store(false)
	}
}

func (r *round) logf(format string, arguments ...any) {
	r.t.Helper()
	r.t.Logf("%5.1f s: %s", time.Since(r.began).Seconds(), fmt.Sprintf(format, arguments...))
}

// failf may be called by any goroutine. The round ends at its next wait.
func (r *round) failf(format string, arguments ...any) {
	r.t.Helper()
	r.logf("FAILED: "+format, arguments...)
	r.t.Fail()
}

func (r *round) must(err error) {
	r.t.Helper()
	if err != nil {
		r.failf("%v", err)
		r.t.FailNow()
	}
}

// await ends the round unless `check` succeeds within the limit.
func (r *round) await(what string, limit time.Duration, check func() error) {
	r.t.Helper()
	err := harness.Poll(limit, func() error {
		if r.t.Failed() {
			r.t.FailNow()
		}
		return check()
	})
	if err != nil {
		r.must(fmt.Errorf("expected that %s: %w", what, err))
	}
}

// retry repeats requests until they succeed, for as long as a recovery may take.
func (r *round) retry(what string, attempt func(context.Context) error) {
	r.t.Helper()
	r.await(what, recovery, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), recovery)
		defer cancel()
		return attempt(ctx)
	})
}

// linger lets a fault last for a random time.
func (r *round) linger(longest time.Duration) {
	time.Sleep(longest / 10)
	linear.UpTo(r.random, longest-longest/10)
}

type job = func(context.Context)

// forEach gives a job for each member and function.
func (r *round) forEach(functions ...func(context.Context, *member)) (jobs []job) {
	for _, m := range r.members {
		for _, f := range functions {
			jobs = append(jobs, func(ctx context.Context) { f(ctx, m) })
		}
	}
	return jobs
}

// background runs jobs until `stop`, which waits for them.
func background(jobs ...job) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	for _, one := range jobs {
		group.Go(func() { one(ctx) })
	}
	return func() {
		cancel()
		group.Wait()
	}
}

// together makes so many calls at once, and waits for them.
func together(count int, call func(i int) error) error {
	errs := make([]error, count)
	var group sync.WaitGroup
	for i := range count {
		group.Go(func() { errs[i] = call(i) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// sleep returns false if the context ends first.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}

// end is the range end of a prefix that ends with a slash.
func end(prefix string) []byte { return []byte(prefix[:len(prefix)-1] + "0") }
