package access

// What the manual promises for a degraded or special member also holds for a client that has yet to log in.

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"keelson/compat/harness"
)

const (
	noLeader  = "Unavailable: etcdserver: no leader"
	getLocal  = getKey + " serializable:true"
	smallDisk = 80 << 20 // one WAL segment, and no second one
)

// etcdctlAs returns the output of a command that logs in and must succeed.
func etcdctlAs(t *testing.T, url, user string, arguments ...string) string {
	t.Helper()
	etcdctl := harness.MustValue(harness.Tool("etcdctl"))(t)
	flags := []string{"--endpoints=" + url, "--dial-timeout=30s", "--command-timeout=30s", "--user=" + user + ":" + passwordOf(user)}
	out, err := exec.Command(etcdctl, append(flags, arguments...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("etcdctl %s: %v: %s", arguments, err, out)
	}
	return string(out)
}

// expectOperatorAccess runs the commands that the manual prescribes for a member in trouble, each with a new login.
// It returns the output of `endpoint status`.
func expectOperatorAccess(t *testing.T, url string) string {
	t.Helper()
	etcdctlAs(t, url, "root", "snapshot", "save", filepath.Join(t.TempDir(), "snapshot"))
	expectText(t, etcdctlAs(t, url, "reader", "get", "--consistency=s", "/app/key"), "/app/key\nv\n")
	reader := dial(t, url, nil).login("reader")
	reader.expect(denied, getSecret+" serializable:true", "Maintenance.Snapshot")
	return etcdctlAs(t, url, "root", "endpoint", "status")
}

// expectOnlyStatus checks a new login that no leader can confirm. It used to read keys and save a snapshot, with a
// password that the other members might have changed.
func expectOnlyStatus(t *testing.T, url string) {
	t.Helper()
	expectText(t, etcdctlAs(t, url, "root", "endpoint", "status"), "no leader")
	dial(t, url, nil).login("root").expect(noLeader, getLocal, "Maintenance.Snapshot", "Maintenance.Defragment")
}

// fillDisk writes until not even the smallest entry fits on the server's disk. The writes go to `admin`. They are
// deletes, which NOSPACE does not stop.
func fillDisk(t *testing.T, server *harness.Server, admin client) {
	for _, size := range []int{1 << 20, 30000, 400, 1} {
		write := fmt.Sprintf(`KV.DeleteRange key:%q`, strings.Repeat("x", size))
		harness.Await(t, "the disk is full", func() bool {
			for range 100 {
				harness.Must(t, server.FillDisk())
				if admin.call(write).err == noLeader {
					return true
				}
			}
			return false
		})
	}
}

// A simple token is a log entry, so nobody could log in to save a snapshot or to read.
func TestLoginOnAFullDisk(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		forEach(t, []harness.Kind{harness.Native, harness.SQLite}, func(t *testing.T, kind harness.Kind) {
			server := prepare(t, harness.Options{Kind: kind, Flags: []string{tokens.flag(t, time.Hour)}})
			server.UseSmallDisk(smallDisk)
			if kind == harness.SQLite { // with its reserve, it would keep logging small entries
				reserve := filepath.Join(server.DataDir, "keelson.sqlite.reserve")
				server.Before = append(server.Before, "sh", "-ec", `mkdir "$0"; exec "$@"`, reserve)
			}
			harness.Must(t, server.Start())
			c := dial(t, server.ClientURL, nil)
			c.run(setup...)
			root := c.login("root")
			fillDisk(t, server, root)

			status := expectOperatorAccess(t, server.ClientURL)
			if kind == harness.Native {
				expectText(t, status, "the disk is full")
			}
			c.expect(loginFailed, loginCommand("root", "wrong"))
			owner := c.login("owner")
			owner.run(getKey, watchKey)

			harness.Must(t, server.FreeDisk())
			owner.await(success, putKey)
			root.run(resetPassword("owner"))
			owner.expect(tokens.staleError(), getKey, putKey)
		})
	})
}

