// Package sql runs several Keelson processes on one database: what one writes all must see at once,
// and nothing may be lost, repeated or torn while they, the database and the lines between them fail.
package sql

import (
	"fmt"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// cluster is one database server with instances of Keelson on it, each behind a proxy of its own.
type cluster struct {
	t         *testing.T
	kind      harness.Kind
	server    harness.Database
	postgres  *harness.PostgresServer // the same, if it is one
	database  string
	flags     []string
	instances []*instance
}

type instance struct {
	*linear.Server
	proxy *harness.Proxy
}

const recovery = harness.Timeout // longest time until all is well after a fault has ended

func newCluster(t *testing.T, size int, flags ...string) *cluster {
	t.Helper()
	return newClusterOn(t, harness.Postgres, size, flags...)
}

func newClusterOn(t *testing.T, kind harness.Kind, size int, flags ...string) *cluster {
	t.Helper()
	server := harness.StartDatabase(t, kind)
	c := emptyCluster(t, server, harness.MustValue(server.CreateDatabase())(t), flags...)
	c.grow(size)
	return c
}

// emptyCluster has no instances yet. url names the database.
func emptyCluster(t *testing.T, server harness.Database, url string, flags ...string) *cluster {
	c := &cluster{t: t, kind: harness.MySQL, server: server, database: harness.DatabaseOf(url), flags: flags}
	if postgres, ok := server.(*harness.PostgresServer); ok {
		c.kind, c.postgres = harness.Postgres, postgres
	}
	return c
}

// grow starts instances until there are `size`.
func (c *cluster) grow(size int) {
	c.t.Helper()
	for index := len(c.instances); index < size; index++ {
		proxy, err := c.server.NewProxy()
		harness.Must(c.t, err)
		c.t.Cleanup(proxy.Close)
		c.add(harness.Options{Kind: c.kind, Name: fmt.Sprintf("i%d", index),
			Database: c.server.URLVia(proxy.Port, c.database), Flags: c.flags}, proxy)
	}
}

func (c *cluster) add(options harness.Options, proxy *harness.Proxy) {
	c.t.Helper()
	index := len(c.instances)
	c.instances = append(c.instances, &instance{linear.Dial(c.t, index, harness.Start(c.t, options)), proxy})
}

func (c *cluster) servers() []*linear.Server {
	var out []*linear.Server
	for _, one := range c.instances {
		out = append(out, one.Server)
	}
	return out
}

func (c *cluster) awaitAll() (int64, error) { return linear.AwaitAll(c.servers(), recovery) }

func (c *cluster) equalHashes(revision int64) error { return linear.EqualHashes(c.servers(), revision) }

// exec runs SQL as the superuser, also where transactions are read-only.
func exec(t *testing.T, p *harness.PostgresServer, statements ...string) string {
	t.Helper()
	var out string
	for _, sql := range statements {
		text, err := p.Exec("postgres", sql)
		harness.Must(t, err)
		out = text
	}
	return out
}

func (c *cluster) ask(query string) string {
	c.t.Helper()
	out, err := c.server.Exec(c.database, query)
	harness.Must(c.t, err)
	return out
}

// hold opens a transaction of somebody else that begins with a statement and stays until end is called.
func (c *cluster) hold(statement string) (end func()) {
	c.t.Helper()
	name := linear.Unique("held")
	done := make(chan error, 1)
	go func() {
		_, err := c.postgres.Exec(c.database, fmt.Sprintf(
			"SET application_name = '%s'; BEGIN ISOLATION LEVEL REPEATABLE READ; %s; SELECT pg_sleep(55)", name, statement))
		done <- err
	}()
	sleeps := fmt.Sprintf("FROM pg_stat_activity WHERE application_name = '%s' AND wait_event = 'PgSleep'", name)
	harness.Await(c.t, "the transaction is open", func() bool {
		return exec(c.t, c.postgres, "SELECT count(*) "+sleeps) == "1"
	})
	return func() {
		exec(c.t, c.postgres, "SELECT pg_terminate_backend(pid) "+sleeps)
		<-done
	}
}

// holdMySQL keeps the locks of a statement until end is called.
func (c *cluster) holdMySQL(statement string) (end func()) {
	c.t.Helper()
	done := make(chan error, 1)
	go func() {
		_, err := c.server.Exec(c.database, "BEGIN; "+statement+"; DO SLEEP(55)")
		done <- err
	}()
	var id string
	harness.Await(c.t, "the transaction is open", func() bool {
		id = c.ask("SELECT id FROM information_schema.processlist WHERE info = 'DO SLEEP(55)'")
		return id != ""
	})
	return func() {
		c.ask("KILL " + id)
		<-done
	}
}
