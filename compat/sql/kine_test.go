package sql

import (
	"context"
	osexec "os/exec"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// kineDatabase is a database with kine's table, for tests of how `keelson migrate` uses libpqxx.
type kineDatabase struct {
	t      *testing.T
	server *harness.PostgresServer
	name   string
}

func newKineDatabase(t *testing.T, server *harness.PostgresServer) kineDatabase {
	t.Helper()
	url, err := server.CreateDatabase()
	harness.Must(t, err)
	d := kineDatabase{t, server, harness.DatabaseOf(url)}
	d.exec("CREATE TABLE kine (id BIGSERIAL PRIMARY KEY, name text, created INTEGER, deleted INTEGER, " +
		"create_revision BIGINT, prev_revision BIGINT, lease INTEGER, value bytea, old_value bytea); " +
		"ALTER TABLE kine OWNER TO keelson")
	return d
}

func (d kineDatabase) exec(statement string) string {
	d.t.Helper()
	out, err := d.server.Exec(d.name, statement)
	harness.Must(d.t, err)
	return out
}

// fill writes several batches of binary values. The last row completes a batch: the empty batch after
// it once failed with a type error.
func (d kineDatabase) fill() {
	d.exec(`INSERT INTO kine SELECT i, '/größe/''\' || i, 1, 0, 0, 0, 0, ` +
		`decode(repeat('00ff5c27', CASE WHEN i % 300 = 0 THEN 270000 ELSE i % 5 END), 'hex') ` +
		`FROM generate_series(2, 600) i`)
}

// copyTo connects to both databases through the given port.
func (d kineDatabase) copyTo(to kineDatabase, port int) (string, error) {
	d.t.Helper()
	binary, err := harness.KeelsonBinary()
	harness.Must(d.t, err)
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Minute)
	defer cancel()
	out, err := osexec.CommandContext(ctx, binary, "migrate", "--from=kine-"+d.server.URLVia(port, d.name),
		"--to=kine-"+d.server.URLVia(port, to.name)).CombinedOutput()
	for _, word := range []string{"s3cret", "NOTICE", "WARNING"} {
		if strings.Contains(string(out), word) {
			d.t.Errorf("the output contains %s: %s", word, out)
		}
	}
	return string(out), err
}

func TestKineTableIsCopiedDespiteSettingsAndAPooler(t *testing.T) {
	t.Parallel()
	server := harness.StartPostgres(t)
	from, to := newKineDatabase(t, server), newKineDatabase(t, server)
	from.fill()
	// Rows are visible only to a transaction that reads one snapshot.
	from.exec("ALTER TABLE kine ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; " +
		"CREATE POLICY snapshot ON kine USING (current_setting('transaction_isolation') = 'repeatable read')")
	to.exec("ALTER TABLE kine ADD CHECK (current_setting('transaction_isolation') = 'read committed' AND " +
		"current_setting('synchronous_commit') = 'on' AND current_setting('statement_timeout') = '0')")
	for _, setting := range []string{"bytea_output = escape", "default_transaction_isolation = serializable",
		"synchronous_commit = off", "statement_timeout = '9s'"} {
		from.exec("ALTER ROLE keelson SET " + setting)
	}
	if out, err := from.copyTo(to, harness.StartPgBouncer(t, server, "transaction", 1).Port); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	const content = "SELECT count(*), md5(string_agg(id || name || md5(value), ',' ORDER BY id)) FROM kine WHERE id > 1"
	if got, want := to.exec(content), from.exec(content); got != want {
		t.Errorf("the destination has %s, want %s", got, want)
	}
	if next := to.exec("SELECT nextval('kine_id_seq')"); next != "601" {
		t.Errorf("the next revision is %s, want 601", next)
	}
}

// By default libpqxx hides why a connection was lost, and reconnects outside the transaction.
func TestKineTableStaysEmptyAfterAFailure(t *testing.T) {
	server, err := harness.SharedPostgres()
	harness.Must(t, err)
	from := newKineDatabase(t, server)
	from.fill()
	const disconnect = "PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(10)"
	for name, c := range map[string]struct{ when, action, cause string }{
		"error in the second batch":      {"IMMEDIATE", "RAISE 'over quota'", "over quota"},
		"disconnect in the second batch": {"IMMEDIATE", disconnect, "administrator command"},
		"disconnect during the commit":   {"DEFERRED", disconnect, "administrator command"},
	} {
		to := newKineDatabase(t, server)
		to.exec("CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + c.action + "; RETURN NULL; END $$; " +
			"CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON kine INITIALLY " + c.when +
			" FOR EACH ROW WHEN (NEW.id = 400) EXECUTE FUNCTION fail()")
		out, err := from.copyTo(to, server.Port)
		if err == nil || err.Error() != "exit status 1" || !strings.Contains(out, c.cause) {
			t.Errorf("%s: %v: %s", name, err, out)
		}
		if rows := to.exec("SELECT count(*) FROM kine"); rows != "0" {
			t.Errorf("%s: %s rows remain", name, rows)
		}
	}
}
