package backup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// TestRestoreToExactTimes backs up each backend, and restores the instant after each write.
func TestRestoreToExactTimes(t *testing.T) {
	t.Parallel()
	for i, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			server, client := d.serve(kind)
			var times []time.Time
			var states []keys
			for step := range 4 {
				put(t, client, fmt.Sprint("key", step%3), fmt.Sprint("value", step))
				times, states = append(times, time.Now()), append(states, readKeys(t, client))
				if step == 1 {
					d.backUp(server)
				}
			}
			d.awaitTime(times[len(times)-1])
			for step, at := range times {
				d.expectRestore(harness.DurableBackends[(i+step)%len(harness.DurableBackends)], states[step], toTime(at))
			}
			expectText(t, d.fail("restore", "--data-dir", t.TempDir(), toTime(time.Now().Add(time.Hour))),
				"is outside the backups", "revisions 1 to 5")
		})
	}
}

// TestRevisionsHistoryAndLeases checks what a restored store has besides its keys.
//
//keelson:ci
func TestRevisionsHistoryAndLeases(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	lease, err := client.Grant(bounded(t), 777)
	harness.Must(t, err)
	first := put(t, client, "leased", "old")
	oldKeys := readKeys(t, client)
	put(t, client, "leased", "new", clientv3.WithLease(lease.ID))
	put(t, client, "deleted", "")
	deleted, err := client.Delete(bounded(t), "deleted")
	harness.Must(t, err)
	last := deleted.Header.Revision
	awaitArchived(t, server, last)

	for _, kind := range harness.DurableBackends {
		for _, c := range []struct {
			flags    []string
			revision int64
			history  bool
		}{
			{nil, last + defaultBump, false},
			{[]string{"--bump-revision=0"}, last, false},
			{[]string{"--bump-revision=0", "--mark-compacted=false"}, last, true},
		} {
			r := d.restore(harness.Options{Kind: kind}, c.flags...)
			harness.Must(t, r.Start())
			restoredClient := connect(t, r.Server)
			expectKeys(t, restoredClient, readKeys(t, client))
			if c.history {
				expectKeys(t, restoredClient, oldKeys, clientv3.WithRev(first))
			} else if event := <-restoredClient.Watch(bounded(t), "leased", clientv3.WithRev(first)); event.CompactRevision != c.revision {
				t.Fatalf("%s %v: a watch from the past got %+v", kind, c.flags, event)
			}
			ttl, err := restoredClient.TimeToLive(bounded(t), lease.ID, clientv3.WithAttachedKeys())
			harness.Must(t, err)
			if next := put(t, restoredClient, "next", ""); next != c.revision+1 || ttl.GrantedTTL != 777 || len(ttl.Keys) != 1 {
				t.Fatalf("%s %v: the next revision is %d and the lease is %+v", kind, c.flags, next, ttl)
			}
			r.Kill()
			expectText(t, strings.ReplaceAll(d.fail(append([]string{"restore"}, storeFlags(t, r.Server)...)...),
				"is not empty", "must be empty"), "must be empty")
		}
	}
}

func logIn(t *testing.T, server *harness.Server) *clientv3.Client {
	t.Helper()
	root, err := clientv3.New(clientv3.Config{Endpoints: []string{server.ClientURL}, Username: "root", Password: "secret"})
	harness.Must(t, err)
	t.Cleanup(func() { _ = root.Close() })
	return root
}

// TestAuthIsRestored enables authentication after the full backup, during an outage of the destination. No restore
// point after that may be open.
func TestAuthIsRestored(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	d := destination{t, s3.URL("a"), s3.Env()}
	server, client := d.serve(harness.Native, "--bcrypt-cost=4")
	put(t, client, "key", "value")
	wanted, open := readKeys(t, client), time.Now()
	d.awaitTime(open)
	s3.Down()
	errorOf := func(_ any, err error) error { return err }
	harness.Must(t, errors.Join(errorOf(client.UserAdd(bounded(t), "root", "secret")),
		errorOf(client.UserGrantRole(bounded(t), "root", "root")), errorOf(client.AuthEnable(bounded(t)))))
	root := logIn(t, server)
	protected := toRevision(put(t, root, "key", "protected"))
	protectedKeys := readKeys(t, root)
	last := put(t, root, "key", "later")
	s3.Up()
	awaitArchived(t, server, last)

	d.expectRestore(harness.Native, wanted, toTime(open))
	d.expectRestore(harness.Native, protectedKeys, protected, "--disable-auth")
	for _, kind := range harness.DurableBackends {
		r := d.restore(harness.Options{Kind: kind}, protected)
		harness.Must(t, r.Start())
		if _, err := connect(t, r.Server).Get(bounded(t), "key"); !errors.Is(err, rpctypes.ErrUserEmpty) {
			t.Fatalf("an anonymous read on %s: %v", kind, err)
		}
		expectKeys(t, logIn(t, r.Server), protectedKeys)
	}
	expectText(t, d.fail("backup", "now", "--endpoint="+server.ClientURL), "root role")
	d.backUp(server, "--user=root:secret")
}

