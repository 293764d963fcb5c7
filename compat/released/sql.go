package released

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"keelson/compat/harness"
)

const schema = "keelson"

// fence is what newer dump tools write for their clients, and older clients do not know.
var fence = regexp.MustCompile(`(?m)^(\\(un)?restrict |/\*M?!999999).*\n`)

func (s Store) dump(server *harness.Server, release string) error {
	database, err := harness.SharedDatabase(s.Kind)
	if err != nil {
		return err
	}
	dump, err := database.Dump(harness.DatabaseOf(server.Database), schema)
	if err != nil {
		return err
	}
	file := filepath.Join(release, s.Name+".sql")
	if err := os.WriteFile(file, fence.ReplaceAll([]byte(dump), nil), 0o644); err != nil {
		return err
	}
	return run("xz", "--force", file)
}

const positionFile = "sql_position.json"

// SavePosition copies the position file of an instance that was stopped into the release's folder.
func (s Store) SavePosition(server *harness.Server, release string) error {
	return run("cp", "--no-preserve=mode", filepath.Join(server.DataDir, positionFile), filepath.Join(release, s.Name+"."+positionFile))
}

// restorePosition puts the release's position file, if it has one, into the data directory below folder.
func (s Store) restorePosition(release, folder string) error {
	file := filepath.Join(release, s.Name+"."+positionFile)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return run("install", "-D", "--mode=600", file, filepath.Join(folder, "data", positionFile))
}

// load reads the dump into a new database, and returns its URL.
func (s Store) load(release string) (string, error) {
	dump, err := exec.Command("xz", "--decompress", "--stdout", filepath.Join(release, s.Name+".sql.xz")).Output()
	if err != nil {
		return "", err
	}
	database, err := harness.SharedDatabase(s.Kind)
	if err != nil {
		return "", err
	}
	url, err := database.CreateDatabase()
	if err != nil {
		return "", err
	}
	name := harness.DatabaseOf(url)
	postgres, ok := database.(*harness.PostgresServer)
	if !ok {
		_, err = database.Exec(name, string(dump))
		return url, err
	}
	if _, err = postgres.Exec(name, "CREATE SCHEMA "+schema+" AUTHORIZATION keelson"); err != nil {
		return "", err
	}
	return url, postgres.Load(name, schema, string(dump), true)
}

func sqliteFile(folder string) string { return filepath.Join(folder, "data", "keelson.sqlite") }

// ForgetServer clears the identity of the database server in an unpacked SQL store, and keeps the rest of that record.
// Otherwise the store counts as restored, and a revision bump compacts the history that is to be compared.
func ForgetServer(options harness.Options) error {
	const (
		where    = " WHERE bucket = 'server'"
		identity = `'"server":"[^"]*"', '"server":""'`
	)
	if options.Kind == harness.SQLite {
		return run("python3", "-c", "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])", sqliteFile(options.Dir),
			"UPDATE etcd_rows SET value = CAST(json_set(CAST(value AS TEXT), '$.server', '') AS BLOB)"+where)
	}
	statement := "UPDATE keelson_etcd_rows SET value = REGEXP_REPLACE(value, " + identity + ")"
	if options.Kind == harness.Postgres {
		statement = "UPDATE keelson.etcd_rows SET value = convert_to(regexp_replace(convert_from(value, 'UTF8'), " + identity + "), 'UTF8')"
	}
	database, err := harness.SharedDatabase(options.Kind)
	if err == nil {
		_, err = database.Exec(harness.DatabaseOf(options.Database), statement+where)
	}
	return err
}

// Bump stops the server and appends a revision bump to its log, which no server has applied then.
func Bump(s *harness.Server) error {
	url := s.Database
	if s.Kind == harness.SQLite {
		url = "sqlite://" + sqliteFile(s.Dir)
	}
	if err := s.Stop(); err != nil {
		return err
	}
	return run(s.Binary, "bump-revision", "--by=1000000000", "--backend-url="+url)
}
