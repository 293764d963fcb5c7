package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// MySQLServer is one real MariaDB, or with KEELSON_MYSQL=oracle one MySQL, in a folder of its own and on a loopback port.
// It syncs what it commits. Start, Stop and Kill are not safe for concurrent use; everything else is.
type MySQLServer struct {
	Port    int
	Folder  string
	Options []string // of its next start, after those that all have

	binary    string
	user      *syscall.Credential // nil: the tests' own
	process   *process
	databases atomic.Int64
}

const (
	mysqlUser   = "keelson:s3cret"
	mysqlAdvice = "install the package mariadb-server"
)

// OracleMySQL is whether the tests run MySQL instead of MariaDB.
func OracleMySQL() bool { return os.Getenv("KEELSON_MYSQL") == "oracle" }

func mysqlBinary() (string, error) {
	if !OracleMySQL() {
		return executable("/usr/sbin/mariadbd", mysqlAdvice)
	}
	if out, err := exec.Command(filepath.Join(Root(), "compat/tools/mysql/install")).CombinedOutput(); err != nil {
		return "", fmt.Errorf("harness: cannot install MySQL: %w\n%s", err, out)
	}
	return filepath.Join(Root(), "compat/bin/mysql/bin/mysqld"), nil
}

// emptyMySQL has a folder and a port, and no data yet.
func emptyMySQL(options []string) (m *MySQLServer, err error) {
	m = &MySQLServer{Options: options}
	if m.binary, err = mysqlBinary(); err != nil {
		return nil, err
	}
	if m.Port, err = FreePort(); err != nil {
		return nil, err
	}
	m.Folder, err = os.MkdirTemp("", "keelson-mysql-")
	// Galera's state transfer uses rsync, which cannot write to the files of root.
	if err == nil && slices.Contains(options, galeraOn) {
		m.user, err = serviceUser("mysql")
	}
	if err == nil && m.user != nil {
		err = os.Chown(m.Folder, int(m.user.Uid), int(m.user.Gid))
	}
	return m, err
}

// NewMySQL creates a server and starts it. Remove ends it.
func NewMySQL(options ...string) (*MySQLServer, error) {
	m, err := emptyMySQL(options)
	if err != nil {
		return nil, err
	}
	if err = m.initialize(); err == nil {
		err = m.Start()
	}
	// A Galera node accepts connections a moment before it accepts statements.
	if err == nil && slices.Contains(options, galeraOn) {
		err = Poll(Timeout, func() error { return GaleraIsWhole([]*MySQLServer{m}) })
	}
	if err == nil {
		_, err = m.Exec("mysql", "CREATE USER keelson IDENTIFIED BY 's3cret'; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, "+
			"ALTER, INDEX, CREATE VIEW ON `k%`.* TO keelson")
	}
	if err != nil {
		m.Remove()
		return nil, err
	}
	return m, nil
}

// StartMySQL is a server of the test's own.
func StartMySQL(t testing.TB, options ...string) *MySQLServer {
	t.Helper()
	return RemoveAtCleanup(t, MustValue(NewMySQL(options...))(t))
}

func (m *MySQLServer) path(name string) string { return filepath.Join(m.Folder, name) }

// Socket is the path of its Unix socket.
func (m *MySQLServer) Socket() string { return m.path("socket") }

// Directory holds all its files.
func (m *MySQLServer) Directory() string { return m.Folder }

func (m *MySQLServer) storageOptions() []string {
	options := []string{"--no-defaults", "--datadir=" + m.path("data"), "--tmpdir=" + m.Folder, "--innodb-buffer-pool-size=64M"}
	if os.Getuid() == 0 && m.user == nil {
		options = append(options, "--user=root")
	}
	return options
}

func (m *MySQLServer) initialize() error {
	command := exec.Command("mariadb-install-db", append(m.storageOptions(), "--auth-root-authentication-method=normal",
		"--skip-test-db", "--skip-name-resolve", "--innodb-flush-log-at-trx-commit=0", "--debug-no-sync")...)
	if OracleMySQL() {
		command = exec.Command(m.binary, append(m.storageOptions(), "--initialize-insecure")...)
	}
	command.SysProcAttr, command.Dir = &syscall.SysProcAttr{Credential: m.user}, m.Folder
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("harness: %s: %w\n%s", command.Path, err, out)
	}
	return nil
}

