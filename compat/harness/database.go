package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// Database is a database server of any engine: a PostgresServer or a MySQLServer.
type Database interface {
	// CreateDatabase makes an empty database and returns its URL.
	CreateDatabase() (string, error)
	// URLVia is the URL of a database behind another port.
	URLVia(port int, database string) string
	// Exec runs SQL as the superuser and returns the rows.
	Exec(database, sql string) (string, error)
	// Dump returns Keelson's tables as SQL text, with binary values in lower-case hexadecimal.
	Dump(database, schema string) (string, error)
	// UseTLS restarts the server, which then requires client certificates.
	UseTLS(files *TLS) error
	NewProxy() (*Proxy, error)
	Directory() string
	// Pid is the id of the process from which all others descend. Requires: the server runs.
	Pid() int
	LogTail(limit int) string
	Start() error
	Restart() error
	Kill()
	Pause()
	Resume()
	Remove()
}

// NewDatabase starts a server for a remote backend. Remove ends it.
func NewDatabase(kind Kind) (Database, error) {
	switch kind {
	case Postgres:
		return NewPostgres()
	case MySQL:
		return NewMySQL()
	}
	return nil, fmt.Errorf("harness: %s has no database server", kind)
}

// CheckDatabaseDir names the problems with a TMPDIR that a database server would not.
func CheckDatabaseDir(kind Kind, tempDir string) error {
	const maxLength = 70 // leaves room for the socket below it, whose path has at most 107 bytes
	if len(tempDir) > maxLength {
		return fmt.Errorf("%s is too long for the database's socket", tempDir)
	}
	for dir := tempDir; dir != filepath.Dir(dir) && kind == Postgres && os.Getuid() == 0; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 {
			return fmt.Errorf("%s is closed to the user postgres", dir)
		}
	}
	return nil
}

// StartDatabase is a server of the test's own, which it may stop, kill and pause.
func StartDatabase(t testing.TB, kind Kind) Database {
	t.Helper()
	return RemoveAtCleanup(t, MustValue(NewDatabase(kind))(t))
}

// RemoveAtCleanup removes the server when the test ends. If the test failed, the end of its log is shown.
func RemoveAtCleanup[D Database](t testing.TB, database D) D {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("end of the database's log:\n%s", database.LogTail(3000))
		}
		database.Remove()
	})
	return database
}

// One server of each engine for all tests of a package; each Keelson gets a database of its own.
var shared = struct {
	sync.Mutex
	servers map[Kind]Database
}{servers: map[Kind]Database{}}

// SharedDatabase starts the server at the first call. Packages that use it have Main as their TestMain.
func SharedDatabase(kind Kind) (Database, error) {
	shared.Lock()
	defer shared.Unlock()
	if server, ok := shared.servers[kind]; ok {
		return server, nil
	}
	server, err := NewDatabase(kind)
	if err == nil {
		shared.servers[kind] = server
	}
	return server, err
}

// NewSharedURL creates a database in the shared server.
func NewSharedURL(kind Kind) (string, error) {
	server, err := SharedDatabase(kind)
	if err != nil {
		return "", err
	}
	return server.CreateDatabase()
}

// RemoveShared ends the shared servers; for programs that are no tests.
func RemoveShared() {
	for _, server := range shared.servers {
		server.Remove()
	}
}
