package sql

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

// on starts one instance on a URL, without a proxy.
func on(t *testing.T, p *harness.PostgresServer, url string, options harness.Options) *cluster {
	t.Helper()
	c := emptyCluster(t, p, url)
	options.Kind, options.Name, options.Database = harness.Postgres, "i0", url
	c.add(options, nil)
	return c
}

const endSessions = "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = 'keelson'"

// TestTheStandbyIsNamedFirst: with all hosts in its URL the server did not start while the first of them was
// a standby, and after a failover it stayed away until somebody edited the URL.
func TestTheStandbyIsNamedFirst(t *testing.T) {
	t.Parallel()
	primary := harness.StartPostgres(t)
	url, err := primary.CreateDatabase()
	harness.Must(t, err)
	standby, err := primary.Standby()
	harness.Must(t, err)
	t.Cleanup(standby.Remove)
	here := fmt.Sprintf("127.0.0.1:%d", primary.Port)
	both := strings.Replace(url, here, fmt.Sprintf("127.0.0.1:%d,%s", standby.Port, here), 1)
	c := on(t, primary, both, harness.Options{})
	one := c.instances[0]
	_, err = one.put(t.Context(), "kept", "v")
	harness.Must(t, err)
	exec(t, primary, endSessions)
	_, err = one.Await(recovery)
	harness.Must(t, err)
	// A planned failover: the standby has all when the primary has ended.
	harness.Must(t, primary.Stop())
	harness.Await(t, "nobody takes writes", func() bool { return one.readyz() == 503 })
	harness.Must(t, standby.Promote())
	_, err = one.Await(recovery)
	harness.Must(t, err)
	answer, err := one.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("kept")})
	if err != nil || len(answer.Kvs) != 1 {
		t.Fatalf("after the failover: %v %v", answer, err)
	}
	// What was the primary comes back as a standby, which the log says if there is nothing else.
	harness.Must(t, one.Process.Stop())
	harness.Must(t, standby.Demote())
	if text := refusal(t, both); !strings.Contains(text, "in recovery") || !strings.Contains(text, fmt.Sprintf("port %d failed", primary.Port)) {
		t.Errorf("%q does not say what is wrong with each server", text)
	}
}

// refused tells whether a put is answered at once with an error that says that nothing was written.
func (i *instance) refused(t *testing.T) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	_, err := i.KV.Put(ctx, &pb.PutRequest{Key: []byte("refused"), Value: []byte("v")})
	return status.Code(err) == codes.Unavailable && strings.Contains(err.Error(), "no leader")
}

// TestADatabaseThatTakesNoWrites: a service makes a database read-only before its disk is full. That was
// taken for a broken connection: reads failed, and the log grew by ten lines a second.
func TestADatabaseThatTakesNoWrites(t *testing.T) {
	t.Parallel()
	p := harness.StartPostgres(t)
	url, err := p.CreateDatabase()
	harness.Must(t, err)
	c := on(t, p, url, harness.Options{})
	one := c.instances[0]
	_, err = one.put(t.Context(), "k", "v")
	harness.Must(t, err)
	for name, how := range map[string]struct{ begin, end []string }{
		"the server": {
			[]string{"ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()"},
			[]string{"ALTER SYSTEM RESET default_transaction_read_only", "SELECT pg_reload_conf()"}},
		// Sessions have the setting for as long as they last.
		"the database": {
			[]string{"ALTER DATABASE " + c.database + " SET default_transaction_read_only = on", endSessions},
			[]string{"ALTER DATABASE " + c.database + " RESET default_transaction_read_only"}},
	} {
		exec(t, p, how.begin...)
		harness.Await(t, name+" refuses writes", func() bool { return one.refused(t) })
		// Also one that starts now serves reads.
		harness.Must(t, one.Process.Restart())
		lines := strings.Count(one.Process.Log(), "\n")
		for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			if !one.refused(t) {
				t.Fatalf("%s: a write is not refused", name)
			}
			answer, err := one.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("k")})
			if err != nil || len(answer.Kvs) != 1 {
				t.Fatalf("%s: %v %v", name, answer, err)
			}
		}
		if code := one.readyz(); code != 200 {
			t.Errorf("%s: /readyz is %d", name, code)
		}
		log := one.Process.Log()
		if more := strings.Count(log, "\n") - lines; more > 10 {
			t.Errorf("%s: %d lines in the log in 3 s\n%s", name, more, one.Process.LogTail(2000))
		}
		if !strings.Contains(log, "the database rejects writes") || !strings.Contains(log, "read-only transaction") {
			t.Errorf("%s: the log does not say why\n%s", name, one.Process.LogTail(2000))
		}
		exec(t, p, how.end...)
		_, err = one.Await(recovery)
		harness.Must(t, err)
	}
}

// What administrators set for roles and databases, for people and for other programs.
var habits = []string{"synchronous_commit = off", "default_transaction_isolation = 'serializable'",
	"search_path = 'nowhere'", "client_encoding = 'LATIN1'", "bytea_output = 'escape'", "lock_timeout = '20ms'",
	"standard_conforming_strings = off", "\"DateStyle\" = 'German'", "idle_session_timeout = '300ms'",
	"idle_in_transaction_session_timeout = '100ms'"}

