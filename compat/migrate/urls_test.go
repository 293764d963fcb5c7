package migrate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func withBackendURL(t *testing.T, url string) harness.Options {
	if strings.HasPrefix(url, "sqlite:") {
		return harness.Options{Kind: harness.SQLite, Dir: t.TempDir(), Flags: []string{"--backend-url=" + url}}
	}
	return harness.Options{Kind: harness.Postgres, Dir: t.TempDir(), Database: url}
}

// withEndpoint is Keelson with kine's command line, in the working directory dir.
func withEndpoint(t *testing.T, dir, endpoint string) harness.Options {
	script := filepath.Join(t.TempDir(), "keelson")
	// The harness waits for kine's line in the log.
	text := "#!/bin/bash\ncd \"$DIR\" && exec \"$KEELSON\" \"$@\" " +
		"2> >(sed -u 's/ready to serve client requests/Kine available at/' >&2)\n"
	harness.Must(t, os.WriteFile(script, []byte(text), 0o700))
	return harness.Options{Kind: harness.Kine, Database: endpoint, Dir: t.TempDir(), Binary: script,
		Env: []string{"DIR=" + dir, "KEELSON=" + harness.MustValue(harness.KeelsonBinary())(t)}}
}

func query(t *testing.T, database, statement string) string {
	t.Helper()
	return harness.MustValue(harness.MustValue(harness.SharedPostgres())(t).Exec(database, statement))(t)
}

func expectKeys(t *testing.T, options harness.Options, wanted []string) {
	t.Helper()
	s := harness.Start(t, options)
	if difference := unequal(wanted, seenPlain(t, s)); difference != "" {
		t.Fatalf("%s: %s", options.Database, difference)
	}
	harness.Must(t, s.Stop())
}

// One endpoint leads kine, both ends of the migration and the server to the same place.
func TestEndpointsOfKine(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	url := harness.KinePostgres(newDatabase(t))
	name := harness.DatabaseOf(url)
	query(t, name, "CREATE SCHEMA tenant AUTHORIZATION keelson")
	for _, endpoint := range []string{
		"sqlite://",
		"sqlite://file://localhost" + dir + "/a%20b.db?mode=rwc&_journal=WAL",
		"sqlite://c%20d.db?_busy_timeout=30000",
		strings.Replace(url, "/"+name+"?", "/"+strings.ToUpper(name)+"?", 1) +
			"&search_path=tenant&default_query_exec_mode=describe_exec",
	} {
		kine := harness.Start(t, harness.Options{Kind: harness.Kine, Database: endpoint, Before: []string{"env", "-C", dir}})
		harness.Must(t, newLoader(harness.Seed(t)).loadAsAPIServer(kine, 10))
		wanted := seenPlain(t, kine)
		harness.Must(t, kine.Stop())
		expectNoStart(t, withEndpoint(t, dir, endpoint), "contains kine's table")
		mustMigrate(t, "kine-"+endpoint, endpoint)
		expectKeys(t, withEndpoint(t, dir, endpoint), wanted)
	}
}

