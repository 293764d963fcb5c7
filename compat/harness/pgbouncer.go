package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Pooler is a PgBouncer that runs.
type Pooler struct {
	Port    int
	process *process
	server  *PostgresServer
}

// Pause lets its clients wait, and closes its connections to the server, until Resume: so they outlive a
// planned switchover.
func (p *Pooler) Pause(t testing.TB) {
	t.Helper()
	p.process.signal(syscall.SIGUSR1)
	Await(t, "PgBouncer closes its server connections", func() bool {
		return MustValue(p.server.Exec("postgres", "SELECT count(*) FROM pg_stat_activity WHERE usename = '"+postgresRole+"'"))(t) == "0"
	})
}

// Resume ends Pause.
func (p *Pooler) Resume() { p.process.signal(syscall.SIGUSR2) }

// StartPgBouncer puts a real pooler before a PostgreSQL, in one of its pool modes, with as many server
// connections for all clients together.
func StartPgBouncer(t testing.TB, p *PostgresServer, mode string, servers int) *Pooler {
	t.Helper()
	pooler, err := startPgBouncer(t, p, mode, servers)
	Must(t, err)
	return pooler
}

func startPgBouncer(t testing.TB, p *PostgresServer, mode string, servers int) (*Pooler, error) {
	path := os.Getenv("KEELSON_PGBOUNCER")
	if path == "" {
		path = "/usr/sbin/pgbouncer"
	}
	binary, err := executable(path, "install the package pgbouncer")
	if err != nil {
		return nil, err
	}
	port, err := FreePort()
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp(p.Folder, "pooler-")
	if err != nil {
		return nil, err
	}
	users, config := filepath.Join(folder, "users"), filepath.Join(folder, "ini")
	files := map[string]string{
		users: fmt.Sprintf("%q %q\n", postgresRole, postgresPassword),
		config: fmt.Sprintf("[databases]\n* = host=127.0.0.1 port=%d\n[pgbouncer]\nlisten_addr=127.0.0.1\nlisten_port=%d\n"+
			"unix_socket_dir=\nauth_type=plain\nauth_file=%s\npool_mode=%s\ndefault_pool_size=%d\n",
			p.Port, port, users, mode, servers),
	}
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	if p.user != nil { // it refuses to be root, too
		for _, name := range []string{folder, users, config} {
			if err := os.Chown(name, int(p.user.Uid), int(p.user.Gid)); err != nil {
				return nil, err
			}
		}
	}
	log := filepath.Join(folder, "log")
	pooler, err := startAs(p.user, []string{binary, config}, nil, log)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() {
		_ = pooler.command.Process.Kill()
		pooler.ended(5 * time.Second)
	})
	if err := pooler.waitFor("process up", Timeout); err != nil {
		text, _ := os.ReadFile(log)
		return nil, fmt.Errorf("harness: PgBouncer: %w\n%s", err, text)
	}
	return &Pooler{port, pooler, p}, nil
}
