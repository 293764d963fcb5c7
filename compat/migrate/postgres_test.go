package migrate

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// kineLeft is a database that a kine has filled and left, and what it said of it.
func kineLeft(t *testing.T, url string) []string {
	t.Helper()
	url = strings.Replace(url, "&gssencmode=disable", "", 1)
	s := harness.Start(t, harness.Options{Kind: harness.Kine, Database: url})
	harness.Must(t, newLoader(harness.Seed(t)).loadAsAPIServer(s, 50))
	wanted := seenPlain(t, s)
	harness.Must(t, s.Stop())
	return wanted
}

// Whoever may see all statements saw the database's own worker at kine's table, and was told to stop
// kine, which did not run.
func TestAVacuumIsNoKine(t *testing.T) {
	p := harness.StartPostgres(t)
	url, err := p.CreateDatabase()
	harness.Must(t, err)
	wanted := kineLeft(t, url)
	database := harness.DatabaseOf(url)
	sql := func(text string) string {
		t.Helper()
		out, err := p.Exec(database, text)
		harness.Must(t, err)
		return out
	}
	sql("ALTER SYSTEM SET autovacuum_naptime = '1s'")
	sql("SELECT pg_reload_conf()")
	sql("GRANT pg_read_all_stats TO keelson")
	// A vacuum that lasts: a page, and it sleeps.
	sql("ALTER TABLE kine SET (autovacuum_vacuum_threshold = 1, autovacuum_vacuum_scale_factor = 0, " +
		"autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1)")
	sql("INSERT INTO kine (id, name, created, deleted, create_revision, prev_revision, lease, value) " +
		"SELECT 1000000 + i, 'gap-' || 1000000 + i, 0, 1, 0, 0, 0, NULL FROM generate_series(1, 20000) i")
	sql("DELETE FROM kine WHERE id > 1000000")
	const worker = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'autovacuum worker' AND query ILIKE '%kine%'"
	harness.Await(t, "a vacuum of the table", func() bool { return sql(worker) != "0" })
	options, place := holder(t, harness.Native)
	if _, err := migrate("kine-"+url, place); err != nil {
		t.Fatal(err)
	}
	if sql(worker) == "0" {
		t.Fatal("the vacuum has ended too early")
	}
	if difference := unequal(wanted, seenPlain(t, harness.Start(t, options))); difference != "" {
		t.Fatal(difference)
	}
}

// The URL names all hosts, and after a failover the first is the standby: both directions find the one
// that takes writes.
func TestHostsWithAStandbyFirst(t *testing.T) {
	primary := harness.StartPostgres(t)
	url, err := primary.CreateDatabase()
	harness.Must(t, err)
	wanted := kineLeft(t, url)
	port, err := harness.FreePort()
	harness.Must(t, err)
	standby, err := primary.Copy(port)
	harness.Must(t, err)
	t.Cleanup(standby.Remove)
	harness.Must(t, standby.Demote())
	both := strings.Replace(url, "@", fmt.Sprintf("@127.0.0.1:%d,", port), 1)
	if _, err := migrate("kine-"+both, both); err != nil {
		t.Fatal(err)
	}
	snapshot := "snapshot:" + filepath.Join(t.TempDir(), "s.db")
	if _, err := migrate(both, snapshot); err != nil {
		t.Fatal(err)
	}
	options, place := holder(t, harness.Native)
	if _, err := migrate(snapshot, place); err != nil {
		t.Fatal(err)
	}
	if difference := unequal(wanted, seenPlain(t, harness.Start(t, options))); difference != "" {
		t.Fatal(difference)
	}
}
