package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) { Main(m) }

func psqlVia(p *PostgresServer, port int, database, sql string) (string, error) {
	return p.execURL(p.URLVia(port, database), sql)
}

func TestPostgresKeepsItsDataOverStopKillAndPause(t *testing.T) {
	p := StartPostgres(t)
	url, err := p.CreateDatabase()
	Must(t, err)
	name := DatabaseOf(url)
	_, err = p.execURL(url, "CREATE TABLE t (n int); INSERT INTO t VALUES (0)")
	Must(t, err)
	for i, again := range []func() error{
		p.Restart,
		func() error { p.Kill(); return p.Start() },
		func() error {
			p.Pause()
			time.AfterFunc(300*time.Millisecond, p.Resume)
			return nil
		},
	} {
		Must(t, again())
		_, err := p.execURL(url, "UPDATE t SET n = n + 1")
		Must(t, err)
		if got, err := p.Exec(name, "SELECT n FROM t"); err != nil || got != []string{"1", "2", "3"}[i] {
			t.Fatalf("round %d: %q %v", i, got, err)
		}
	}
	if got, err := p.Exec(name, "SHOW fsync"); err != nil || got != "on" {
		t.Fatalf("fsync: %q %v", got, err)
	}
}

func TestTheNewestPostgresServerIsChosen(t *testing.T) {
	root := t.TempDir()
	if _, err := newestPostgres(root); err == nil || !strings.Contains(err.Error(), "install the package postgresql") {
		t.Errorf("without a server: %v", err)
	}
	for _, file := range []string{"9.6/bin/postgres", "15/bin/postgres", "17/bin/postgres", "18/bin/psql"} {
		Must(t, os.MkdirAll(filepath.Join(root, filepath.Dir(file)), 0o700))
		Must(t, os.WriteFile(filepath.Join(root, file), nil, 0o700))
	}
	if got, err := newestPostgres(root); err != nil || got != filepath.Join(root, "17/bin") {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestSharedPostgresGivesEachItsDatabase(t *testing.T) {
	one, err := NewSharedURL(Postgres)
	Must(t, err)
	two, err := NewSharedURL(Postgres)
	Must(t, err)
	if one == two {
		t.Fatalf("both are %s", one)
	}
}

// behindProxy gives a database of its own in the shared server, and a proxy in front of it.
func behindProxy(t *testing.T) (p *PostgresServer, name string, proxy *Proxy) {
	t.Helper()
	p, err := SharedPostgres()
	Must(t, err)
	url, err := p.CreateDatabase()
	Must(t, err)
	proxy, err = NewProxy(p.Port)
	Must(t, err)
	t.Cleanup(proxy.Close)
	return p, DatabaseOf(url), proxy
}

// What a trap cuts is unknown to the client; the database tells which side of the commit it was.
func TestProxyCutsAtCommit(t *testing.T) {
	p, name, proxy := behindProxy(t)
	_, err := psqlVia(p, proxy.Port, name, "CREATE SCHEMA k; CREATE TABLE k.log (n int); CREATE TABLE other (n int)")
	Must(t, err)
	for i, sql := range []string{
		"INSERT INTO k.log VALUES (1)",
		`BEGIN; INSERT INTO "k".log (n) VALUES (1); COMMIT`,
	} {
		for _, at := range []CutPoint{BeforeCommit, AfterCommit} {
			_, err := p.Exec(name, "TRUNCATE k.log")
			Must(t, err)
			sprung := proxy.CutAtCommit(at)
			_, err = psqlVia(p, proxy.Port, name, "INSERT INTO other VALUES (1)")
			Must(t, err)
			if _, err := psqlVia(p, proxy.Port, name, sql); err == nil {
				t.Fatalf("%s, %s: no error", sql, at)
			}
			<-sprung
			want := []string{"0", "1"}[at]
			Eventually(t, func() error {
				got, err := p.Exec(name, "SELECT count(*) FROM k.log")
				Must(t, err)
				return Expect(got == want, "statement %d, %s: %s rows, expected %s", i, at, got, want)
			})
			if _, err = psqlVia(p, proxy.Port, name, "SELECT 1"); err != nil {
				t.Fatalf("after the cut: %v", err)
			}
		}
	}
}

func TestProxyCutsHoldsAndRefuses(t *testing.T) {
	p, name, proxy := behindProxy(t)
	query := func(sql string) error {
		_, err := psqlVia(p, proxy.Port, name, sql)
		return err
	}
	// during calls act while a statement waits in the database, and then lets that statement end.
	during := func(act func()) error {
		done := make(chan error, 1)
		go func() {
			done <- query("DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM gate) LOOP PERFORM pg_sleep(0.01); END LOOP; END $$")
		}()
		waiting := "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'DO %' AND state = 'active'"
		Await(t, "the statement starts", func() bool { return MustValue(p.Exec(name, waiting))(t) == "1" })
		act()
		MustValue(p.Exec(name, "INSERT INTO gate DEFAULT VALUES"))(t)
		Await(t, "the statement ends", func() bool { return MustValue(p.Exec(name, waiting))(t) == "0" })
		MustValue(p.Exec(name, "DELETE FROM gate"))(t)
		return <-done
	}
	Must(t, query("CREATE TABLE gate ()"))
	if during(proxy.Cut) == nil {
		t.Fatal("Cut: no error")
	}
	proxy.CutAfter(300)
	if query("SELECT 1") == nil {
		t.Fatal("CutAfter: no error")
	}
	Must(t, query("SELECT 1"))
	var held time.Time
	err := during(func() {
		held = time.Now()
		proxy.Hold()
		time.AfterFunc(2*time.Second, proxy.Release)
	})
	if took := time.Since(held); err != nil || took < 2*time.Second {
		t.Fatalf("Hold: %v after %s", err, took)
	}
	proxy.Refuse(true)
	if query("SELECT 1") == nil {
		t.Fatal("Refuse: no error")
	}
	proxy.Refuse(false)
	Must(t, query("SELECT 1"))
}

func TestTheRoleOfTheTestsHasFewRights(t *testing.T) {
	p, err := SharedPostgres()
	Must(t, err)
	url, err := p.CreateDatabase()
	Must(t, err)
	if _, err := p.execURL(url, "CREATE ROLE other"); err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Fatalf("got %v", err)
	}
	if _, err := p.execURL(strings.Replace(url, postgresPassword, "wrong", 1), "SELECT 1"); err == nil {
		t.Fatal("a wrong password is taken")
	}
}
