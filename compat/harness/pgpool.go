package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

const pgpoolSettings = `backend_clustering_mode = 'streaming_replication'
listen_addresses = '127.0.0.1'
port = %[1]d
socket_dir = '%[2]s'
pcp_listen_addresses = ''
pcp_socket_dir = '%[2]s'
pid_file_name = '%[2]s/pid'
logdir = '%[2]s'
num_init_children = 10
pool_passwd = ''
allow_clear_text_frontend_auth = on
sr_check_user = '%[3]s'
sr_check_password = '%[4]s'
load_balance_mode = %[5]t
backend_hostname0 = '127.0.0.1'
backend_port0 = %[6]d
backend_weight0 = 0
backend_hostname1 = '127.0.0.1'
backend_port1 = %[7]d
backend_weight1 = 1
`

// StartPgpool puts a real Pgpool-II before a primary and its standby, and returns its port. With `balance`, the
// standby gets every statement that may go there.
func StartPgpool(t testing.TB, primary, standby *PostgresServer, balance bool) int {
	t.Helper()
	binary := MustValue(executable("/usr/sbin/pgpool", "install the package pgpool2"))(t)
	port, folder := MustValue(FreePort())(t), MustValue(os.MkdirTemp(primary.Folder, "pgpool-"))(t)
	settings := filepath.Join(folder, "pgpool.conf")
	Must(t, os.WriteFile(settings, fmt.Appendf(nil, pgpoolSettings, port, folder, postgresRole, postgresPassword, balance,
		primary.Port, standby.Port), 0o644))
	if primary.user != nil {
		Must(t, os.Chown(folder, int(primary.user.Uid), int(primary.user.Gid)))
	}
	pool := MustValue(startAs(primary.user, []string{binary, "-n", "-f", settings, "-F", os.DevNull}, nil, filepath.Join(folder, "log")))(t)
	t.Cleanup(func() {
		pool.signal(syscall.SIGINT) // which also ends its children
		pool.ended(Timeout)
	})
	Must(t, pool.waitFor("pgpool-II successfully started", Timeout))
	return port
}
