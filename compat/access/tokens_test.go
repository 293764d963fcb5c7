package access

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

// staleError is the response to a token whose user has been deleted or given a new password.
func (tokens tokenType) staleError() string {
	if tokens == "jwt" {
		return oldRevision
	}
	return invalidToken
}

// emptyNameError is the response to valid credentials with an empty user name. etcd looks for a user of that name,
// while Keelson treats the caller as anonymous.
func emptyNameError(kind harness.Kind) string {
	if kind == harness.Etcd {
		return denied
	}
	return userEmpty
}

func resetPassword(user string) string {
	return fmt.Sprintf("Auth.UserChangePassword name:%q password:%q", user, passwordOf(user))
}

// expectSharedTokens uses a token of each server on all of them.
func expectSharedTokens(t *testing.T, tokens tokenType, servers []*harness.Server) {
	var clients []client
	for _, server := range servers {
		clients = append(clients, dial(t, server.ClientURL, nil))
	}
	clients[0].run(setup...)
	for _, issuer := range clients {
		token := issuer.login("owner").token
		for _, c := range clients {
			c.expect(userEmpty, getKey) // also makes etcd catch up: it waits only for the entry before the login
			c = c.withToken(token)
			c.run(getKey, putKey, "Lease.LeaseKeepAlive ID:1", "Lease.LeaseTimeToLive ID:1 keys:true", watchKey)
			c.expect(denied, getSecret, putSecret, "Lease.LeaseKeepAlive ID:2", "Lease.LeaseTimeToLive ID:2 keys:true")
			expectEqual(t, "gateway", c.post("kv/range", getKey).err, success)
		}
		issuer.login("root").run(resetPassword("owner"))
		for _, c := range clients {
			// A member that has yet to apply the change accepts the token, and then finds its revision old.
			if err := c.withToken(token).call(getKey).err; err != oldRevision {
				expectEqual(t, "read after a password change", err, tokens.staleError())
			}
			c.withToken(token).expect(tokens.staleError(), putKey)
		}
	}
}

//keelson:ci
func TestTokenWorksOnEveryMember(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		expectSharedTokens(t, tokens, harness.StartCluster(t, memberOptions(tokens.flag(t, time.Hour)), 3))
	})
}

func TestTokenWorksInMixedCluster(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		options := memberOptions(tokens.flag(t, time.Hour))
		expectSharedTokens(t, tokens, harness.StartCluster(t, options, 2, harness.WithKinds(etcdAndNative...)))
	})
}

func TestTokenWorksOnEveryPostgresInstance(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		options := harness.Options{Kind: harness.Postgres, Name: "a", Flags: []string{tokens.flag(t, time.Hour)}}
		first, c := start(t, options)
		options.Name, options.Database = "b", first.Database
		second, _ := start(t, options)
		expectSharedTokens(t, tokens, []*harness.Server{first, second})

		options.Name = "late"
		_, late := start(t, options)
		late.expect(userEmpty, getKey)
		late.withToken(c.login("owner").token).run(putKey)
		c.withToken(late.login("owner").token).run(putKey)
	})
}

// A member must wait for a login that it has not applied yet, and must not serve a linearizable read with a
// permission that the cluster has already revoked.
func TestTokenOnLaggingMember(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		network := harness.NewLines()
		t.Cleanup(network.Close)
		members := harness.StartCluster(t, memberOptions(tokens.flag(t, time.Hour)), 3,
			func(_ int, member *harness.Server) error { return network.Connect(member) })
		leader, follower := dial(t, members[0].ClientURL, nil), dial(t, members[2].ClientURL, nil)
		leader.run(setup...)
		reader := follower.login("reader")

		network.Hold(members[0], members[2])
		leader.login("root").run(append(addUser("new", "owner"), `Auth.UserRevokeRole name:"reader" role:"reader"`)...)
		user, ctx := follower.withToken(leader.login("new").token), timeoutContext(t)
		get, put, revoked := user.open(ctx, getKey), user.open(ctx, putKey), reader.open(ctx, getKey)
		follower.run("Health.Check") // on the same connection, so the member has received the requests
		network.Heal()

		expectEqual(t, "read by the new user", get.receive().err, success)
		expectEqual(t, "write by the new user", put.receive().err, success)
		if err := revoked.receive().err; err != oldRevision {
			expectEqual(t, "read with the revoked role", err, denied)
		}
	})
}