// Start runs the server on its folder (again) and waits until it is ready.
func (m *MySQLServer) Start() error {
	if m.process != nil {
		return errors.New("harness: the database already runs")
	}
	arguments := slices.Concat([]string{m.binary}, m.storageOptions(), []string{fmt.Sprint("--port=", m.Port),
		fmt.Sprint("--server-id=", m.Port), "--bind-address=127.0.0.1", "--socket=" + m.Socket(), "--pid-file=" + m.path("pid"),
		"--skip-name-resolve", "--max-connections=300", "--sync-binlog=1"})
	if OracleMySQL() {
		arguments = append(arguments, "--mysqlx=OFF", "--performance-schema=OFF")
	}
	started, err := startAs(m.user, slices.Concat([]string{"env", "--chdir=" + m.Folder}, arguments, m.Options), nil, m.path("log"))
	if err != nil {
		return err
	}
	m.process = started
	if err := started.waitFor(": ready for connections", 2*Timeout); err != nil {
		m.Kill()
		return fmt.Errorf("harness: %s: %w\n%s", m.binary, err, m.LogTail(3000))
	}
	return nil
}

// Stop shuts the server down cleanly.
func (m *MySQLServer) Stop() error {
	if m.process == nil {
		return nil
	}
	defer m.Kill()
	m.process.signal(syscall.SIGTERM)
	return Expect(m.process.ended(Timeout), "harness: the database did not end within %s", Timeout)
}

// Kill ends it by SIGKILL.
func (m *MySQLServer) Kill() {
	if m.process != nil {
		m.process.signal(syscall.SIGKILL)
		m.process.ended(Timeout)
		m.process = nil
	}
}

// Restart stops and starts it.
func (m *MySQLServer) Restart() error { return errors.Join(m.Stop(), m.Start()) }

// Pause stops it where it is.
func (m *MySQLServer) Pause() { m.process.signal(syscall.SIGSTOP) }

// Resume ends a Pause.
func (m *MySQLServer) Resume() { m.process.signal(syscall.SIGCONT) }

// Pid is its process id.
func (m *MySQLServer) Pid() int { return m.process.command.Process.Pid }

// Remove ends it and removes its folder.
func (m *MySQLServer) Remove() {
	m.Kill()
	_ = os.RemoveAll(m.Folder)
}

// CreateDatabase makes an empty database and returns its URL.
func (m *MySQLServer) CreateDatabase() (string, error) {
	name := fmt.Sprint("k", m.databases.Add(1))
	_, err := m.Exec("mysql", "CREATE DATABASE "+name)
	return m.URLVia(m.Port, name), err
}

// URLVia is the URL of a database behind a port. kine accepts it too.
func (m *MySQLServer) URLVia(port int, database string) string { return MySQLURL(database, port) }

// MySQLURL names one or more servers.
func MySQLURL(database string, ports ...int) string {
	var addresses []string
	for _, port := range ports {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
	}
	return fmt.Sprintf("mysql://%s@tcp(%s)/%s?tls=false", mysqlUser, strings.Join(addresses, ","), database)
}

// NewProxy forwards a free port to the server.
func (m *MySQLServer) NewProxy() (*Proxy, error) { return newProxy(m.Port, true) }

func (m *MySQLServer) client(program, input string, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// Since 11.4, the client requires TLS by default, even on a socket.
	options := []string{"--no-defaults", "--skip-ssl", "--user=root", "--socket=" + m.Socket()}
	command := exec.CommandContext(ctx, program, append(options, arguments...)...)
	command.Stdin = strings.NewReader(input)
	out, err := command.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("harness: %s %.200s: %w: %s", program, input, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// Exec runs SQL as the superuser and returns the rows, with tabs between the columns.
func (m *MySQLServer) Exec(database, sql string) (string, error) {
	return m.client("mariadb", sql, "--batch", "--skip-column-names", database)
}

var hexLiteral = regexp.MustCompile(`0x[0-9A-F]+`)

// Dump returns the whole database as SQL text, which Exec can load.
func (m *MySQLServer) Dump(database, _ string) (string, error) {
	text, err := m.client("mariadb-dump", "", "--single-transaction", "--hex-blob", database)
	return hexLiteral.ReplaceAllStringFunc(text, strings.ToLower), err
}

// LogTail is the last `limit` bytes of its log.
func (m *MySQLServer) LogTail(limit int) string {
	text, err := os.ReadFile(m.path("log"))
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-limit):])
}

// UseTLS restarts the server with a certificate. Its user then needs a client certificate.
func (m *MySQLServer) UseTLS(files *TLS) error {
	m.Options = append(m.Options, "--ssl-ca="+files.CAFile, "--ssl-cert="+files.ServerCert, "--ssl-key="+files.ServerKey)
	_, err := m.Exec("mysql", "ALTER USER keelson REQUIRE X509")
	return errors.Join(err, m.Restart())
}
