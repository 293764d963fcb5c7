package backup

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/upgrade"
)

// The tests of this file are those in which neither the refusal nor the warning about missing writes must appear.

var bumpFlags = []string{"--bump-revision=1000000000", "--mark-compacted"}

// earlyPoint is a state of a store that its backups have gone beyond.
type earlyPoint struct {
	snapshot string
	time     time.Time
}

// serveAndStop returns a stopped server, whose backups have writes after the point.
func (d destination) serveAndStop(kind harness.Kind) (*harness.Server, earlyPoint) {
	d.t.Helper()
	server, client := d.serve(kind)
	put(d.t, client, "early", "")
	point := earlyPoint{filepath.Join(d.url, d.backUp(server).Path), time.Now()}
	writeLater(d.t, server)
	harness.Must(d.t, server.Stop())
	return server, point
}

func (d destination) succeed(arguments ...string) {
	d.t.Helper()
	if r := d.run(arguments...); r.code != 0 {
		d.t.Fatalf("keelson %s: exit code %d\n%s%s", strings.Join(arguments, " "), r.code, r.stdout, r.stderr)
	}
}

// TestRestoreInPlaceIsQuiet restores to where the old store was, with its name and addresses.
func TestRestoreInPlaceIsQuiet(t *testing.T) {
	t.Parallel()
	type restore func(destination, *harness.Server, earlyPoint)
	command := func(arguments func(earlyPoint) []string) restore {
		return func(d destination, server *harness.Server, point earlyPoint) {
			d.succeed(slices.Concat(arguments(point), storeFlags(d.t, server))...)
		}
	}
	migrate := func(flags ...string) restore {
		return command(func(point earlyPoint) []string {
			return append([]string{"migrate", "--from=snapshot:" + point.snapshot}, flags...)
		})
	}
	etcdutl := func(flags ...string) restore {
		return func(d destination, server *harness.Server, point earlyPoint) {
			harness.Execute(d.t, append([]string{harness.MustValue(harness.Tool("etcdutl"))(d.t), "snapshot", "restore",
				point.snapshot, "--data-dir=" + server.DataDir, "--initial-advertise-peer-urls=" + server.PeerURL,
				"--initial-cluster=default=" + server.PeerURL}, flags...)...)
		}
	}
	byTheManual := append([]string{"--initial-cluster-token=restore-1"}, bumpFlags...)
	native, all := []harness.Kind{harness.Native}, harness.DurableBackends
	for _, each := range []struct {
		name    string
		kinds   []harness.Kind
		restore restore
	}{
		{"newest", native, command(func(earlyPoint) []string { return []string{"restore"} })},
		{"earlier", all, command(func(point earlyPoint) []string { return []string{"restore", toTime(point.time)} })},
		{"migrate", native, migrate(byTheManual...)},
		{"migrate", harness.SQLBackends, migrate(bumpFlags...)},
		{"migrate without a bump", []harness.Kind{harness.Native, harness.SQLite}, migrate("--bump-revision=0")},
		{"etcdutl", native, etcdutl(byTheManual...)},
		{"etcdutl with the old token and no bump", native, etcdutl()},
	} {
		for _, kind := range each.kinds {
			t.Run(each.name+"/"+string(kind), func(t *testing.T) {
				t.Parallel()
				d := newDirectory(t)
				server, point := d.serveAndStop(kind)
				emptyStore(t, server)
				each.restore(d, server, point)
				harness.Must(t, server.Start())
				d.expectNeverWarned(server)
				server.Kill()
				harness.Must(t, server.Start())
				d.expectNeverWarned(server)
			})
		}
	}
}

// TestRestoreOfADatabaseIsQuiet uses the database's own backups, as the manual says.
func TestRestoreOfADatabaseIsQuiet(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.SQLite, harness.MySQL} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, _ := d.serve(kind)
			harness.Must(t, server.Stop())
			setBack := saveStore(t, server, nil)
			harness.Must(t, server.Start())
			writeLater(t, server)
			harness.Must(t, server.Stop())
			setBack()
			url := server.Database
			if kind == harness.SQLite {
				url = "sqlite://" + filepath.Join(server.DataDir, "keelson.sqlite")
			}
			d.succeed("bump-revision", "--backend-url="+url)
			harness.Must(t, server.Start())
			d.expectNeverWarned(server)
		})
	}
	for name, running := range map[string]bool{"postgres, stopped": false, "postgres, running": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, client := d.serve(harness.Postgres)
			database, name := harness.MustValue(harness.SharedPostgres())(t), harness.DatabaseOf(server.Database)
			dump := harness.MustValue(database.Dump(name, "keelson"))(t)
			writeLater(t, server)
			if !running {
				harness.Must(t, server.Stop())
			}
			harness.Must(t, database.Load(name, "keelson", dump, true))
			if !running {
				harness.Must(t, server.Start())
			}
			awaitArchived(t, server, defaultBump)
			awaitServing(t, client)
			d.expectNeverWarned(server)
		})
	}
}

// TestBumpWithoutALossIsQuiet ends with a deletion, so that no key shows how far the store had come.
func TestBumpWithoutALossIsQuiet(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Postgres)
	writeLater(t, server)
	awaitArchived(t, server, harness.MustValue(client.Delete(bounded(t), "/later/1"))(t).Header.Revision)
	d.succeed("bump-revision", "--backend-url="+server.Database)
	awaitArchived(t, server, defaultBump)
	d.expectNeverWarned(server)
}

