package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// PostgresServer is one real PostgreSQL in a folder of its own, on a loopback port and a socket in that
// folder. It syncs what it commits, as in production. Start, Stop, Kill, Pause and Resume are not safe
// for concurrent use; everything else is.
type PostgresServer struct {
	Port      int
	LogFile   string
	Folder    string
	user      *syscall.Credential // nil: the tests' own
	process   *process
	databases atomic.Int64
	settings  []string // beside those that all have
}

// The role that owns the databases of the tests, with no other right.
const (
	postgresRole     = "keelson"
	postgresPassword = "s3cret"
	postgresReady    = "database system is ready to accept" // connections, or those that only read
)

const postgresAdvice = "install the package postgresql, or set KEELSON_POSTGRES"

// PostgresBin is the directory of PostgreSQL's programs: KEELSON_POSTGRES, or the newest server that Debian has installed.
func PostgresBin() (string, error) {
	if folder := os.Getenv("KEELSON_POSTGRES"); folder != "" {
		return folder, nil
	}
	return newestPostgres("/usr/lib/postgresql")
}

// newestPostgres looks for the server, because a client package of another version also creates a bin directory.
func newestPostgres(root string) (string, error) {
	servers, _ := filepath.Glob(filepath.Join(root, "*", "bin", "postgres")) // fails only for a malformed pattern
	if len(servers) == 0 {
		return "", fmt.Errorf("harness: no PostgreSQL server in %s (%s)", root, postgresAdvice)
	}
	major := func(server string) float64 {
		version, _ := strconv.ParseFloat(filepath.Base(filepath.Dir(filepath.Dir(server))), 64)
		return version
	}
	return filepath.Dir(slices.MaxFunc(servers, func(a, b string) int { return cmp.Compare(major(a), major(b)) })), nil
}

func pgTool(name string) (string, error) {
	folder, err := PostgresBin()
	if err != nil {
		return "", err
	}
	return executable(filepath.Join(folder, name), postgresAdvice)
}

// serviceUser is who runs a database that cannot run as root; nil for the tests' own user.
func serviceUser(name string) (*syscall.Credential, error) {
	if os.Getuid() != 0 {
		return nil, nil
	}
	account, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	uid, err := strconv.ParseUint(account.Uid, 10, 32)
	if err != nil {
		return nil, err
	}
	gid, err := strconv.ParseUint(account.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, err
}

// emptyPostgres has a folder, and no data yet.
func emptyPostgres(port int) (*PostgresServer, error) {
	folder, err := os.MkdirTemp("", "keelson-pg-")
	if err != nil {
		return nil, err
	}
	p := &PostgresServer{Port: port, Folder: folder, LogFile: filepath.Join(folder, "log")}
	if p.user, err = serviceUser("postgres"); err == nil && p.user != nil {
		// By its group, a server in the sandbox reaches the socket, although it lacks root's capabilities.
		err = errors.Join(os.Chown(folder, int(p.user.Uid), os.Getgid()), os.Chmod(folder, 0o710))
	}
	if err != nil {
		p.Remove()
		return nil, err
	}
	return p, nil
}

// NewPostgres makes a database server and starts it. Remove ends it.
func NewPostgres() (*PostgresServer, error) {
	port, err := FreePort()
	if err != nil {
		return nil, err
	}
	p, err := emptyPostgres(port)
	if err != nil {
		return nil, err
	}
	if err = p.initialise(); err == nil {
		err = p.Start()
	}
	if err == nil {
		_, err = p.Exec("postgres", fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", postgresRole, postgresPassword))
	}
	if err != nil {
		p.Remove()
		return nil, err
	}
	return p, nil
}

func (p *PostgresServer) initialise() error {
	initdb, err := pgTool("initdb")
	if err != nil {
		return err
	}
	command := exec.Command(initdb, "--pgdata="+p.data(), "--username=postgres", "--auth-local=trust",
		"--auth-host=scram-sha-256", "--encoding=UTF8", "--locale=C", "--no-sync")
	command.SysProcAttr = &syscall.SysProcAttr{Credential: p.user}
	command.Dir = p.Folder
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("harness: initdb: %w\n%s", err, out)
	}
	return nil
}

func (p *PostgresServer) data() string { return filepath.Join(p.Folder, "data") }

// Start runs the database on its folder (again) and waits until it is ready.
func (p *PostgresServer) Start() error {
	if p.process != nil {
		return errors.New("harness: PostgreSQL already runs")
	}
	binary, err := pgTool("postgres")
	if err != nil {
		return err
	}
	arguments := []string{binary, "-D", p.data(), "-p", strconv.Itoa(p.Port), "-k", p.Folder}
	for _, setting := range []string{"listen_addresses=127.0.0.1", "shared_buffers=32MB", "max_connections=200",
		"max_wal_size=128MB", "timezone=UTC", "log_timezone=UTC", "logging_collector=off"} {
		arguments = append(arguments, "-c", setting)
	}
	for _, setting := range p.settings {
		arguments = append(arguments, "-c", setting)
	}
	started, err := startAs(p.user, arguments, []string{"LC_ALL=C"}, p.LogFile)
	if err != nil {
		return err
	}
	p.process = started
	if err := started.waitFor(postgresReady, Timeout); err != nil {
		p.Kill()
		return fmt.Errorf("harness: PostgreSQL: %w\n%s", err, p.LogTail(3000))
	}
	return nil
}

// UseTLS starts it again with a certificate; who comes by TCP without TLS is then refused.
func (p *PostgresServer) UseTLS(files *TLS) error {
	for name, from := range map[string]string{"server.pem": files.ServerCert, "server.key": files.ServerKey, "ca.pem": files.CAFile} {
		to := filepath.Join(p.Folder, name)
		text, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(to, text, 0o600)
		}
		if err == nil && p.user != nil {
			err = os.Chown(to, int(p.user.Uid), int(p.user.Gid))
		}
		if err != nil {
			return err
		}
	}
	p.settings = append(p.settings, "ssl=on", "ssl_cert_file="+filepath.Join(p.Folder, "server.pem"),
		"ssl_key_file="+filepath.Join(p.Folder, "server.key"), "ssl_ca_file="+filepath.Join(p.Folder, "ca.pem"))
	rules := "local all all trust\nhostssl all all all scram-sha-256 clientcert=verify-ca\n"
	if err := os.WriteFile(filepath.Join(p.data(), "pg_hba.conf"), []byte(rules), 0o600); err != nil {
		return err
	}
	return p.Restart()
}

