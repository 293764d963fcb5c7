// Package sql runs several Keelson processes on one PostgreSQL: what one writes all must see at once,
// and nothing may be lost, repeated or torn while they, the database and the lines between them fail.
package sql

import (
	"fmt"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// cluster is one PostgreSQL with instances of Keelson on it, each behind a proxy of its own.
type cluster struct {
	t         *testing.T
	postgres  *harness.PostgresServer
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
	c := &cluster{t: t, postgres: harness.StartPostgres(t), flags: flags}
	url, err := c.postgres.CreateDatabase()
	harness.Must(t, err)
	c.database = harness.DatabaseOf(url)
	c.grow(size)
	return c
}

// grow starts instances until there are `size`.
func (c *cluster) grow(size int) {
	c.t.Helper()
	for index := len(c.instances); index < size; index++ {
		proxy, err := harness.NewProxy(c.postgres.Port)
		harness.Must(c.t, err)
		c.t.Cleanup(proxy.Close)
		c.add(harness.Options{Kind: harness.Postgres, Name: fmt.Sprintf("i%d", index),
			Database: c.postgres.URLVia(proxy.Port, c.database), Flags: c.flags}, proxy)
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
