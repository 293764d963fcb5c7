package backup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	missingWrites = "keelson_backup_missing_writes"
	lacksWrites   = "lacks writes that its backup has"
)

// writeLater archives the writes that a store is going to lose, and returns all keys.
func writeLater(t *testing.T, server *harness.Server) keys {
	t.Helper()
	client := connect(t, server)
	var last int64
	for i := range 20 {
		last = put(t, client, fmt.Sprint("/later/", i), "")
	}
	awaitArchived(t, server, last)
	return readKeys(t, client)
}

// saveFolder copies the data directory of a stopped server. The result puts the copy back.
func saveFolder(t *testing.T, server *harness.Server) (setBack func()) {
	t.Helper()
	saved := filepath.Join(t.TempDir(), "saved")
	harness.Execute(t, "cp", "-a", server.DataDir, saved)
	return func() {
		harness.Must(t, os.RemoveAll(server.DataDir))
		harness.Execute(t, "cp", "-a", saved, server.DataDir)
	}
}

// saveStore is saveFolder for all that a server's machine and its database have. PostgreSQL must be `postgres`.
func saveStore(t *testing.T, server *harness.Server, postgres *harness.PostgresServer) (setBack func()) {
	t.Helper()
	switch server.Kind {
	case harness.Postgres:
		harness.Must(t, postgres.Backup())
		return func() { harness.Must(t, postgres.Restore()) }
	case harness.MySQL:
		database, name := harness.MustValue(harness.SharedDatabase(harness.MySQL))(t), harness.DatabaseOf(server.Database)
		dump := harness.MustValue(database.Dump(name, ""))(t)
		return func() { harness.MustValue(database.Exec(name, dump))(t) }
	default:
		return saveFolder(t, server)
	}
}

// emptyStore deletes all data of a stopped server.
func emptyStore(t *testing.T, server *harness.Server) {
	t.Helper()
	harness.Must(t, os.RemoveAll(server.DataDir))
	if !server.Kind.Remote() {
		return
	}
	database, name := harness.MustValue(harness.SharedDatabase(server.Kind))(t), harness.DatabaseOf(server.Database)
	statement := "DROP SCHEMA keelson CASCADE"
	if server.Kind == harness.MySQL {
		statement = fmt.Sprintf("DROP DATABASE %[1]s; CREATE DATABASE %[1]s", name)
	}
	harness.MustValue(database.Exec(name, statement))(t)
}

// warning is what `keelson doctor` says about missing writes.
type warning struct{ timeline, restore, dismiss string }

func (d destination) doctor(server *harness.Server) string {
	d.t.Helper()
	r := d.run("doctor", "--endpoints="+server.ClientURL)
	expectText(d.t, r.stdout, "backups")
	return r.stdout
}

// awaitWarning expects the log, the metric and the doctor to name one timeline.
func (d destination) awaitWarning(server *harness.Server, timeline string) warning {
	d.t.Helper()
	awaitMetric(d.t, server, missingWrites, 1)
	pattern := regexp.MustCompile("`(keelson restore [^`]*--timeline=" + timeline + " [^`]*)`[^`]*`(keelson backup dismiss [^`]*)`")
	var match []string
	harness.Eventually(d.t, func() error {
		report := d.doctor(server)
		match = pattern.FindStringSubmatch(report)
		return harness.Expect(match != nil, "no commands for %s in:\n%s", timeline, report)
	})
	inLog := strings.NewReplacer(`"`, `\"`).Replace
	expectText(d.t, server.Log(), lacksWrites, inLog(match[1]), inLog(match[2]))
	return warning{timeline, match[1], match[2]}
}

// expectRefusal starts a server that lacks the writes of a timeline, and returns the restore command that it prints.
func (d destination) expectRefusal(server *harness.Server, timeline string) warning {
	d.t.Helper()
	return refusalIn(d.t, harness.ExpectRefusal(d.t, server, lacksWrites), timeline)
}

func refusalIn(t *testing.T, log, timeline string) warning {
	t.Helper()
	match := regexp.MustCompile("`(keelson restore [^`]*--timeline=" + timeline + " [^`]*)`").FindStringSubmatch(log)
	if match == nil {
		t.Fatalf("no command for %s in:\n%s", timeline, log)
	}
	return warning{timeline: timeline, restore: strings.ReplaceAll(match[1], `\"`, `"`)}
}