// Stop ends it in the fast way: connections are closed, what is committed is written.
func (p *PostgresServer) Stop() error {
	if p.process == nil {
		return nil
	}
	p.process.signal(syscall.SIGINT)
	if p.process.ended(30 * time.Second) {
		p.process = nil
		return nil
	}
	p.Kill()
	return errors.New("harness: PostgreSQL did not end within 30 s")
}

// children gives the processes that the postmaster has started and that run.
func (p *PostgresServer) children() (out []int) {
	pid := p.process.command.Process.Pid
	listed, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		return nil
	}
	for _, word := range strings.Fields(string(listed)) {
		if child, err := strconv.Atoi(word); err == nil {
			out = append(out, child)
		}
	}
	return out
}

// all gives the postmaster and its children, after stopping the former: there are no more of them then.
func (p *PostgresServer) all() []int {
	p.process.signal(syscall.SIGSTOP)
	return append([]int{p.process.command.Process.Pid}, p.children()...)
}

// Pid is the postmaster's process id.
func (p *PostgresServer) Pid() int { return p.process.command.Process.Pid }

func (p *PostgresServer) signalAll(signal syscall.Signal) {
	for _, pid := range p.all() {
		_ = syscall.Kill(pid, signal)
	}
}

// Kill ends all of its processes by SIGKILL, as a crash of the machine would, but for the page cache.
func (p *PostgresServer) Kill() {
	if p.process == nil {
		return
	}
	children := p.all()[1:]
	p.signalAll(syscall.SIGKILL)
	p.process.ended(20 * time.Second)
	p.process = nil
	for _, pid := range children { // they hold the shared memory, without which no new one starts
		_ = Poll(Timeout, func() error { return Expect(!alive(pid), "alive") }) // if one stays, the next Start fails
	}
}

// alive tells whether a process still holds anything: a zombie does not.
func alive(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	return !strings.HasPrefix(rest, "Z")
}

// Pause stops all of its processes where they are; Resume lets them go on.
func (p *PostgresServer) Pause()  { p.signalAll(syscall.SIGSTOP) }
func (p *PostgresServer) Resume() { p.signalAll(syscall.SIGCONT) }

// Restart stops and starts it.
func (p *PostgresServer) Restart() error {
	if err := p.Stop(); err != nil {
		return err
	}
	return p.Start()
}

// Demote makes it a standby that hears from nobody, as after a switchover to another server; Promote ends
// that.
func (p *PostgresServer) Demote() error {
	if err := p.Stop(); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(p.data(), "standby.signal"), nil, 0o644); err != nil {
		return err
	}
	return p.Start()
}

// Promote lets a standby be written to, at once.
func (p *PostgresServer) Promote() error {
	_, err := p.Exec("postgres", "SELECT pg_promote()")
	return err
}

// Backup stops it, copies its files and starts it again; Restore puts them back in the same way, as after
// a failover to a copy that lacks the last commits.
func (p *PostgresServer) Backup() error {
	if err := p.Stop(); err != nil {
		return err
	}
	if err := p.copyFiles(p.data(), p.backup()); err != nil {
		return err
	}
	return p.Start()
}