// With such a token, the holder of a leaked password could set it again.
func TestARevokedTokenCannotAdministerThroughALaggingMember(t *testing.T) {
	t.Parallel()
	network := harness.NewLines()
	t.Cleanup(network.Close)
	members := harness.StartCluster(t, memberOptions(), 3,
		func(_ int, member *harness.Server) error { return network.Connect(member) })
	leader, follower := dial(t, members[0].ClientURL, nil), dial(t, members[2].ClientURL, nil)
	leader.run(setup...)
	revoked, ctx := follower.login("root"), timeoutContext(t)

	network.Hold(members[0], members[2])
	leader.login("root").run(`Auth.UserChangePassword name:"root" password:"new"`)
	calls := map[string]stream{}
	for _, command := range []string{resetPassword("root"), `Auth.RoleAdd name:"new"`, "Auth.UserList", "Auth.AuthDisable",
		"Cluster.MemberRemove ID:1", "KV.Compact revision:2", "Maintenance.Alarm action:ACTIVATE memberID:1 alarm:NOSPACE"} {
		calls[command] = revoked.open(ctx, command)
	}
	revoked.run("Maintenance.Status") // needs no leader, and follows the requests on their connection
	network.Heal()
	for command, call := range calls {
		expectEqual(t, command, call.receive().err, invalidToken)
	}
}

//keelson:ci
func TestRestart(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		forEach(t, harness.DurableBackends, func(t *testing.T, kind harness.Kind) {
			f := newFixture(t, kind, tokens.flag(t, time.Hour))
			stale := f.login("reader").token
			f.admin.run(resetPassword("reader"))
			valid := f.login("reader").token
			library, err := clientv3.New(clientv3.Config{Endpoints: []string{f.plainURL}, Logger: zap.NewNop(),
				Username: "owner", Password: passwordOf("owner"), DialTimeout: timeout})
			harness.Must(t, err)
			defer library.Close()

			for _, stop := range []func(){f.Kill, func() { harness.Must(t, f.Stop()) }} {
				stop()
				f.start()
				f.anonymous.expect(userEmpty, getKey+" serializable:true", putKey)
				f.anonymous.withToken(stale).expect(tokens.staleError(), getKey)
				if tokens == "jwt" {
					f.anonymous.withToken(valid).run(getKey)
				}
				reader := f.login("reader")
				reader.run(getKey)
				reader.expect(denied, putKey)
			}
			_, err = library.Get(timeoutContext(t), "/app/key") // logs in again if it has to
			harness.Must(t, err)
		})
	})
}

// Logins are log entries, so replaying the log could bring their tokens back.
func TestRestartDoesNotReviveExpiredToken(t *testing.T) {
	forEach(t, harness.DurableBackends, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind, "--auth-token-ttl=1")
		token := f.login("root").awaitExpiry().token
		f.admin.run(putKey)
		f.Kill()
		f.start()
		f.anonymous.withToken(token).expect(invalidToken, getKey)
	})
}

func TestSourcesOfCredentials(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind)
		token := f.login("reader").token
		for _, pairs := range [][]string{{"authorization", token}, {"authorization", "Bearer " + token},
			{"token", "Bearer " + token}, {"authorization", "bad", "token", token}, {"token", token, "token", "bad"}} {
			ctx := metadata.AppendToOutgoingContext(timeoutContext(t), pairs...)
			expectEqual(t, fmt.Sprint(pairs), f.anonymous.open(ctx, getKey).receive().err, success)
		}

		// A token takes precedence over the certificate, even a bad one.
		f.admin.withToken(token).expect(denied, putKey)
		random, index, _ := strings.Cut(token, ".")
		for _, bad := range []string{random, random + ".", random + ".1", "." + index, random[1:] + "." + index, token + ".1"} {
			f.admin.withToken(bad).expect(invalidToken, getKey)
		}
		f.certificate("root\x00.example").expect(denied, getKey)
		f.certificate("Root").expect(denied, getKey)

		// The gateway accepts a certificate without a common name, which identifies nobody.
		nameless := f.certificate("")
		nameless.expect(emptyNameError(kind), getKey)
		expectEqual(t, "gateway without a token", nameless.post("kv/range", getKey).err, userEmpty)
		expectEqual(t, "gateway with a token", nameless.withToken(token).post("kv/range", getKey).err, success)

		// A token with a log index in the future may wait, but must not succeed.
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if f.anonymous.withToken(random+".99999999").open(ctx, getKey).receive().err == success {
			t.Error("a token with a changed index was accepted")
		}

		f.admin.run("Auth.AuthDisable", "Auth.AuthEnable")
		f.anonymous.withToken(token).expect(invalidToken, getKey)
	})
}

