package harness

import (
	"os"
	"testing"
)

// SharedPostgres is SharedDatabase with the methods of PostgreSQL.
func SharedPostgres() (*PostgresServer, error) {
	server, err := SharedDatabase(Postgres)
	if err != nil {
		return nil, err
	}
	return server.(*PostgresServer), nil
}

// Main runs a package's tests and ends what they share.
func Main(m *testing.M) {
	code := m.Run()
	RemoveShared()
	os.Exit(code)
}

// StartPostgres is a PostgreSQL of the test's own, which it may stop, kill and pause.
func StartPostgres(t testing.TB) *PostgresServer {
	t.Helper()
	return RemoveAtCleanup(t, MustValue(NewPostgres())(t))
}
