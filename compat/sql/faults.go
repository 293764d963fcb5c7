package sql

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// fault does harm and undoes it; the cluster is then whole again, if it heals by itself.
type fault struct {
	name string
	do   func(c *cluster, random *rand.Rand) error
}

func anyInstance(c *cluster, random *rand.Rand) *instance {
	return c.instances[random.IntN(len(c.instances))]
}

func killInstance(c *cluster, random *rand.Rand) error {
	one := anyInstance(c, random)
	one.Process.Kill()
	linear.UpTo(random, 300*time.Millisecond)
	return one.Process.Start()
}

func pauseInstance(c *cluster, random *rand.Rand) error {
	one := anyInstance(c, random)
	one.Process.Signal(syscall.SIGSTOP)
	linear.UpTo(random, 1500*time.Millisecond)
	one.Process.Signal(syscall.SIGCONT)
	return nil
}

func restartDatabase(c *cluster, _ *rand.Rand) error { return c.server.Restart() }

func killDatabase(c *cluster, random *rand.Rand) error {
	c.server.Kill()
	linear.UpTo(random, 300*time.Millisecond)
	return c.server.Start()
}

func pauseDatabase(c *cluster, random *rand.Rand) error {
	c.server.Pause()
	linear.UpTo(random, time.Second)
	c.server.Resume()
	return nil
}

// cutAtCommit lets an instance lose its line exactly when it commits, several times.
func cutAtCommit(at harness.CutPoint) func(*cluster, *rand.Rand) error {
	return func(c *cluster, random *rand.Rand) error {
		for range 1 + random.IntN(3) {
			one := anyInstance(c, random)
			if err := one.awaitCut(one.proxy.CutAtCommit(at)); err != nil {
				return err
			}
		}
		return nil
	}
}

func (i *instance) awaitCut(sprung <-chan struct{}) error {
	select {
	case <-sprung:
		return nil
	case <-time.After(harness.Timeout):
		i.proxy.Disarm()
		return fmt.Errorf("instance %d commits nothing within %s", i.Index, harness.Timeout)
	}
}

// loseEmptyBatch keeps an instance away from the database with a batch in doubt until the callers of that
// wait no more, and then loses the answer to the empty batch that takes its name.
func loseEmptyBatch(c *cluster, random *rand.Rand) error {
	one := anyInstance(c, random)
	one.proxy.Refuse(true)
	defer one.proxy.Refuse(false)
	if err := one.awaitCut(one.proxy.CutAtCommit(harness.BeforeCommit)); err != nil {
		return err
	}
	time.Sleep(5100 * time.Millisecond)
	sprung := one.proxy.CutAtCommit(harness.AfterCommit)
	one.proxy.Refuse(false)
	return one.awaitCut(sprung)
}

// outlive lets appends of all instances wait in the database when their lines are cut: they are carried
// out later, while their senders have long come back and ask what became of them.
func outlive(c *cluster, random *rand.Rand) error {
	waiting := "SELECT count(*) FROM pg_stat_activity WHERE usename = 'keelson' AND wait_event_type = 'Lock'"
	if c.kind == harness.MySQL {
		waiting = "SELECT count(*) FROM information_schema.processlist WHERE info LIKE 'SELECT seq, next_index, hash, %' AND time > 0"
		defer c.holdMySQL("UPDATE keelson_log_head SET seq = seq")()
	} else {
		defer c.hold("SET TRANSACTION ISOLATION LEVEL READ COMMITTED; UPDATE keelson.log_head SET seq = seq")()
	}
	harness.Await(c.t, "an append waits for the lock", func() bool { return c.ask(waiting) != "0" })
	for _, one := range c.instances {
		one.proxy.Cut()
		linear.UpTo(random, 50*time.Millisecond)
	}
	time.Sleep(200 * time.Millisecond) // the lock outlasts the connections
	return nil
}

func cutLines(c *cluster, random *rand.Rand) error {
	for range 1 + random.IntN(3) {
		one := anyInstance(c, random)
		if random.IntN(2) == 0 {
			one.proxy.Cut()
		} else {
			one.proxy.CutAfter(random.Int64N(20000))
		}
		linear.UpTo(random, 200*time.Millisecond)
		one.proxy.Disarm()
	}
	return nil
}

// isolate holds all traffic of an instance, or refuses it, so that it can prove nothing.
func isolate(c *cluster, random *rand.Rand) error {
	one := anyInstance(c, random)
	if random.IntN(2) == 0 {
		one.proxy.Hold()
		linear.UpTo(random, 1500*time.Millisecond)
		if random.IntN(2) == 0 {
			one.proxy.Cut()
		}
		one.proxy.Release()
		return nil
	}
	one.proxy.Refuse(true)
	one.proxy.Cut()
	linear.UpTo(random, time.Second)
	one.proxy.Refuse(false)
	return nil
}

// faults by what they are about; a round takes one of a group.
var faults = map[string][]fault{
	"kills":    {{"an instance is killed", killInstance}},
	"pauses":   {{"an instance is paused", pauseInstance}, {"the database is paused", pauseDatabase}},
	"database": {{"the database restarts", restartDatabase}, {"the database is killed", killDatabase}},
	"lines": {{"a line is cut before a commit", cutAtCommit(harness.BeforeCommit)},
		{"a line is cut after a commit", cutAtCommit(harness.AfterCommit)}, {"lines are cut", cutLines},
		{"an append outlives its line", outlive}, {"an instance is isolated", isolate},
		{"an empty batch is lost", loseEmptyBatch}},
}