// TestForgottenForceFlagStaysIgnored restores a store that has seen the flag not match since its last full backup.
func TestForgottenForceFlagStaysIgnored(t *testing.T) {
	t.Parallel()
	const flag = "--force-disable-auth=3"
	d := newDirectory(t)
	server, client := d.serve(harness.Native, "--bcrypt-cost=4")
	server.Flags = append(server.Flags, flag)
	harness.Must(t, server.Restart())
	harness.MustValue(client.UserAdd(bounded(t), "root", "secret"))(t)
	harness.MustValue(client.UserGrantRole(bounded(t), "root", "root"))(t)
	harness.MustValue(client.AuthEnable(bounded(t)))(t)
	harness.Must(t, server.Stop())
	r := d.restore(harness.Options{Kind: harness.Native, Flags: []string{flag}})
	harness.Must(t, r.Start())
	if status := harness.MustValue(logIn(t, r.Server).AuthStatus(bounded(t)))(t); !status.Enabled || status.AuthRevision != 3 {
		t.Fatalf("authentication is %+v", status)
	}
}

func restoreWithEtcdutl(t *testing.T, snapshot string, server *harness.Server) {
	t.Helper()
	etcdutl, err := harness.Tool("etcdutl")
	harness.Must(t, err)
	output, err := exec.Command(etcdutl, "snapshot", "restore", snapshot, "--data-dir="+server.DataDir,
		"--initial-advertise-peer-urls="+server.PeerURL, "--initial-cluster=default="+server.PeerURL).CombinedOutput()
	if err != nil {
		t.Fatalf("etcdutl: %v\n%s", err, output)
	}
}

// TestEtcdRestoresAFullBackup takes a backup of several S3 parts to a real etcd.
func TestEtcdRestoresAFullBackup(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	d := destination{t, s3.URL("a"), s3.Env()}
	server, client := d.serve(harness.SQLite)
	for i := range 20 {
		put(t, client, fmt.Sprint("key", i), strings.Repeat(fmt.Sprintf("%4d", i), 256<<10))
	}
	snapshot := filepath.Join(t.TempDir(), "backup.db")
	harness.Must(t, os.WriteFile(snapshot, s3.Get("a/"+d.backUp(server).Path), 0o600))
	etcd := harness.PrepareForTest(t, harness.Options{Kind: harness.Etcd})
	restoreWithEtcdutl(t, snapshot, etcd)
	harness.Must(t, etcd.Start())
	expectKeys(t, connect(t, etcd), readKeys(t, client))
}

// TestDamagedAndMissingFiles damages and removes each file in turn.
func TestDamagedAndMissingFiles(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	for i := range 3 {
		awaitArchived(t, server, put(t, client, fmt.Sprint("key", i), "value"))
	}
	wanted := readKeys(t, client)
	harness.Must(t, server.Stop())
	files := d.files("")
	maps.DeleteFunc(files, func(name, _ string) bool { return strings.Contains(name, "/writers/") }) // no restore reads them
	if len(files) != 6 {
		t.Fatalf("expected a head, a snapshot, its manifest and three segments, and found %d files", len(files))
	}
	for name, content := range files {
		path := filepath.Join(d.url, name)
		flipped := []byte(content)
		flipped[len(flipped)/2] ^= 0xff
		for _, damaged := range [][]byte{flipped, []byte(content[:len(content)/2]), nil} {
			harness.Must(t, os.WriteFile(path, damaged, 0o600))
			if damaged == nil {
				harness.Must(t, os.Remove(path))
			}
			expectText(t, d.fail("backup", "verify"), name)
			if strings.HasSuffix(name, "head.json") {
				expectText(t, strings.Join(d.expectRestore(harness.Native, wanted).Notes, ""), name)
				continue
			}
			directory := filepath.Join(t.TempDir(), "data")
			expectText(t, d.fail("restore", "--data-dir", directory), name)
			if _, err := os.Stat(directory); err == nil {
				t.Fatalf("a restore that failed at %s left %s", name, directory)
			}
		}
		harness.Must(t, os.WriteFile(path, []byte(content), 0o600))
	}

	harness.Must(t, server.Start())
	newest := d.backUp(server).Path
	harness.Must(t, server.Stop()) // it would notice the damage and take another backup
	harness.Must(t, os.Truncate(filepath.Join(d.url, newest), 100))
	expectText(t, d.run("backup", "list").stderr, newest+" is damaged")
	expectText(t, strings.Join(d.expectRestore(harness.Native, wanted).Notes, ""), newest)
}

