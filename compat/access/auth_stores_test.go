package access

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"keelson/compat/harness"
)

// protectedEtcd returns a stopped etcd with the key "k", auth enabled at revision 3, and a rejected put in its WAL.
func protectedEtcd(t *testing.T) *harness.Server {
	server := harness.Start(t, etcdOptions)
	harness.Must(t, server.AwaitSettled())
	c := dialStubs(t, server)
	c.addRoot()
	harness.Must(t, c.put(c.enable(), "k"))
	c.expectRejected()
	harness.Must(t, server.Stop())
	return server
}

func migrate(t *testing.T, from, to string, flags ...string) (string, error) {
	return run(t, command(t, append([]string{"migrate", "--from=" + from, "--to=" + to}, flags...)...))
}

// storeOf returns the server's storage as an argument of `keelson migrate`.
func storeOf(server *harness.Server) string {
	switch server.Kind {
	case harness.Postgres, harness.MySQL:
		return server.Database
	case harness.SQLite:
		return "sqlite:" + filepath.Join(server.DataDir, "keelson.sqlite")
	default:
		return "native:" + server.DataDir
	}
}

// migrateTo returns a server, not started yet, on a copy of the store.
func migrateTo(t *testing.T, from string, kind harness.Kind, note string, flags ...string) *harness.Server {
	server := harness.PrepareForTest(t, harness.Options{Kind: kind})
	out, err := migrate(t, from, storeOf(server), append(flags, "--initial-advertise-peer-urls="+server.PeerURL)...)
	requireText(t, out, note)
	harness.Must(t, err)
	return server
}

// forceDisable follows the manual, on a store with auth enabled at revision 3.
func forceDisable(t *testing.T, server *harness.Server, keys string) {
	restart(t, server).expectRejected()
	requireText(t, server.Log(), `"auth-revision":3`)
	harness.Must(t, server.Stop())
	restart(t, server, "--force-disable-auth=2").expectRejected()
	harness.Must(t, server.Stop())
	c := restart(t, server, "--force-disable-auth=3")
	harness.Must(t, server.AwaitLog("disabled authentication", harness.Timeout))
	harness.Must(t, c.put(c.anonymous, "z"))
	c = restart(t, server)
	harness.Must(t, c.hasKeys(c.anonymous, keys+" z"))
}

// `keelson migrate` turned a store with auth enabled into one that served everybody.
func TestMigrateKeepsAuthUnlessTold(t *testing.T) {
	t.Parallel()
	from := "snapshot:" + filepath.Join(t.TempDir(), "snapshot")
	harness.Must(t, errorOf(migrate(t, "native:"+protectedEtcd(t).DataDir, from)))
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			forceDisable(t, migrateTo(t, from, kind, "authentication stays enabled"), "k")
			c := restart(t, migrateTo(t, from, kind, "disabled in the destination", "--disable-auth"))
			harness.Must(t, c.hasKeys(c.anonymous, "k"))
		})
	}
	t.Run("kine", func(t *testing.T) {
		to := "kine-sqlite:" + filepath.Join(t.TempDir(), "kine.db")
		out, err := migrate(t, from, to)
		requireText(t, out, "kine has no users")
		requireText(t, err, "exit status 1")
		out, err = migrate(t, from, to, "--disable-auth")
		requireText(t, out, "users and roles are not copied")
		harness.Must(t, err)
	})
}

// travel moves a store from etcd through servers of these kinds. Each adds a user, whom all later ones must accept.
func travel(t *testing.T, kinds []harness.Kind, move func(from *harness.Server, to harness.Kind) *harness.Server) {
	server := harness.Start(t, etcdOptions)
	harness.Must(t, server.AwaitSettled())
	c := dialStubs(t, server)
	c.addRoot()
	root := c.enable()
	var tenants []string
	for i, kind := range kinds {
		tenants = append(tenants, fmt.Sprint(server.Kind, i))
		c.addTenant(root, tenants[i])
		harness.Must(t, c.put(c.login(tenants[i]), tenants[i]))
		want := c.contents(root)
		server = move(server, kind)
		c = restart(t, server)
		c.expectRejected()
		for _, tenant := range tenants {
			c.expectConfined(tenant, password)
		}
		root = c.login("root")
		requireText(t, c.contents(root), want)
	}
}

func TestUsersSurviveAdoptionInBothDirections(t *testing.T) {
	t.Parallel()
	etcd, err := harness.Tool("etcd")
	harness.Must(t, err)
	travel(t, []harness.Kind{harness.Native, harness.Etcd}, func(server *harness.Server, to harness.Kind) *harness.Server {
		server.Kill() // the newest user may be only in the WAL
		server.Kind, server.Binary = to, map[harness.Kind]string{harness.Etcd: etcd, harness.Native: command(t).Path}[to]
		return server
	})
}

func TestUsersSurviveMigrationThroughEveryBackend(t *testing.T) {
	t.Parallel()
	kinds := []harness.Kind{harness.SQLite, harness.Postgres, harness.MySQL, harness.Native, harness.Etcd}
	travel(t, kinds, func(from *harness.Server, to harness.Kind) *harness.Server {
		harness.Must(t, from.Stop())
		return migrateTo(t, storeOf(from), to, "authentication stays enabled")
	})
}

