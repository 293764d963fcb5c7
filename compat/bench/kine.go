package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"keelson/compat/harness"
)

// kineSizes are what kine can do in minutes: some thousand writes a second.
func kineSizes() sizes {
	size := sizes{rounds: 3, writes: 20_000, gets: 30_000, getCPU: 2 * time.Second, listed: 10_000, lists: 20,
		updates: 2_000, passes: 1}
	switch {
	case *short:
		size.rounds, size.writes, size.gets, size.getCPU, size.lists, size.updates = 1, 1_000, 2_000, 0, 4, 400
	case runningAll():
		size.rounds, size.writes, size.gets, size.lists = 1, 10_000, 10_000, 12
	}
	return size
}

func kinePhases() []phase {
	paced := phase{"paced watch", runPacedWatch} // three times, because one pause of the machine decides its p99
	return []phase{{"list", runList}, {"watch", runWatch}, paced, paced, paced,
		{"create", settledInAll(runCreate)}, {"update", settledInAll(runUpdate)}, {"get", runGet}}
}

const rateAtLimit = "events at that limit: per second"

var kineGoals = []goal{
	{"create", "create: per second", rateOf, atLeast(5)},
	{"create", "create: CPU us", cpuOf, atMost(.15)},
	{"update", "update: per second", rateOf, atLeast(5)},
	{"update", "update: CPU us", cpuOf, atMost(.15)},
	{"get", "get: CPU us", cpuOf, atMost(.05)},
	{"list", "list of 10,000: per second", rateOf, atLeast(20)},
	{"paced watch", "event at one of 50 watchers, at 200 updates/s: p99 ms", func(s sample) float64 { return s.p99AfterResponse }, noGoal},
	{"watch", "the same at each store's limit: p99 ms", p99Of, atMost(.1)},
	{"watch", rateAtLimit, rateOf, noGoal},
	{"paced watch", "watch delay at 200 updates/s: p50 ms", p50Of, noGoal},
	{"paced watch", "watch delay at 200 updates/s: p99 ms", p99Of, atMost(.5)},
	{"watch", "resident with 50 watchers: MiB", rssOf, atMost(1)},
}

// comparison is one database under both servers.
type comparison struct {
	title       string
	server      harness.Kind // "" for SQLite
	synchronous string       // of kine's SQLite
}

var comparisons = []comparison{
	{"PostgreSQL, every commit synced by both", harness.Postgres, ""},
	{"MariaDB, every commit synced by both", harness.MySQL, ""},
	{"SQLite, every commit synced by both", "", "FULL"},
	{kineAsItComes, "", "NORMAL"},
}

const kineAsItComes = "SQLite, kine as it comes: its commits are not synced"

// againstKine measures each backend against kine on a database of the same kind and prints a
// table for each. True when every goal was met where the durability is the same.
func againstKine() (bool, error) {
	good := true
	for _, c := range comparisons {
		if (runningAll() || *baseline != "" || *keelsonOnly) && c.title == kineAsItComes {
			continue
		}
		met, err := c.run()
		if err != nil {
			return false, fmt.Errorf("%s: %w", c.title, err)
		}
		good = good && (met || c.title == kineAsItComes)
	}
	return good, nil
}

func (c comparison) run() (bool, error) {
	progress("%s", c.title)
	root, err := os.MkdirTemp(*folder, "keelson-bench-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(root)
	r := newRunner(nil, kinePhases(), kineGoals)
	r.root = root
	if c.server != "" {
		if r.database, err = harness.NewDatabase(c.server); err != nil {
			return false, err
		}
		defer r.database.Remove()
		r.contenders = c.onServer(r.database)
	} else {
		r.contenders = c.onSQLite(root)
	}
	r.heed(kineSizes(), kineSizes())
	if err := r.allRounds(); err != nil {
		return false, err
	}
	r.noteSizes()
	r.note("An event's time counts from the response to its update. The watch delay counts from when the update was due, so it includes the commit.")
	return r.report("kine", c.title)
}

func (c comparison) onServer(database harness.Database) []contender {
	plain := func() (string, error) {
		url, err := database.CreateDatabase()
		if c.server == harness.Postgres {
			url = harness.KinePostgres(url)
		}
		return url, err
	}
	return besidePeer(contender{"kine", harness.Options{Kind: harness.Kine}, plain},
		contender{"keelson", harness.Options{Kind: c.server}, database.CreateDatabase})
}

func (c comparison) onSQLite(root string) []contender {
	files := 0
	file := func() (string, error) {
		files++
		return harness.KineSQLite(filepath.Join(root, fmt.Sprintf("kine-%d.db", files)), c.synchronous), nil
	}
	return besidePeer(contender{"kine", harness.Options{Kind: harness.Kine}, file},
		contender{"keelson", harness.Options{Kind: harness.SQLite}, nil})
}
