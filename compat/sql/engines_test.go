package sql

import (
	"bytes"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// announcing makes a PostgreSQL report one more parameter at the start, or another value of it.
func announcing(name, value string) func() messageFilter {
	return func() messageFilter {
		return func(message serverMessage) []serverMessage {
			if message.kind == 'S' && bytes.HasPrefix(message.body, []byte("server_version\x00")) {
				return []serverMessage{message, {'S', []byte(name + "\x00" + value + "\x00")}}
			}
			return []serverMessage{message}
		}
	}
}

func expectText(t *testing.T, text, wanted string) {
	t.Helper()
	if !strings.Contains(text, wanted) {
		t.Errorf("%q does not say %q", text, wanted)
	}
}

// No real server of these engines runs here: a PostgreSQL answers under their version texts.
func TestNoStoreIsCreatedOnAnUntestedEngine(t *testing.T) {
	t.Parallel()
	p := harness.MustValue(harness.SharedPostgres())(t)
	for _, engine := range []struct{ name, parameter, version string }{
		{"CockroachDB", "crdb_version", "CockroachDB CCL v24.3.1 (x86_64-pc-linux-gnu, built 2024/12/10)"},
		{"YugabyteDB", "server_version", "15.12-YB-2025.2.6.0-b0"},
	} {
		direct := harness.MustValue(p.CreateDatabase())(t)
		database := harness.DatabaseOf(direct)
		disguised := p.URLVia(startRelay(t, p.Port, announcing(engine.parameter, engine.version)), database)
		wanted := "the database server is " + engine.name + ", which is untested and lacks LISTEN/NOTIFY"
		expectText(t, refusal(t, disguised), wanted)
		harness.MustValue(p.Exec(database, "CREATE TABLE kine (id int)"))(t)
		expectText(t, refusal(t, disguised), wanted)
		harness.MustValue(p.Exec(database, "DROP TABLE kine"))(t)

		// A store that an earlier release has created there still starts, and can be moved away.
		harness.Must(t, harness.Start(t, harness.Options{Kind: harness.Postgres, Database: direct}).Stop())
		server := harness.Start(t, harness.Options{Kind: harness.Postgres, Database: disguised})
		harness.Must(t, server.Stop())
		file := "sqlite://" + filepath.Join(t.TempDir(), "moved.sqlite")
		if out, err := osexec.Command(server.Binary, "migrate", "--from="+disguised, "--to="+file).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		empty := strings.Replace(disguised, "/"+database, "/"+harness.DatabaseOf(harness.MustValue(p.CreateDatabase())(t)), 1)
		out, _ := osexec.Command(server.Binary, "migrate", "--from="+file, "--to="+empty).CombinedOutput()
		expectText(t, string(out), wanted)

		// The real engines may fail on a statement before they are refused.
		harness.MustValue(p.Exec(database, "ALTER TABLE keelson.identity RENAME TO away"))(t)
		expectText(t, refusal(t, disguised), wanted)
	}
}

// Only MariaDB can be told its version text.
func TestMariaDBUnderTheNameOfTiDBIsRefused(t *testing.T) {
	t.Parallel()
	server := harness.StartMySQL(t, "--version=8.0.11-TiDB-v8.5.3")
	url := harness.MustValue(server.CreateDatabase())(t)
	expectText(t, refusal(t, url), "the database server is TiDB, which is untested and lacks SELECT ... INTO @variable")
}