// In each case the copy was verified, and the server then started empty.
func TestTheServerFindsTheCopyOrRefuses(t *testing.T) {
	wanted, file := loadedEtcd(t)
	snapshot := "snapshot:" + file
	t.Run("parameters in the name of the file", func(t *testing.T) {
		dir := t.TempDir()
		url := "sqlite://" + dir + "/k.db?_journal=WAL"
		mustMigrate(t, snapshot, "sqlite://file:"+dir+"/k.db%3F_journal=WAL") // where earlier releases wrote
		onServer(t, withBackendURL(t, url), wanted)
		mustMigrate(t, url, "sqlite:"+dir+"/k.db.new")
		harness.Must(t, os.Rename(dir+"/k.db.new", dir+"/k.db"))
		expectFailure(t, url, "native:"+t.TempDir(), "both exist")
		s := harness.Start(t, withBackendURL(t, url))
		harness.Must(t, s.AwaitLog("ignoring another SQLite file", limit))
	})
	t.Run("another backend", func(t *testing.T) {
		for kind, other := range map[harness.Kind]string{harness.Native: "sqlite", harness.SQLite: "native"} {
			options, place := holder(t, kind)
			mustMigrate(t, snapshot, place)
			expectNoStart(t, options, "pass --backend="+string(kind), "--backend="+other)
			onServer(t, options, wanted)
		}
	})
	t.Run("another schema", func(t *testing.T) {
		options, place := holder(t, harness.Postgres)
		expectFailure(t, snapshot, place, "lower-case letters", "--backend-schema=Two")
		mustMigrate(t, snapshot, place, "--backend-schema=two")
		expectNoStart(t, options, "pass --backend-schema=two")
		two := options
		two.Flags = []string{"--backend-schema=two"}
		onServer(t, two, wanted)
		options.Dir = t.TempDir()
		harness.Start(t, options) // a second cluster beside one that is in service
	})
	t.Run("the default file", func(t *testing.T) {
		dir, data := t.TempDir(), t.TempDir()
		t.Chdir(dir)
		options := withEndpoint(t, dir, "sqlite://")
		options.Flags = []string{"--data-dir=" + data}
		harness.Must(t, harness.Start(t, options).Stop())
		harness.Must(t, os.Mkdir("db", 0o700))
		mustMigrate(t, snapshot, "sqlite://")
		expectNoStart(t, options, "name the file to serve")
		t.Setenv("ETCD_DATA_DIR", data)
		expectFailure(t, snapshot, "sqlite://", "both exist")
	})
	t.Run("search_path in options", func(t *testing.T) {
		url := harness.KinePostgres(newDatabase(t)) + "&options=-csearch_path%3Da"
		options := withBackendURL(t, url)
		expectFailure(t, snapshot, url, "pass --backend-schema")
		expectNoStart(t, options, "pass --backend-schema")
		mustMigrate(t, snapshot, url, "--backend-schema=keelson") // where earlier releases wrote
		mustMigrate(t, url, "snapshot:"+t.TempDir()+"/copy.db")
		s := harness.Start(t, options)
		harness.Must(t, s.AwaitLog("does not separate clusters", limit))
		harness.Must(t, s.Stop())
		onServer(t, options, wanted)
	})
	t.Run("kine's search_path and another schema", func(t *testing.T) {
		url := harness.KinePostgres(newDatabase(t))
		query(t, harness.DatabaseOf(url), "CREATE SCHEMA k3s AUTHORIZATION keelson; CREATE TABLE k3s.kine (id integer)")
		mustMigrate(t, snapshot, url)
		options := withBackendURL(t, url+"&search_path=k3s")
		expectNoStart(t, options, "the URL's search_path; there is a store in keelson")
		onServer(t, withBackendURL(t, url+"&options=-csearch_path%3Dk3s"), wanted)
		expectNoStart(t, options, "pass --backend-schema=keelson") // also once the copy has been served
		options.Flags = []string{"--backend-schema=keelson"}
		onServer(t, options, wanted)
	})
	t.Run("a default database of another role", func(t *testing.T) {
		p := harness.StartPostgres(t)
		for _, statement := range []string{"CREATE ROLE plain LOGIN PASSWORD 'p'", "CREATE DATABASE kubernetes", "CREATE DATABASE plain OWNER plain"} {
			harness.MustValue(p.Exec("postgres", statement))(t)
		}
		url := p.URL("") + "&user=plain&password=p"
		mustMigrate(t, snapshot, url)
		onServer(t, withBackendURL(t, url), wanted)
	})
	t.Run("another default database", func(t *testing.T) {
		p := harness.StartPostgres(t)
		for _, name := range []string{"kubernetes", "keelson"} {
			harness.MustValue(p.Exec("postgres", "CREATE DATABASE "+name+" OWNER keelson"))(t)
		}
		url := p.URL("")
		mustMigrate(t, snapshot, url)
		expectNoStart(t, withBackendURL(t, url), "/kubernetes")
		onServer(t, withEndpoint(t, t.TempDir(), url), wanted)
		mustMigrate(t, snapshot, url+"&dbname=keelson")
		onServer(t, withBackendURL(t, url), wanted)
		expectFailure(t, url, "native:"+t.TempDir(), "both have a store")
	})
}