func TestUsersSurviveSnapshotsInBothDirections(t *testing.T) {
	t.Parallel()
	kinds := slices.Concat([]harness.Kind{harness.Native, harness.Etcd}, harness.SQLBackends, []harness.Kind{harness.Etcd})
	travel(t, kinds, func(from *harness.Server, to harness.Kind) *harness.Server {
		file := filepath.Join(t.TempDir(), "snapshot")
		harness.Execute(t, harness.MustValue(harness.Tool("etcdctl"))(t), "--endpoints="+from.ClientURL, "--dial-timeout=1m", asRoot, "snapshot", "save", file)
		from.Kill()
		if to.SQL() {
			return migrateTo(t, "snapshot:"+file, to, "authentication stays enabled", "--bump-revision=0")
		}
		server := harness.PrepareForTest(t, harness.Options{Kind: to})
		harness.Execute(t, harness.MustValue(harness.Tool("etcdutl"))(t), "snapshot", "restore", file, "--data-dir="+server.DataDir,
			"--initial-cluster=default="+server.PeerURL, "--initial-advertise-peer-urls="+server.PeerURL)
		return server
	})
}

func TestForceDisableLeftOnDoesNotDisableAgain(t *testing.T) {
	t.Parallel()
	server := protectedEtcd(t)
	asEtcd := server.Options
	replaceByKeelson(t, server)
	forceDisable(t, server, "k")

	harness.Must(t, server.Stop())
	server.Options = asEtcd
	c := restart(t, server)
	harness.Must(t, c.hasKeys(c.enable(), "k z"))
	replaceByKeelson(t, server)
	restart(t, server, "--force-disable-auth=3").expectRejected()
}

// A forgotten flag disabled authentication as soon as a new store reached its auth revision.
func TestForgottenForceDisableStaysIgnored(t *testing.T) {
	t.Parallel()
	const forgotten, substitute = "--force-disable-auth=3", "--force-disable-auth=1000000003"
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			server := harness.PrepareForTest(t, harness.Options{Kind: kind})
			c := restart(t, server, forgotten)
			c.addRoot()
			harness.Must(t, c.put(c.enable(), "k"))
			c.expectRejected()
			harness.Must(t, server.Stop())
			restart(t, server, forgotten).expectRejected()
			harness.Must(t, server.Stop())

			// A copy has only the checkpoint to know it from.
			server = migrateTo(t, storeOf(server), kind, "authentication stays enabled")
			restart(t, server, forgotten).expectRejected()
			requireText(t, server.Log(), "restart one member with "+substitute)
			harness.Must(t, server.Stop())
			c = restart(t, server, substitute)
			harness.Must(t, c.hasKeys(c.anonymous, "k"))
			c.enable()
			harness.Must(t, server.Stop())
			restart(t, server, substitute).expectRejected()
		})
	}
}

// Release 90ca7ac made the stores in testdata: it migrated a store like protectedEtcd's, acknowledged
// an anonymous put of "old", and was killed, so the put is only in the log.
func TestAnonymousWritesOfAnEarlierReleaseSurvive(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		t.Run(string(kind), func(t *testing.T) {
			server := harness.PrepareForTest(t, harness.Options{Kind: kind})
			harness.Must(t, os.Mkdir(server.DataDir, 0o700))
			harness.Must(t, exec.Command("tar", "--extract", "--xz", "--no-same-owner", "--directory="+server.DataDir,
				"--file=testdata/"+string(kind)+".tar.xz").Run())
			forceDisable(t, server, "k old")
		})
	}
}

// After etcdutl had changed the database file, the server started without the key "old".
func TestAnonymousWritesAreNotDroppedAfterEtcdutl(t *testing.T) {
	t.Parallel()
	etcdutl, err := harness.Tool("etcdutl")
	harness.Must(t, err)
	for _, arguments := range [][]string{{"defrag", "--data-dir=."}, {"hashkv", "member/snap/db"}} {
		t.Run(arguments[0], func(t *testing.T) {
			server := harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Flags: []string{"--force-disable-auth=3"}})
			harness.Must(t, os.Mkdir(server.DataDir, 0o700))
			harness.Must(t, exec.Command("tar", "--extract", "--xz", "--no-same-owner", "--directory="+server.DataDir,
				"--file=testdata/native.tar.xz").Run())
			tool := exec.Command(etcdutl, arguments...)
			tool.Dir = server.DataDir
			harness.Must(t, tool.Run())
			for range 2 {
				if server.Start() == nil {
					t.Fatal("the server started")
				}
			}
			const reason = "the WAL holds writes without a user"
			requireText(t, server.Log(), reason)
			out, err := migrate(t, "native:"+server.DataDir, "snapshot:"+filepath.Join(t.TempDir(), "copy"))
			requireText(t, out, reason)
			requireText(t, err, "exit status 1")
		})
	}
}