// etcd's gateway calls one of the gRPC listeners with the server's certificate. If a request has neither a token nor
// an Accept header, etcd takes that certificate's common name as the user.
func TestGatewayIgnoresServerCertificate(t *testing.T) {
	t.Parallel()
	f := newFixture(t, harness.Memory)
	f.admin.run(addUser("server", "root")...)
	for _, c := range []client{f.anonymous, f.certificate("")} {
		request := c.httpRequest("POST", "/v3/auth/user/list", []byte("{}"))
		expectText(t, c.expectStatus(http.StatusBadRequest, request), "user name is empty")
	}
}

// Each request on an open stream is checked against the current permissions.
func TestOpenStreamsFollowPermissionChanges(t *testing.T) {
	forEach(t, harness.EtcdAndBackends, func(t *testing.T, kind harness.Kind) {
		const keepAlive = "Lease.LeaseKeepAlive ID:1"
		f := newFixture(t, kind)
		owner, ctx := f.login("owner"), timeoutContext(t)
		watch, renewals := owner.open(ctx, watchKey), owner.open(ctx, keepAlive)
		expectEqual(t, "first watch", watch.receive().err, success)
		expectEqual(t, "first renewal", renewals.receive().err, success)
		f.admin.run(`Auth.RoleAdd name:"unrelated"`)
		expectEqual(t, "renewal after an unrelated change", renewals.send(keepAlive).receive().err, success)
		f.admin.run(`Auth.UserRevokeRole name:"owner" role:"owner"`)
		expectEqual(t, "watch without the role", watch.send(watchKey).receive().err, denied)
		expectEqual(t, "renewal without the role", renewals.send(keepAlive).receive().err, denied)
		f.admin.run(`Auth.UserGrantRole user:"owner" role:"reader"`)
		expectEqual(t, "watch with a new role", watch.send(watchKey).receive().err, success)
		f.admin.run(`Auth.UserDelete name:"owner"`)
		expectEqual(t, "watch of a deleted user", watch.send(watchKey).receive().err, invalidToken)
	})
}

// Lease expiry, automatic compaction and health checks have no client whose credentials they could use.
func TestServerTasksNeedNoCredentials(t *testing.T) {
	forEach(t, harness.Backends, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind, "--auto-compaction-retention=1s")
		for _, path := range []string{"/health", "/livez", "/readyz", "/metrics", "/version"} {
			f.anonymous.expectStatus(http.StatusOK, f.anonymous.httpRequest("GET", path, nil))
		}
		harness.Await(t, "a key is attached to a lease before that expires", func() bool {
			return f.admin.call(putSecret+" lease:"+f.admin.run("Lease.LeaseGrant TTL:1").field("ID").String()).err == success
		})
		revision := f.admin.run(putKey).field("header.revision").Int()
		harness.Await(t, "the lease expires", func() bool { return f.admin.run(getSecret).field("count").Int() == 0 })
		f.admin.await("OutOfRange: etcdserver: mvcc: required revision has been compacted", fmt.Sprint(getKey, " revision:", revision-1))
	})
}

// One check of this user's password takes many minutes, so any request that waits for bcrypt times out.
func TestLoginsDoNotStallOtherRequests(t *testing.T) {
	f := newFixture(t, harness.Native)
	hash := base64.StdEncoding.EncodeToString([]byte("$2a$24$" + strings.Repeat("e", 53)))
	f.admin.run(fmt.Sprintf(`Auth.UserChangePassword name:"reader" hashedPassword:%q`, hash))
	owner := f.login("owner")
	finished := make(chan result, 64)
	for range cap(finished) {
		login := f.anonymous.open(t.Context(), loginCommand("reader", "any"))
		go func() { finished <- login.receive() }()
	}
	for range 10 {
		owner.run(putKey, getKey, watchKey, "Lease.LeaseKeepAlive ID:1")
		f.admin.run("Auth.UserList", "Maintenance.Status", "Maintenance.HashKV")
		owner.expectStatus(http.StatusOK, owner.httpRequest("GET", "/readyz", nil))
	}
	if len(finished) == cap(finished) {
		t.Errorf("no login was in progress; the first ended with %q", (<-finished).err)
	}
}