// TestOneBumpOnSQLiteIsEnough bumps a stopped store. The next start took its file for a copy, and bumped again.
func TestOneBumpOnSQLiteIsEnough(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, _ := d.serveAndStop(harness.SQLite)
	d.succeed("bump-revision", "--backend-url=sqlite://"+filepath.Join(server.DataDir, "keelson.sqlite"))
	harness.Must(t, server.Start())
	d.expectNeverWarned(server)
	if bumps := metric(server, "keelson_sql_revision_bumps_total"); bumps != 0 {
		t.Fatalf("the server has bumped the revision %v times", bumps)
	}
}

// TestStoresBesideTheOriginalAreQuiet shares one destination among a store, two drills and two other clusters.
func TestStoresBesideTheOriginalAreQuiet(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	original, client := d.serve(harness.Native)
	early := put(t, client, "early", "")
	harness.Must(t, original.Stop())
	copied := copyStore(t, original, d.options(harness.Native))
	harness.Must(t, original.Start())
	writeLater(t, original)
	drill := d.restore(d.options(harness.Native), toRevision(early)).Server
	harness.Must(t, harness.StartAll(drill, copied))
	other, _ := d.serve(harness.SQLite)
	// As on another machine with the default addresses, it has the original's cluster ID and name.
	twin := harness.PrepareForTest(t, d.options(harness.Native,
		"--initial-advertise-peer-urls="+original.PeerURL, "--initial-cluster=default="+original.PeerURL))
	harness.Must(t, twin.Start())
	all := []*harness.Server{original, drill, copied, other, twin}
	d.expectNeverWarned(all...)

	// The copy and the twin give the original eight seconds to show that it runs.
	waited := time.Now().Add(9 * time.Second)
	d.awaitTime(waited)
	harness.Must(t, original.Restart())
	d.expectNeverWarned(all...)
}

// TestHealthyClusterIsQuiet has a paused follower, one that was down, a new member, and a kill of all.
func TestHealthyClusterIsQuiet(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	writer := awaitWriter(t, members)
	follower := members[1]
	if follower == writer {
		follower = members[2]
	}
	follower.Signal(syscall.SIGSTOP)
	writeLater(t, writer)
	follower.Signal(syscall.SIGCONT)
	follower.Kill()
	writeLater(t, writer)
	harness.Must(t, follower.Start())

	options := d.options(harness.Native)
	options.Name = "added"
	added := harness.PrepareForTest(t, options)
	client := connect(t, writer)
	harness.Eventually(t, func() error {
		_, err := client.MemberAdd(bounded(t), []string{added.PeerURL})
		return err
	})
	members = append(members, added)
	added.Flags = append(added.Flags, "--initial-cluster-state=existing", "--initial-cluster="+harness.InitialCluster(members))
	harness.Must(t, added.Start())
	d.expectNeverWarned(members...)
	for _, member := range members {
		member.Kill()
	}
	harness.Must(t, harness.StartAll(members...))
	d.expectNeverWarned(members...)
}

// TestRestartsAreQuiet includes one after which the store cannot recognize its timeline, and starts another.
func TestRestartsAreQuiet(t *testing.T) {
	t.Parallel()
	for _, kind := range append([]harness.Kind{harness.Memory}, harness.DurableBackends...) {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, client := d.serve(kind)
			writeLater(t, server)
			server.Kill()
			harness.Must(t, server.Start())
			d.expectNeverWarned(server)

			flags := server.Flags
			server.Flags = nil
			harness.Must(t, server.Restart())
			put(t, client, "unarchived", "")
			compact(t, client, put(t, client, "unarchived", ""))
			server.Flags = flags
			harness.Must(t, server.Restart())
			d.expectNeverWarned(server)
		})
	}
}

// TestUpgradeIsQuiet starts on backups in which the previous release has left a timeline with lost writes behind. The long
// form runs that release; the short one removes what it does not write.
func TestUpgradeIsQuiet(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	options := d.options(harness.Native)
	if harness.Proving() {
		options.Binary = harness.MustValue(upgrade.PreviousBinary())(t)
	}
	server := harness.Start(t, options)
	writeLater(t, server)
	harness.Must(t, server.Stop())
	emptyStore(t, server)
	d.startUnreachable(server)
	awaitArchived(t, server, put(t, connect(t, server), "second", ""))
	harness.Must(t, server.Stop())
	for path, content := range d.files("") {
		if strings.HasSuffix(path, "/missing.json") {
			harness.Must(t, os.Remove(filepath.Join(d.url, path)))
		} else if strings.Contains(path, "/writers/") {
			content = regexp.MustCompile(`"place": "\w*",`).ReplaceAllString(content, "")
			harness.Must(t, os.WriteFile(filepath.Join(d.url, path), []byte(content), 0o600))
		}
	}
	server.Binary = harness.MustValue(harness.KeelsonBinary())(t)
	harness.Must(t, server.Start())
	d.expectQuiet(server)

	// A rollback continues a timeline that has a warning, and the next upgrade shows it again.
	harness.Must(t, server.Stop())
	emptyStore(t, server)
	d.startUnreachable(server)
	second := d.list()[1].Name
	d.awaitWarning(server, second)
	for _, binary := range []string{options.Binary, server.Binary} {
		if binary != "" {
			server.Binary = binary
		}
		harness.Must(t, server.Restart())
		awaitArchived(t, server, put(t, connect(t, server), "third", ""))
	}
	d.awaitWarning(server, second)
	if all := d.list(); len(all) != 3 {
		t.Fatalf("the rollback has started a timeline: %+v", all)
	}
}
