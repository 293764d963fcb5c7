package encryption

import (
	"strings"
	"testing"

	"keelson/compat/harness"
)

// A migration within kine's database leaves the Secrets in kine's table.
func TestKineTableIsReported(t *testing.T) {
	t.Parallel()
	const warning = "table is still in the database"
	encrypt := "--encryption-config=" + harness.TempFile(t, "encryption.yaml", Configuration(NewKey("aesgcm", "key1")))
	postgres := harness.StartPostgres(t)
	harness.MustValue(postgres.Exec("postgres", "CREATE DATABASE kine OWNER keelson"))(t)
	file, database := "sqlite://"+t.TempDir()+"/state.db", harness.KinePostgres(postgres.URL("kine"))
	for url, options := range map[string]harness.Options{
		file:     {Kind: harness.SQLite, Flags: []string{encrypt, "--backend-url=" + file}},
		database: {Kind: harness.Postgres, Flags: []string{encrypt}, Database: database},
	} {
		harness.Must(t, harness.Start(t, harness.Options{Kind: harness.Kine, Database: url}).Stop())
		expectOutput(t, 0, "verified", "migrate", "--from=kine-"+url, "--to="+url)
		s := harness.Start(t, options)
		expectOutput(t, 1, warning, "doctor", "-w", "json", "--endpoints="+s.ClientURL)
		expectOutput(t, 0, warning, "encryption", "status", "--endpoints="+s.ClientURL)
		harness.Must(t, s.Stop())
	}
	harness.MustValue(postgres.Exec("kine", "DELETE FROM kine"))(t)
	s := harness.Start(t, harness.Options{Kind: harness.Postgres, Flags: []string{encrypt}, Database: database})
	if _, out := keelson(t, "doctor", "-w", "json", "--endpoints="+s.ClientURL); strings.Contains(out, warning) {
		t.Errorf("with an empty table: %s", out)
	}
}