// startUnreachable starts servers while every request to the destination fails, so that they cannot know what they lack.
func (d destination) startUnreachable(servers ...*harness.Server) {
	d.t.Helper()
	defer d.breakDown()()
	harness.Must(d.t, harness.StartAll(servers...))
}

// breakDown puts a link to itself in the place of the directory.
func (d destination) breakDown() (repair func()) {
	harness.Must(d.t, os.Rename(d.url, d.url+".down"))
	harness.Must(d.t, os.Symlink(d.url, d.url))
	return func() {
		harness.Must(d.t, os.Remove(d.url))
		harness.Must(d.t, os.Rename(d.url+".down", d.url))
	}
}

// expectQuiet first waits until each server has archived a new write, so that it has made its decision.
func (d destination) expectQuiet(servers ...*harness.Server) {
	d.t.Helper()
	for _, server := range servers {
		client := connect(d.t, server)
		awaitArchived(d.t, server, put(d.t, client, "proof", ""))
		awaitArchived(d.t, server, put(d.t, client, "proof", ""))
		if metric(server, missingWrites) != 0 || strings.Contains(d.doctor(server), lacksWrites) {
			d.t.Fatalf("%s warns about missing writes:\n%s", server.Name, d.doctor(server))
		}
	}
}

// expectNeverWarned is expectQuiet for servers that have had no reason to warn since their first start.
func (d destination) expectNeverWarned(servers ...*harness.Server) {
	d.t.Helper()
	d.expectQuiet(servers...)
	for _, server := range servers {
		if strings.Contains(server.Log(), "dismiss-command") {
			d.t.Fatalf("%s has warned about missing writes:\n%s", server.Name, server.LogTail(4000))
		}
	}
}

// shell runs a command that a server has printed.
func (d destination) shell(server *harness.Server, command string) {
	d.t.Helper()
	shell := exec.CommandContext(bounded(d.t), "sh", "-c", command)
	path := filepath.Dir(harness.MustValue(harness.KeelsonBinary())(d.t)) + ":" + os.Getenv("PATH")
	shell.Env = slices.Concat(os.Environ(), d.env, []string{"PATH=" + path, "ETCD_BACKEND_URL=" + server.Database})
	if output, err := shell.CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s", command, err, output)
	}
}

// switchToRestored runs the printed command, and points a server at the new store without starting it.
func (d destination) switchToRestored(server *harness.Server, w warning) {
	d.t.Helper()
	d.shell(server, w.restore)
	harness.Must(d.t, server.Stop())
	argument := func(prefix string) string {
		return regexp.MustCompile(prefix + `(\S+)`).FindStringSubmatch(w.restore)[1]
	}
	switch {
	case server.Kind.Remote():
		server.Flags = append(server.Flags, "--backend-schema="+argument("--backend-schema="))
		server.DataDir += ".restored"
	case server.Kind == harness.SQLite:
		server.Flags = append(server.Flags, "--backend-url=sqlite://"+argument("--to=sqlite:"))
	default:
		server.DataDir = argument("--to=native:")
	}
}

// TestStoreOlderThanItsBackup sets a store back. It used to serve the old data, and to give out its revisions again.
func TestStoreOlderThanItsBackup(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			options := d.options(kind)
			var postgres *harness.PostgresServer
			if kind == harness.Postgres {
				postgres = harness.StartPostgres(t)
				options.Database = harness.MustValue(postgres.CreateDatabase())(t)
			}
			server := harness.Start(t, options)
			awaitArchived(t, server, put(t, connect(t, server), "early", ""))
			harness.Must(t, server.Stop())
			setBack := saveStore(t, server, postgres)
			harness.Must(t, server.Start())
			wanted, own := writeLater(t, server), d.unbroken().Name
			harness.Must(t, server.Stop())

			setBack()
			var remedy warning
			if kind.Remote() { // to the instance, this is a failover that has lost writes
				harness.Must(t, server.Start())
				remedy = d.awaitWarning(server, own)
			} else {
				d.expectRefusal(server, own)
				// The refusal stands without the destination, and after the bump that a copied SQLite file gets.
				repair := d.breakDown()
				remedy = d.expectRefusal(server, own)
				repair()
			}
			d.switchToRestored(server, remedy)
			harness.Must(t, server.Start())
			expectKeys(t, connect(t, server), wanted)
			d.expectQuiet(server)
		})
	}
}

