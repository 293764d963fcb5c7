package failover

import (
	"context"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

type mariaDBPair struct {
	t                *testing.T
	primary, replica *harness.MySQLServer
	database         string
}

func startMariaDB(t *testing.T, synchronous bool) *mariaDBPair {
	p := &mariaDBPair{t: t, primary: harness.StartMySQL(t, harness.BinaryLog...)}
	p.database = harness.DatabaseOf(harness.MustValue(p.primary.CreateDatabase())(t))
	p.replica = p.primary.StartReplica(t)
	if synchronous {
		p.exec(p.primary, "SET GLOBAL rpl_semi_sync_master_enabled = ON, GLOBAL rpl_semi_sync_master_timeout = 600000, "+
			"GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC")
		p.exec(p.replica, "STOP SLAVE; SET GLOBAL rpl_semi_sync_slave_enabled = ON; START SLAVE")
	}
	return p
}

func (p *mariaDBPair) exec(server *harness.MySQLServer, sql string) {
	p.t.Helper()
	harness.MustValue(server.Exec("mysql", sql))(p.t)
}

func (p *mariaDBPair) url() string {
	return harness.MySQLURL(p.database, p.primary.Port, p.replica.Port)
}

func (p *mariaDBPair) stopReplication() {
	p.replica.AwaitPosition(p.t, p.primary)
	p.exec(p.replica, "STOP SLAVE IO_THREAD")
}

func (p *mariaDBPair) failOver() {
	p.primary.Kill()
	p.replica.Promote(p.t)
}

func TestMariaDB(t *testing.T) {
	forEachScenario(t, harness.MySQL, func(t *testing.T, synchronous bool) pair { return startMariaDB(t, synchronous) })
}

func (p *mariaDBPair) startInstance(name, url string) *harness.Server {
	return harness.Start(p.t, harness.Options{Kind: harness.MySQL, Name: name, Database: url})
}

// A replica is promoted while the old primary still accepts writes.
func TestTwoPrimariesAreReported(t *testing.T) {
	t.Parallel()
	p := startMariaDB(t, false)
	p.exec(p.replica, "SET GLOBAL read_only = OFF")
	old := p.startInstance("old", harness.MySQLURL(p.database, p.replica.Port, p.primary.Port))
	harness.Must(t, harness.Expect(revision(t, old) < bump, "a replica without read_only was taken for the primary"))
	p.stopReplication()
	p.replica.Promote(t)
	harness.Await(t, "the second primary is reported", func() bool {
		return harness.MustValue(old.Metric("keelson_sql_other_primaries"))(t) == 1
	})

	put(t, old, "only on the old primary")

	// An instance that cannot reach the old primary takes the store to the new one.
	put(t, p.startInstance("new", harness.MySQLURL(p.database, p.replica.Port)), "on the new primary")
	harness.Must(t, old.AwaitLog("another database server also accepts writes", harness.Timeout))
	harness.Must(t, old.AwaitLog("keelson bump-revision", harness.Timeout))
	awaitUnready(t, old)
	harness.Must(t, harness.Expect(read(t, old, clientv3.WithSerializable()) == "only on the old primary", "its write is gone"))
	p.exec(p.primary, "SET GLOBAL read_only = ON")
	expectValue(t, old, "on the new primary")
}

// A former primary was rebuilt, and is writable and empty.
func TestNoStoreIsCreatedBesideAnExistingOne(t *testing.T) {
	t.Parallel()
	full, empty := harness.StartMySQL(t), harness.StartMySQL(t)
	url := harness.MustValue(full.CreateDatabase())(t)
	harness.MustValue(empty.CreateDatabase())(t)
	first := harness.Start(t, harness.Options{Kind: harness.MySQL, Database: url})
	harness.Must(t, first.Stop())
	options := harness.Options{Kind: harness.MySQL, Database: harness.MySQLURL(harness.DatabaseOf(url), empty.Port, full.Port)}
	harness.Must(t, harness.Start(t, options).Stop())
	harness.MustValue(full.Exec("mysql", "SET GLOBAL read_only = ON"))(t)
	expectRefusal(t, harness.PrepareForTest(t, options), "only replicas have the store")
	tables := harness.MustValue(empty.Exec(harness.DatabaseOf(url), "SHOW TABLES"))(t)
	harness.Must(t, harness.Expect(tables == "", "the empty server has got %s", tables))
}

// The proxy sends new connections, such as that of linearizable reads, to a replica that lags.
func TestReadsOnALaggingReplicaAreRefused(t *testing.T) {
	t.Parallel()
	p := startMariaDB(t, false)
	proxy := harness.MustValue(p.primary.NewProxy())(t)
	t.Cleanup(proxy.Close)
	through := p.startInstance("proxied", harness.MySQLURL(p.database, proxy.Port))
	direct := p.startInstance("direct", harness.MySQLURL(p.database, p.primary.Port))
	p.stopReplication()
	p.exec(p.replica, "SET GLOBAL read_only = OFF") // MariaDB's default
	proxy.Retarget(p.replica.Port)
	proxy.Cut()
	writer, reader := harness.MustValue(direct.Client())(t), harness.MustValue(through.Client())(t)
	defer writer.Close()
	defer reader.Close()
	harness.MustValue(writer.Put(t.Context(), "key", "new"))(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if response, err := reader.Get(ctx, "key"); err == nil {
		t.Errorf("a read was served: %v", response)
	}
	harness.Must(t, through.AwaitLog("it is a replica", harness.Timeout))
	proxy.Retarget(p.primary.Port)
	harness.Await(t, "reads are fresh again", func() bool { return revision(t, through) == revision(t, direct) })
}
