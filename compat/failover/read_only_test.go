package failover

import (
	"errors"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"keelson/compat/harness"
)

const mayHaveTakenOver = "another server may have taken over"

// setReadOnly is how a former primary is fenced, and what a provider does before the disk is full.
func setReadOnly(t *testing.T, server *harness.PostgresServer, value string) {
	t.Helper()
	harness.MustValue(server.Exec("postgres", "ALTER SYSTEM SET default_transaction_read_only = "+value))(t)
	harness.MustValue(server.Exec("postgres", "SELECT pg_reload_conf()"))(t)
	harness.Await(t, "the setting is in effect", func() bool {
		return harness.MustValue(server.Exec("postgres", "SHOW default_transaction_read_only"))(t) == value
	})
}

// A new instance served the old data of the fenced primary while the current one was restarting.
func TestNoInstanceStartsOnAFencedPrimary(t *testing.T) {
	p := startPostgresPair(t)
	instance := p.start("a", p.primary.Port, p.standby.Port)
	put(t, instance, "old")
	setReadOnly(t, p.primary, "on")
	p.promote()
	put(t, instance, "new")
	harness.Must(t, errors.Join(instance.Stop(), p.standby.Stop()))
	expectRefusal(t, instance, "is read-only, and it is a former primary")
	harness.Must(t, os.RemoveAll(instance.DataDir))
	expectRefusal(t, instance, mayHaveTakenOver)
	harness.Must(t, errors.Join(p.standby.Start(), instance.Start()))
	expectValue(t, instance, "new")
}

// An instance that lost its way to the primary moved to a copy such as a logical replica, while its peer went on writing.
func TestNoInstanceMovesToAReadOnlyCopy(t *testing.T) {
	p := startPostgresPair(t)
	proxy := p.proxy()
	writer, reader := p.start("writer", p.primary.Port), p.start("reader", proxy.Port, p.standby.Port)
	put(t, writer, "old")
	setReadOnly(t, p.standby, "on")
	p.promote()
	proxy.Refuse(true)
	proxy.Cut()
	put(t, writer, "new")
	harness.Must(t, reader.AwaitLog("no instance has written through", harness.Timeout))
	awaitUnready(t, reader)
	proxy.Refuse(false)
	expectValue(t, reader, "new")
	expectNoBump(t, reader)

	onlyTheCopy := p.url(p.standby.Port)
	expectRefusal(t, harness.PrepareForTest(t, harness.Options{Kind: harness.Postgres, Database: onlyTheCopy}),
		"no instance has written through")
	harness.Eventually(t, func() error { // until the copied heartbeats have expired
		output, err := exec.Command(reader.Binary, "migrate", "--from="+onlyTheCopy, "--to=sqlite:"+t.TempDir()+"/copy.sqlite").CombinedOutput()
		return harness.Expect(err == nil, "a subcommand cannot read the copy: %s", output)
	})
}

func TestNoInstanceMovesToAReadOnlyCopyOnMariaDB(t *testing.T) {
	c := startCopies(t, 2)
	c.write(0, "old")
	c.copy(0, 1)
	fence := "SET GLOBAL init_connect = 'SET SESSION TRANSACTION READ ONLY'"
	if harness.OracleMySQL() {
		fence = "ALTER DATABASE READ ONLY = 1"
	}
	harness.MustValue(c.servers[1].Exec(c.database, fence))(t)
	instance := harness.Start(t, c.options(0, 1))
	c.servers[0].Kill()
	harness.Must(t, instance.AwaitLog("no instance has written through", harness.Timeout))
	harness.Must(t, c.servers[0].Start())
	put(t, instance, "new")
	expectNoBump(t, instance)
}

func TestAPrimaryWithAFullDiskServesReads(t *testing.T) {
	p := startPostgresPair(t)
	running := p.start("running", p.primary.Port, p.standby.Port)
	put(t, running, "value")
	setReadOnly(t, p.primary, "on")
	instances := []*harness.Server{running, p.start("new", p.primary.Port, p.standby.Port), p.start("single", p.primary.Port)}
	for _, instance := range instances {
		expectValue(t, instance, "value")
	}
	restartAsPatroniDoes(t, p.primary)
	for _, instance := range instances {
		expectValue(t, instance, "value")
	}
	setReadOnly(t, p.primary, "off")
	put(t, running, "later")
	expectNoBump(t, running)
}

// A session keeps the setting that it began with. Each read went on asking all servers, over new connections.
func TestReadsNeedNoConnectionsAfterAReadOnlyPeriod(t *testing.T) {
	p := startPostgresPair(t)
	instance := p.start("a", p.primary.Port)
	put(t, instance, "value")
	ask := func(statement string) string { return harness.MustValue(p.primary.Exec("postgres", statement))(t) }
	ask("ALTER DATABASE " + p.database + " SET default_transaction_read_only = on")
	ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'keelson'")
	expectValue(t, instance, "value")
	ask("ALTER DATABASE " + p.database + " RESET default_transaction_read_only")
	harness.Await(t, "reads open no connection", func() bool {
		const reads = 20
		sessions := func() int {
			return harness.MustValue(strconv.Atoi(ask("SELECT sessions FROM pg_stat_database WHERE datname = '" + p.database + "'")))(t)
		}
		before := sessions()
		for range reads {
			expectValue(t, instance, "value")
		}
		return sessions()-before < reads/4
	})
}

// Only a read-only primary needs an answer from the standby.
func TestAWritablePrimaryServesWithoutItsStandby(t *testing.T) {
	p := startPostgresPair(t)
	instance := p.start("a", p.primary.Port, p.standby.Port)
	harness.Must(t, errors.Join(p.standby.Stop(), instance.Restart()))
	put(t, instance, "value")
	expectValue(t, instance, "value")
	harness.Must(t, harness.Expect(!strings.Contains(instance.Log(), mayHaveTakenOver), "it doubts the primary"))

	setReadOnly(t, p.primary, "on")
	harness.Must(t, instance.AwaitLog(mayHaveTakenOver, harness.Timeout))
	awaitUnready(t, instance)
	harness.Must(t, p.standby.Start())
	expectValue(t, instance, "value")
}