// TestStoreOlderThanARestore goes back to the store that a restore has replaced, which has another cluster ID.
func TestStoreOlderThanARestore(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, _ := d.serveAndStop(harness.Native)
	setBack := saveFolder(t, server)
	emptyStore(t, server)
	d.succeed(append([]string{"restore"}, storeFlags(t, server)...)...)
	harness.Must(t, server.Start())
	writeLater(t, server)
	restored := d.list()[1].Name
	server.Kill()
	setBack()
	d.expectRefusal(server, restored)
}

// TestEmptyStore starts a server without its data. An SQL store then even has a new cluster ID.
func TestEmptyStore(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := destination{t: t, url: filepath.Join(t.TempDir(), "the store's backups")}
			server, _ := d.serve(kind)
			wanted, own := writeLater(t, server), d.unbroken().Name
			harness.Must(t, server.Stop())
			emptyStore(t, server)
			d.expectRefusal(server, own)
			d.switchToRestored(server, d.expectRefusal(server, own))
			harness.Must(t, server.Start())
			expectKeys(t, connect(t, server), wanted)
			d.expectQuiet(server)
		})
	}
}

// TestWarningLastsUntilItIsDismissed outlives restarts, a compaction, a move and retention, with encrypted keys.
func TestWarningLastsUntilItIsDismissed(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, secrets, "key"))
	server, client := d.serve(harness.Native, "--backup-retention-count=1", "--backup-retention-age=1s", "--encryption-config="+config)
	put(t, client, "/registry/secrets/a/b", canary)
	wanted, own := writeLater(t, server), d.unbroken().Name
	harness.Must(t, server.Stop())
	emptyStore(t, server)
	d.startUnreachable(server)
	d.awaitWarning(server, own)

	var last int64
	for range 2 * len(wanted) {
		last = put(t, client, "meanwhile", "")
	}
	compact(t, client, last)
	d.backUp(server)
	server.Kill()
	harness.Must(t, server.Start())
	d.awaitWarning(server, own)
	harness.Must(t, server.Stop())
	move(t, server)
	harness.Must(t, server.Start())
	d.backUp(server)
	w := d.awaitWarning(server, own)
	expectText(t, d.fail("backup", "prune", "--remove-timeline="+own), "backup dismiss")

	d.shell(server, w.restore)
	restored := harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + config}})
	restored.DataDir = regexp.MustCompile(`--to=native:(\S+)`).FindStringSubmatch(w.restore)[1]
	harness.Must(t, restored.Start())
	expectKeys(t, connect(t, restored), wanted)

	d.shell(server, w.dismiss)
	harness.Must(t, server.AwaitLog("the warning about missing writes has ended", timeout))
	expectText(t, d.fail("backup", "dismiss", "--timeline="+own), "no store warns")
	harness.Must(t, server.Restart())
	d.expectQuiet(server)
	d.decode(new(any), "backup", "prune", "--remove-timeline="+own)
}

// TestEmptyClusterIsRefused restarts its members as a supervisor would. One code accepts the store on all of them, and a
// member that joins later needs none.
func TestEmptyClusterIsRefused(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	writeLater(t, members[0])
	for _, member := range members {
		harness.Must(t, member.Stop())
		emptyStore(t, member)
	}
	results := make(chan error)
	for _, member := range members {
		member.ReadyTimeout = 15 * time.Second // the last one may be left without a quorum
		go func() { results <- member.Start() }()
	}
	var logs string
	for range members {
		err := <-results
		if err == nil {
			t.Fatal("a member serves the empty store")
		}
		logs += err.Error()
	}
	accept := harness.AcceptFlag(t, logs)
	for _, member := range members[:2] {
		member.Flags, member.ReadyTimeout = append(slices.Clone(member.Flags), accept), harness.Timeout
	}
	harness.Must(t, harness.StartAll(members[:2]...))
	d.expectQuiet(members[:2]...)
	members[2].ReadyTimeout = harness.Timeout
	harness.Must(t, members[2].Start())
	d.expectQuiet(members...)
}