// TestMembersOfDifferentPointsStayApart restores one of three members to another revision.
func TestMembersOfDifferentPointsStayApart(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	first := put(t, client, "a", "1")
	awaitArchived(t, server, put(t, client, "a", "2"))
	var members []*harness.Server
	for _, name := range []string{"m1", "m2", "m3"} {
		members = append(members, harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Name: name}))
	}
	for i, member := range members {
		d.decode(new(any), "restore", "--data-dir", member.DataDir, "--name", member.Name,
			"--initial-cluster", harness.InitialCluster(members), toRevision(first+int64(i/2)))
	}
	harness.Must(t, harness.StartAll(members[:2]...))
	expectKeys(t, connect(t, members[:2]...), readKeys(t, client, clientv3.WithRev(first)))
	odd := members[2]
	daemon, err := harness.StartDaemon([]string{odd.Binary, "--name=m3", "--data-dir=" + odd.DataDir,
		"--listen-client-urls=" + odd.ClientURL, "--advertise-client-urls=" + odd.ClientURL,
		"--listen-peer-urls=" + odd.PeerURL, "--initial-advertise-peer-urls=" + odd.PeerURL}, odd.LogFile)
	harness.Must(t, err)
	defer daemon.Kill()
	harness.Must(t, odd.AwaitLog("cluster ID mismatch", timeout))
}

// TestPrefixRestore brings one namespace back into a running server.
func TestPrefixRestore(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	lease, err := client.Grant(bounded(t), 900)
	harness.Must(t, err)
	put(t, client, "/shop/leased", "old", clientv3.WithLease(lease.ID))
	var before int64
	for _, key := range []string{"/shop/changed", "/shop/same", "/shop0"} {
		before = put(t, client, key, "old")
	}
	awaitArchived(t, server, before)
	_, err = client.Revoke(bounded(t), lease.ID)
	harness.Must(t, err)
	for _, key := range []string{"/shop/changed", "/shop/later", "/shop0"} {
		put(t, client, key, "new")
	}
	command := []string{"restore", "--prefix=/shop/", "--endpoint=" + server.ClientURL, toRevision(before)}
	expect := func(flag, report, values string) {
		t.Helper()
		r := d.run(append(slices.Clone(command), flag)...)
		response, err := client.Get(bounded(t), "/", clientv3.WithPrefix())
		harness.Must(t, err)
		found := ""
		for _, kv := range response.Kvs {
			found += fmt.Sprintf("%s=%s ", kv.Key, kv.Value)
		}
		if r.code != 0 || !strings.HasPrefix(r.stdout, report) || found != values {
			t.Fatalf("%s: %+v; the keys are %s", flag, r, found)
		}
	}
	expect("--dry-run", "replace   /shop/changed\ncreate    /shop/leased\nFrom revision 5: create 1, replace 1, unchanged 1",
		"/shop/changed=new /shop/later=new /shop/same=old /shop0=new ")
	expect("--skip-existing", "skip      /shop/changed\ncreate    /shop/leased\n",
		"/shop/changed=new /shop/later=new /shop/leased=old /shop/same=old /shop0=new ")
	expect("--dry-run=false", "replace   /shop/changed\nFrom",
		"/shop/changed=old /shop/later=new /shop/leased=old /shop/same=old /shop0=new ")
	if ttl, err := client.TimeToLive(bounded(t), lease.ID, clientv3.WithAttachedKeys()); err != nil ||
		ttl.GrantedTTL != 900 || len(ttl.Keys) != 1 {
		t.Fatalf("the lease is %+v: %v", ttl, err)
	}
	expectText(t, d.fail(append(command, "--prefix=/misspelt/")...), "no key with this prefix")
}

func TestMistakes(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	for arguments, message := range map[string]string{
		"restore":                                                      "--to or --prefix is required",
		"restore --to=etcd:localhost:2379":                             "for a running server, use --prefix",
		"restore --prefix=":                                            "--prefix must not be empty",
		"restore --only-key=a --only-key=":                             "--only-key must not be empty",
		"restore --namespace=/registry/namespaces/a":                   "takes one name",
		"backup prune --backup-retention-age=7":                        "such as 168h or 7d",
		"backup prune --remove-timeline=":                              "must not be empty",
		"restore --prefix=/a --to=native:x":                            "--to cannot be used with --prefix",
		"restore --to=native:x --dry-run":                              "--dry-run requires --prefix",
		"restore --to=native:x --to-revision=0":                        "at least 1",
		"restore --to=native:x --to-time=2026-01-31T14:05":             "with a time zone",
		"restore --to=native:x --to-time=1 --to-revision=1":            "cannot be used together",
		"restore --to=native:x --initial-cluster=a=http://127.0.0.1:1": `does not list --name "default"`,
		"backup list --backup-url=ftp://localhost/a":                   "--backup-url",
	} {
		r := d.run(strings.Fields(arguments)...)
		if r.code != 2 || !strings.Contains(r.stderr, message) {
			t.Errorf("keelson %s: %+v", arguments, r)
		}
	}
	expectText(t, d.fail("backup", "list"), d.url, "found no backups")
	for _, flag := range []string{"--backup-schedule=7x", "--backup-archive-interval=0", "--backup-url=s3://", "--backup-retention-age=-1h"} {
		name, _, _ := strings.Cut(flag, "=")
		_, err := harness.New(harness.Options{Kind: harness.Memory, Dir: t.TempDir(), Flags: []string{flag}})
		expectText(t, fmt.Sprint(err), `"error":"`+name)
	}
	server := harness.Start(t, harness.Options{Kind: harness.Memory})
	expectText(t, d.fail("backup", "now", "--endpoint="+server.ClientURL), "started without --backup-url")
}