// Copy gives another server with the same files on a port, as a replica is that was promoted. Remove ends
// it.
func (p *PostgresServer) Copy(port int) (*PostgresServer, error) {
	other, err := emptyPostgres(port)
	if err != nil {
		return nil, err
	}
	if err = p.Stop(); err == nil {
		err = p.copyFiles(p.data(), other.data())
	}
	if err = errors.Join(err, p.Start()); err == nil {
		err = other.Start()
	}
	if err != nil {
		other.Remove()
	}
	return other, err
}

// Standby gives another server that follows this one and answers reads only, until Promote. Remove ends it.
func (p *PostgresServer) Standby() (*PostgresServer, error) {
	basebackup, err := pgTool("pg_basebackup")
	if err != nil {
		return nil, err
	}
	port, err := FreePort()
	if err != nil {
		return nil, err
	}
	other, err := emptyPostgres(port)
	if err != nil {
		return nil, err
	}
	command := exec.Command(basebackup, "--host="+p.Folder, "--port="+strconv.Itoa(p.Port), "--username=postgres",
		"--pgdata="+other.data(), "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	command.SysProcAttr = &syscall.SysProcAttr{Credential: p.user}
	command.Dir = other.Folder
	if out, err := command.CombinedOutput(); err != nil {
		other.Remove()
		return nil, fmt.Errorf("harness: pg_basebackup: %w\n%s", err, out)
	}
	if err := other.Start(); err != nil {
		other.Remove()
		return nil, err
	}
	return other, nil
}

// Restore goes back to the last Backup.
func (p *PostgresServer) Restore() error {
	if err := p.Stop(); err != nil {
		return err
	}
	if err := p.copyFiles(p.backup(), p.data()); err != nil {
		return err
	}
	return p.Start()
}

func (p *PostgresServer) backup() string { return filepath.Join(p.Folder, "backup") }

// copyFiles keeps owners and rights.
func (p *PostgresServer) copyFiles(from, to string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("harness: cp: %w: %s", err, out)
	}
	return nil
}

// Dump gives a schema of a database as SQL text, and Load runs such text as the owner.
func (p *PostgresServer) Dump(database, schema string) (string, error) {
	dump, err := pgTool("pg_dump")
	if err != nil {
		return "", err
	}
	out, err := exec.Command(dump, "--schema="+schema, p.URL(database)).Output()
	return string(out), err
}

// Load replaces the schema by what Dump gave, in one transaction or else in one for each statement.
func (p *PostgresServer) Load(database, schema, text string, whole bool) error {
	psql, err := pgTool("psql")
	if err != nil {
		return err
	}
	arguments := []string{"-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", p.URL(database), "-f", "-"}
	if whole {
		arguments = append(arguments, "--single-transaction")
	}
	command := exec.Command(psql, arguments...)
	command.Stdin = strings.NewReader("DROP SCHEMA " + schema + " CASCADE;\n" + text)
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("harness: psql: %w: %s", err, out)
	}
	return nil
}

// Remove ends it and removes its folder.
func (p *PostgresServer) Remove() {
	p.Kill()
	_ = os.RemoveAll(p.Folder)
}

// CreateDatabase makes an empty database and gives the URL for it.
func (p *PostgresServer) CreateDatabase() (string, error) {
	name := fmt.Sprintf("k%d", p.databases.Add(1))
	_, err := p.Exec("postgres", fmt.Sprintf("CREATE DATABASE %s OWNER %s", name, postgresRole))
	return p.URL(name), err
}

// URL is that of a database, by TCP.
func (p *PostgresServer) URL(database string) string { return p.URLVia(p.Port, database) }

// URLVia is that of a database behind another port: that of a Proxy.
func (p *PostgresServer) URLVia(port int, database string) string {
	return fmt.Sprintf("postgres://%s:%s@127.0.0.1:%d/%s?sslmode=disable&gssencmode=disable", postgresRole,
		postgresPassword, port, database)
}

// NewProxy forwards a free port to the server.
func (p *PostgresServer) NewProxy() (*Proxy, error) { return NewProxy(p.Port) }

// Directory holds all its files.
func (p *PostgresServer) Directory() string { return p.Folder }

// DatabaseOf is the name at the end of a URL.
func DatabaseOf(url string) string {
	url, _, _ = strings.Cut(url, "?")
	return url[strings.LastIndex(url, "/")+1:]
}

// Exec runs SQL as the superuser and gives the rows, columns between |.
func (p *PostgresServer) Exec(database, sql string) (string, error) {
	return p.execURL(fmt.Sprintf("host=%s port=%d user=postgres dbname=%s", p.Folder, p.Port, database), sql)
}

func (p *PostgresServer) execURL(url, sql string) (string, error) {
	psql, err := pgTool("psql")
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, psql, "-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-d", url, "-c",
		sql).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("harness: %s: %w: %s", sql, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// LogTail is the last `limit` bytes of its log.
func (p *PostgresServer) LogTail(limit int) string {
	text, err := os.ReadFile(p.LogFile)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-limit):])
}