func TestLoginUnderAnAlarm(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		f := newFixture(t, harness.Native, tokens.flag(t, time.Hour))
		for _, alarm := range []string{"NOSPACE", "CORRUPT"} {
			f.admin.run("Maintenance.Alarm action:ACTIVATE memberID:1 alarm:" + alarm)
			expectText(t, expectOperatorAccess(t, f.plainURL), alarm)
			f.login("root").run(getKey, "Maintenance.Alarm action:DEACTIVATE memberID:1 alarm:"+alarm, putKey)
		}
	})
}

// A learner rejected Authenticate, and so a standby was of no use without certificates.
func TestLoginOnALearner(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		t.Parallel()
		options := harness.Options{Kind: harness.Native, Name: "voter",
			Flags: []string{tokens.flag(t, time.Hour), "--heartbeat-interval=30", "--election-timeout=300"}}
		voter, c := start(t, options)
		options.Name = "standby"
		standby := prepare(t, options)
		c.await(success, fmt.Sprintf("Cluster.MemberAdd peerURLs:%q isLearner:true", standby.PeerURL))
		c.run(setup...)
		standby.Flags = append(standby.Flags, "--initial-cluster-state=existing",
			"--initial-cluster="+harness.InitialCluster([]*harness.Server{voter, standby}))
		harness.Must(t, standby.Start())
		expectOperatorAccess(t, standby.ClientURL)
		dial(t, standby.ClientURL, nil).login("root").expect("FailedPrecondition: etcdserver: rpc not supported for learner", putKey)

		voter.Kill()
		awaitRestrictedLogin(t, standby)
		expectOnlyStatus(t, standby.ClientURL)
	})
}

// awaitRestrictedLogin waits until the member has given up on an election. It abandons the logins that wait for one.
func awaitRestrictedLogin(t *testing.T, server *harness.Server) {
	c := dial(t, server.ClientURL, nil)
	harness.Await(t, "a login succeeds without a leader", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return harness.MustValue(server.Metric("etcd_server_has_leader"))(t) == 0 &&
			c.open(ctx, loginCommand("owner", passwordOf("owner"))).receive().err == success
	})
}

// The member that is cut off cannot know that the others have changed the password.
func TestLoginOnAPartitionedMember(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		t.Parallel()
		network := harness.NewLines()
		t.Cleanup(network.Close)
		options := harness.Options{Kind: harness.Native, Flags: []string{tokens.flag(t, time.Hour), "--bcrypt-cost=4"}}
		members := harness.StartCluster(t, options, 3, func(_ int, member *harness.Server) error { return network.Connect(member) })
		healthy, cutOff := dial(t, members[0].ClientURL, nil), dial(t, members[2].ClientURL, nil)
		healthy.run(setup...)
		earlier := cutOff.login("reader")
		earlier.run(getKey)
		for _, other := range members[:2] {
			network.Hold(other, members[2])
			network.Hold(members[2], other)
		}
		healthy.login("root").run(`Auth.UserChangePassword name:"root" password:"new"`)
		awaitRestrictedLogin(t, members[2])

		expectOnlyStatus(t, members[2].ClientURL)
		cutOff.expect(noLeader, loginCommand("root", "new")) // so that its client tries another member
		stale := cutOff.login("root")
		stale.run("Maintenance.Status", "Cluster.MemberList")
		stale.expect(noLeader, `KV.RangeStream key:"/app/key" serializable:true`, "Maintenance.HashKV")
		earlier.run(getLocal) // as in etcd
		stale.expect(noLeader, getKey, putKey, watchKey, resetPassword("root"), "Lease.LeaseKeepAlive ID:1", "Auth.AuthDisable",
			`KV.RangeStream key:"/app/key"`, `Election.Observe name:"/app/election"`)
		healthy.withToken(stale.token).expect(invalidToken, getLocal, "Auth.UserList")

		// With two endpoints, etcd's client can send all its logins to one and all its requests to the other.
		library, err := clientv3.New(clientv3.Config{Endpoints: []string{cutOff.url, healthy.url}, Logger: zap.NewNop(),
			Username: "owner", Password: passwordOf("owner"), DialTimeout: timeout})
		harness.Must(t, err)
		defer library.Close()
		root := healthy.withToken(healthy.run(loginCommand("root", "new")).field("token").String())
		for range 8 {
			harness.MustValue(library.Get(timeoutContext(t), "/app/key", clientv3.WithSerializable()))(t)
			root.run(resetPassword("owner")) // the client has to log in again
		}

		network.Heal()
		stale.await(invalidToken, "Maintenance.Status")
		cutOff.await(loginFailed, loginCommand("root", passwordOf("root")))
	})
}