// TestClusterOlderThanItsBackup starts while the destination is down. Every member then warns, whichever writes, and their
// commands restore the cluster.
func TestClusterOlderThanItsBackup(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	wanted, own := writeLater(t, members[0]), d.unbroken().Name
	for _, member := range members {
		member.Kill()
		emptyStore(t, member)
	}
	d.startUnreachable(members...)
	for _, member := range members {
		d.awaitWarning(member, own)
	}
	first := awaitWriter(t, members)
	first.Kill()
	d.awaitWarning(awaitWriter(t, members), own)
	harness.Must(t, first.Start())

	var warnings []warning
	for _, member := range members {
		warnings = append(warnings, d.awaitWarning(member, own))
	}
	for i, member := range members {
		d.switchToRestored(member, warnings[i])
	}
	harness.Must(t, harness.StartAll(members...))
	expectKeys(t, connect(t, members...), wanted)
	d.expectQuiet(members...)
}

// TestForcedWhileBehind makes a cluster of a member that was down during the last writes.
func TestForcedWhileBehind(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	members := harness.StartCluster(t, d.options(harness.Native), 3)
	survivor := members[2]
	awaitArchived(t, survivor, put(t, connect(t, survivor), "early", ""))
	harness.Must(t, survivor.Stop())
	wanted, own := writeLater(t, members[0]), d.unbroken().Name
	members[0].Kill()
	members[1].Kill()
	flags := slices.Clone(survivor.Flags)
	survivor.Flags = append(survivor.Flags, "--force-new-cluster")
	w := d.expectRefusal(survivor, own)
	survivor.Flags = flags
	d.switchToRestored(survivor, w)
	harness.Must(t, survivor.Start())
	expectKeys(t, connect(t, survivor), wanted)
}

// TestOldDirectoryUnderAMount starts on the directory that the data was copied from, as when the new disk is not mounted.
// That store would continue its old timeline. The disk needs no further step when it is back.
func TestOldDirectoryUnderAMount(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	put(t, client, "early", "")
	harness.Must(t, server.Stop())
	use := func(next, previous string) {
		harness.Must(t, server.Stop())
		harness.Must(t, os.Rename(server.DataDir, server.DataDir+previous))
		harness.Must(t, os.Rename(server.DataDir+next, server.DataDir))
	}
	harness.Execute(t, "cp", "-a", server.DataDir, server.DataDir+".disk")
	use(".disk", ".below")
	harness.Must(t, server.Start())
	writeLater(t, server)
	d.expectNeverWarned(server)
	use(".below", ".disk")
	d.expectRefusal(server, d.list()[1].Name)
	use(".disk", ".below")
	harness.Must(t, server.Start())
	d.expectQuiet(server)
}

// TestEmptyStoreOnAnotherMachine recognizes its timeline by the cluster ID alone.
func TestEmptyStoreOnAnotherMachine(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, _ := d.serve(harness.Native)
	writeLater(t, server)
	own := d.unbroken().Name
	server.Kill()
	server.DataDir += ".elsewhere"
	d.expectRefusal(server, own)
}

// TestFailoverLosesArchivedWrites sets the database back under a running instance.
func TestFailoverLosesArchivedWrites(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	postgres := harness.StartPostgres(t)
	options := d.options(harness.Postgres)
	options.Database = harness.MustValue(postgres.CreateDatabase())(t)
	server := harness.Start(t, options)
	awaitArchived(t, server, put(t, connect(t, server), "early", ""))
	harness.Must(t, postgres.Backup())
	awaitServing(t, connect(t, server))
	writeLater(t, server)
	own := d.unbroken().Name
	harness.Must(t, postgres.Restore())
	d.awaitWarning(server, own)
}

func awaitServing(t *testing.T, client *clientv3.Client) {
	t.Helper()
	harness.Eventually(t, func() error {
		_, err := client.Put(bounded(t), "serving", "")
		return err
	})
}