// TestTheRolesSettingsDoNotMatter: a role whose transactions are serializable had its appends refused, one
// with a limit for idle sessions lost its connections all the time, and behind a pooler the server did not
// start with synchronous_commit off.
func TestTheRolesSettingsDoNotMatter(t *testing.T) {
	t.Parallel()
	for _, pooled := range []bool{false, true} {
		t.Run(fmt.Sprintf("pooled=%t", pooled), func(t *testing.T) {
			t.Parallel()
			p := harness.StartPostgres(t)
			for _, setting := range habits {
				exec(t, p, "ALTER ROLE keelson SET "+setting)
			}
			// What is committed late is lost for certain when the server is killed.
			exec(t, p, "ALTER SYSTEM SET wal_writer_delay = '10s'", "SELECT pg_reload_conf()")
			url, err := p.CreateDatabase()
			harness.Must(t, err)
			c := emptyCluster(t, p, url)
			if pooled {
				c.flags = []string{"--backend-listen=false"}
				url = p.URLVia(harness.StartPgBouncer(t, p, "transaction", 5).Port, c.database)
			}
			for i := range 2 {
				c.add(harness.Options{Kind: harness.Postgres, Name: fmt.Sprintf("größe%d", i), Database: url, Flags: c.flags}, nil)
			}
			workOnBoth(t, c)
			revision, err := c.instances[0].put(t.Context(), "safe", "v")
			harness.Must(t, err)
			p.Kill()
			harness.Must(t, p.Start())
			last, err := c.awaitAll()
			harness.Must(t, err)
			harness.Must(t, c.equalHashes(last))
			answer, err := c.instances[0].KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("safe")})
			if err != nil || len(answer.Kvs) != 1 || answer.Kvs[0].ModRevision != revision {
				t.Errorf("an acknowledged write is lost: %v %v", answer, err)
			}
			// A pooler may have kept one away for so long that it counts as dead.
			harness.Await(t, "both are members", func() bool { return c.instances[0].names(t) == "größe0 größe1" })
		})
	}
}

// TestTheRolesPatienceDoesNotMatter: a write that waited for another for longer than the role's statements may
// last was refused.
func TestTheRolesPatienceDoesNotMatter(t *testing.T) {
	t.Parallel()
	for _, pooled := range []bool{false, true} {
		t.Run(fmt.Sprintf("pooled=%t", pooled), func(t *testing.T) {
			t.Parallel()
			p := harness.StartPostgres(t)
			exec(t, p, "ALTER ROLE keelson SET statement_timeout = '900ms'", "ALTER ROLE keelson SET lock_timeout = '300ms'")
			url, err := p.CreateDatabase()
			harness.Must(t, err)
			database, options := harness.DatabaseOf(url), harness.Options{}
			if pooled {
				url = p.URLVia(harness.StartPgBouncer(t, p, "transaction", 5).Port, database)
				options.Flags = []string{"--backend-listen=false"}
			}
			one := on(t, p, url, options).instances[0]
			_, err = one.put(t.Context(), "k", "v")
			harness.Must(t, err)
			held := make(chan error, 1)
			go func() {
				_, err := p.Exec(database, "BEGIN; UPDATE keelson.log_head SET seq = seq; SELECT pg_sleep(2); COMMIT")
				held <- err
			}()
			harness.Await(t, "the head is locked", func() bool {
				return exec(t, p, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"
			})
			if _, err := one.put(t.Context(), "k", "w"); err != nil {
				t.Errorf("a write that had to wait: %v", err)
			}
			harness.Must(t, <-held)
		})
	}
}

// TestTheLogHasTheServersWords: it said "Could not obtain client encoding" of every lost connection. What a
// new one fails at later than the first time was not told at all.
func TestTheLogHasTheServersWords(t *testing.T) {
	t.Parallel()
	p := harness.StartPostgres(t)
	url, err := p.CreateDatabase()
	harness.Must(t, err)
	passwords := filepath.Join(t.TempDir(), "passwords")
	write := func(password string) {
		t.Helper()
		harness.Must(t, os.WriteFile(passwords, []byte("*:*:*:keelson:"+password+"\n"), 0o600))
	}
	write("s3cret")
	c := on(t, p, strings.Replace(url, ":s3cret@", "@", 1), harness.Options{Env: []string{"PGPASSFILE=" + passwords}})
	one := c.instances[0]
	_, err = one.Await(recovery)
	harness.Must(t, err)
	say := func(words string) {
		t.Helper()
		if err := one.Process.AwaitLog(words, recovery); err != nil {
			t.Errorf("%v\n%s", err, one.Process.LogTail(3000))
		}
	}
	exec(t, p, "ALTER ROLE keelson CONNECTION LIMIT 0", endSessions)
	say("terminating connection due to administrator command")
	say("too many connections for role")
	// The password is another one when there is room again.
	exec(t, p, "ALTER ROLE keelson PASSWORD 'rotated'", "ALTER ROLE keelson CONNECTION LIMIT -1")
	say("password authentication failed")
	write("rotated")
	_, err = one.Await(recovery)
	harness.Must(t, err)
	harness.Must(t, p.Restart())
	_, err = one.Await(recovery)
	harness.Must(t, err)
	if log := one.Process.Log(); strings.Contains(log, "encoding") {
		t.Errorf("the log has words that are nobody's\n%s", one.Process.LogTail(3000))
	}
}