func TestLoginWhileTheDatabaseFails(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		t.Parallel()
		postgres := harness.MustValue(harness.SharedPostgres())(t)
		database := harness.DatabaseOf(harness.MustValue(postgres.CreateDatabase())(t))
		proxy := harness.MustValue(harness.NewProxy(postgres.Port))(t)
		t.Cleanup(proxy.Close)
		options := harness.Options{Kind: harness.Postgres, Name: "a", Database: postgres.URLVia(proxy.Port, database),
			Flags: []string{tokens.flag(t, time.Hour), "--heartbeat-interval=30", "--election-timeout=300"}}
		server, c := start(t, options)
		options.Name = "b"
		_, other := start(t, options)
		c.run(setup...)
		root := c.login("root")

		harness.MustValue(postgres.Exec("postgres", "ALTER DATABASE "+database+" SET default_transaction_read_only = on"))(t)
		proxy.Cut()
		root.await(noLeader, putKey)
		root.await(success, getKey)
		expectOperatorAccess(t, server.ClientURL)
		c.login("reader").run(getKey, watchKey)
		other.withToken(c.login("root").token).await(success, getKey) // root had a token before

		proxy.Refuse(true)
		proxy.Cut()
		awaitRestrictedLogin(t, server)
		expectOnlyStatus(t, server.ClientURL)
		restricted := c.login("reader")
		restricted.expect(noLeader, getKey, watchKey)
		restricted.run("Maintenance.Status")

		// The token worked again in the next outage.
		proxy.Refuse(false)
		harness.Await(t, "the instance has reconnected", func() bool {
			return harness.MustValue(server.Metric("etcd_server_has_leader"))(t) == 1
		})
		proxy.Refuse(true)
		proxy.Cut()
		awaitRestrictedLogin(t, server)
		restricted.expect(invalidToken, "Maintenance.Status")
	})
}

// A wrong key path passed a rolling restart, after which nobody could log in.
func TestAMemberThatRejectsAllLoginsIsNotReady(t *testing.T) {
	t.Parallel()
	f := newFixture(t, harness.Native)
	harness.Must(t, f.Stop())
	f.Flags = append(f.Flags, "--auth-token=jwt,sign-method=RS256,priv-key="+filepath.Join(t.TempDir(), "absent"))
	systemd := harness.MustValue(net.ListenPacket("unixgram", filepath.Join(t.TempDir(), "n")))(t)
	defer systemd.Close()
	f.Env = append(f.Env, "NOTIFY_SOCKET="+systemd.LocalAddr().String())
	notification := func() string {
		harness.Must(t, systemd.SetReadDeadline(time.Now().Add(timeout)))
		message := make([]byte, 256)
		n, _, err := systemd.ReadFrom(message)
		harness.Must(t, err)
		return string(message[:n])
	}
	const serving, notServing = 1, 2
	f.start()
	probe := func(want int, path string) string {
		return f.anonymous.expectStatus(want, f.anonymous.httpRequest("GET", path, nil))
	}
	const cause = "--auth-token is invalid"
	expectText(t, probe(http.StatusServiceUnavailable, "/readyz"), "[-]auth_token failed: keelson: "+cause)
	expectText(t, probe(http.StatusServiceUnavailable, "/health"), cause)
	expectText(t, f.admin.run("Maintenance.Status").field("errors").List().Get(0).String(), cause)
	expectEqual(t, "notification", notification(), "STATUS=keelson: "+cause+", so nobody can log in; see the log")
	expectEqual(t, "gRPC health", f.anonymous.run("Health.Check").field("status").Enum(), notServing)
	probe(http.StatusOK, "/livez")
	probe(http.StatusOK, "/health?serializable=true")

	f.admin.run("Auth.AuthDisable")
	expectEqual(t, "notification", notification(), "READY=1\nSTATUS=")
	expectEqual(t, "gRPC health", f.anonymous.run("Health.Check").field("status").Enum(), serving)
	probe(http.StatusOK, "/readyz")
	probe(http.StatusOK, "/health")
}
