package backup

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

const month = 30 * 24 * time.Hour

// clock is the wall clock of the servers that get its env.
type clock struct {
	t    *testing.T
	file string
	env  []string
}

func newClock(t *testing.T) clock {
	file := filepath.Join(t.TempDir(), "offset")
	if output, err := exec.Command("cc", "-shared", "-fPIC", "-o", file+".so", "testdata/clock.c").CombinedOutput(); err != nil {
		t.Fatalf("cc: %v\n%s", err, output)
	}
	c := clock{t, file, []string{"LD_PRELOAD=" + file + ".so", "CLOCK_OFFSET_FILE=" + file}}
	c.set(0)
	return c
}

func (c clock) set(ahead time.Duration) {
	harness.Must(c.t, os.WriteFile(c.file+".new", binary.NativeEndian.AppendUint64(nil, uint64(ahead/time.Second)), 0o600))
	harness.Must(c.t, os.Rename(c.file+".new", c.file))
}

// awaitFulls waits until the server has taken this many full backups, and has applied retention after them.
func awaitFulls(t *testing.T, server *harness.Server, count int) {
	t.Helper()
	harness.Await(t, fmt.Sprint(count, " full backups"), func() bool {
		return strings.Count(server.Log(), "saved and verified a full backup") >= count &&
			metric(server, "keelson_backup_overdue_seconds") == 0
	})
}

// TestWrongClock sets the clock a month ahead or back, and corrects it. A jump ahead used to delete the full backups, and
// afterwards the timelines were in the wrong order.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		offset  time.Duration
		restart bool
	}{{month, false}, {month, true}, {-month, false}, {-month, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			d, wall := newDirectory(t), newClock(t)
			options := d.options(harness.Native, "--backup-retention-count=3")
			options.Env = wall.env
			server := harness.Start(t, options)
			client := connect(t, server)
			set := func(offset time.Duration) {
				if c.restart {
					harness.Must(t, server.Stop())
					defer func() { harness.Must(t, server.Start()) }()
				}
				wall.set(offset)
			}
			awaitArchived(t, server, 1)
			states := map[time.Time]keys{}
			for i := range 2 {
				put(t, client, "key", fmt.Sprint("before ", i))
				states[time.Now()] = readKeys(t, client)
				d.backUp(server)
			}
			set(c.offset)
			awaitFulls(t, server, 4)
			awaitArchived(t, server, put(t, client, "key", "meanwhile"))
			set(0)
			if c.offset > 0 {
				awaitFulls(t, server, 5)
			}
			// The time of the jump is not known until a round of archiving has begun after it.
			for range 2 {
				awaitArchived(t, server, put(t, client, "key", "corrected"))
			}
			put(t, client, "key", "after")
			at := time.Now()
			states[at] = readKeys(t, client)
			put(t, client, "key", "last")
			last := readKeys(t, client)
			harness.Must(t, server.Stop())

			if all := d.list(); len(all) != 2 || all[1].Parent != all[0].Name || all[0].Restorable[0].First != 1 {
				t.Fatalf("expected the whole first timeline, and then its child: %+v", all)
			}
			d.verify()
			d.expectRestore(harness.Native, last)
			for at, state := range states {
				d.expectRestore(harness.Native, state, toTime(at))
			}
			for _, outside := range []time.Duration{-time.Hour, time.Hour} {
				expectText(t, d.fail("restore", "--data-dir", t.TempDir(), toTime(at.Add(outside))), "is outside the backups")
			}
		})
	}
}

// TestClockSetBackALittle used to date a full backup before the changes that it contains, so that a restore to an earlier
// time started from it.
func TestClockSetBackALittle(t *testing.T) {
	t.Parallel()
	d, wall := newDirectory(t), newClock(t)
	options := d.options(harness.Native)
	options.Env = wall.env
	wall.set(-4 * time.Minute)
	server := harness.Start(t, options)
	client := connect(t, server)
	awaitArchived(t, server, put(t, client, "key", "wanted"))
	wanted := readKeys(t, client)
	wall.set(0)
	awaitArchived(t, server, put(t, client, "key", "later"))
	wall.set(-3 * time.Minute)
	d.backUp(server)
	d.expectRestore(harness.Native, wanted, toTime(time.Now().Add(-time.Minute)))
	if fulls := d.unbroken().Full; len(fulls) != 2 {
		t.Fatalf("expected two full backups: %+v", fulls)
	}
}

// TestOneMemberIsBehind sets the writer's clock back. The others must continue the timeline.
func TestOneMemberIsBehind(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	writer, wall := awaitWriter(t, members), newClock(t)
	writer.Env = wall.env
	for _, member := range members {
		awaitArchived(t, member, 1)
	}
	harness.Must(t, writer.Restart())
	d.backUp(writer)
	wall.set(-month)
	client := connect(t, members...)
	harness.Await(t, "another writer", func() bool { return awaitWriter(t, members) != writer })
	awaitArchived(t, writer, put(t, client, "key", ""))
	expectText(t, d.fail("backup", "now", "--endpoint="+writer.ClientURL), "a clock is or was wrong")
	d.unbroken()
	d.expectRestore(harness.Native, readKeys(t, client))
}
