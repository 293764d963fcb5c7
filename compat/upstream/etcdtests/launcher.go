package etcdtests

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/upstream/netns"
	"keelson/compat/upstream/suite"
)

const (
	lastRelease = "etcd-3.6"
	// Some tests wait forever for a log line.
	testTimeout     = 3 * time.Minute
	slowTestTimeout = 15 * time.Minute
)

//go:embed wrapper.sh
var wrapper []byte

// launchFunc runs one top-level test without the subtests in `skip`.
type launchFunc func(ctx context.Context, name string, skip []string) execution

// execution is what one process of the test binary did.
type execution struct {
	output        string
	startedServer bool
	err           error // nil if it exited with status 0
}

// launcher starts the test binary of one package for one backend. launch is safe for concurrent use.
type launcher struct {
	config   suite.Config
	binary   string
	isolated bool
	links    map[string]string // symbolic links in each test's directory, and their targets
	settings string            // for wrapper.sh
	server   harness.Database
}

func newLauncher(ctx context.Context, p testPackage, config suite.Config, isolated bool) (*launcher, error) {
	source, err := builder.ModuleDir(ctx, "etcd_tests", "go.etcd.io/etcd/tests/v3")
	// The tests change their working directory.
	absolute := func(path string, lookupErr error) string {
		path, absErr := filepath.Abs(path)
		err = errors.Join(err, lookupErr, absErr)
		return path
	}
	tools := map[string]string{}
	for _, name := range p.Tools(config.Store.Kind) {
		tools[name] = absolute(harness.Tool(name))
	}
	server, flags, commandErr := config.Store.Command()
	server = absolute(server, commandErr)
	script := filepath.Join(config.WorkDir, "wrapper.sh")
	if err = errors.Join(err, os.WriteFile(script, wrapper, 0o755)); err != nil {
		return nil, err
	}
	l := &launcher{config: config, binary: tools[p.binary()], isolated: isolated, links: map[string]string{
		"fixtures": filepath.Join(source, "fixtures"),
		"etcd":     script, "etcdctl": tools["etcdctl"], "etcdutl": tools["etcdutl"],
	}}
	if path, offered := tools[lastRelease]; offered {
		l.links["etcd-last-release"] = path
	}
	database := ""
	if config.Store.Kind.Remote() {
		if database, err = l.startDatabase(); err != nil {
			l.close()
			return nil, err
		}
	}
	l.settings = fmt.Sprintf("%s\n%s\n%s\n%s\n%t\n", server, tools["etcd"], config.Store.Kind, database, p.instances)
	for _, flag := range flags {
		l.settings += flag + "\n"
	}
	return l, nil
}

// startDatabase returns a URL with a Unix socket, which is reachable from every network namespace.
func (l *launcher) startDatabase() (url string, err error) {
	server, err := harness.NewDatabase(l.config.Store.Kind)
	if err != nil {
		return "", err
	}
	l.server = server
	url, err = server.CreateDatabase()
	if mysql, ok := server.(*harness.MySQLServer); ok {
		return strings.Replace(url, fmt.Sprintf("tcp(127.0.0.1:%d)", mysql.Port), "unix("+mysql.Socket()+")", 1), err
	}
	return url + "&host=" + server.Directory(), err
}

func (l *launcher) close() {
	if l.server != nil {
		l.server.Remove()
	}
}

// list returns the names of all top-level tests.
func (l *launcher) list(ctx context.Context) ([]string, error) {
	output, err := exec.CommandContext(ctx, l.binary, "-test.list=^Test").Output()
	if err != nil {
		return nil, fmt.Errorf("cannot list the tests of %s: %w", l.binary, err)
	}
	return strings.Fields(string(output)), nil
}

func (l *launcher) launch(ctx context.Context, name string, skip []string) execution {
	dir, err := os.MkdirTemp(l.config.WorkDir, "")
	if err != nil {
		return execution{err: err}
	}
	defer os.RemoveAll(dir)
	if err := l.populate(dir); err != nil {
		return execution{err: err}
	}
	log, err := os.OpenFile(filepath.Join(l.config.LogDir, name+".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return execution{err: err}
	}
	defer log.Close()

	timeout := testTimeout
	if slow.has(name) || runAlone.has(name) {
		timeout = slowTestTimeout
	}
	// The test binary's own timeout comes first, because it prints where the test is stuck.
	ctx, cancel := context.WithTimeout(ctx, timeout+time.Minute)
	defer cancel()
	command := l.command(ctx, "-test.v", "-test.timeout="+timeout.String(), "-test.run="+exactly(name),
		"-test.skip="+exactly(skip...), "-bin-dir="+dir)
	command.Dir = filepath.Join(dir, "cwd")
	// The user's ETCD_* and ETCDCTL_* variables would reach the servers and clients.
	command.Env = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + dir}
	if l.config.Quick {
		command.Env = append(command.Env, "E2E_TEST_MINIMAL=true", "ETCD_BCRYPT_COST=4")
	}
	var output bytes.Buffer
	command.Stdout = io.MultiWriter(&output, log)
	command.Stderr = command.Stdout
	err = netns.Run(command)
	// Some tests signal a process without waiting for it. The test binary then finds a goroutine of its own still
	// running at exit, with etcd too; upstream, the tests that follow give it time.
	if bytes.Contains(output.Bytes(), []byte("\nPASS\nUnexpected goroutines running after all test(s).")) {
		err = nil
	}
	_, notStarted := os.Stat(filepath.Join(dir, "started"))
	return execution{output: output.String(), startedServer: notStarted == nil, err: err}
}

// populate lays out a test's directory. The tests look for certificates in "../fixtures".
func (l *launcher) populate(dir string) error {
	err := errors.Join(os.Mkdir(filepath.Join(dir, "cwd"), 0o700),
		os.WriteFile(filepath.Join(dir, "settings"), []byte(l.settings), 0o600))
	for name, target := range l.links {
		err = errors.Join(err, os.Symlink(target, filepath.Join(dir, name)))
	}
	return err
}

func (l *launcher) command(ctx context.Context, arguments ...string) *exec.Cmd {
	if l.isolated {
		return netns.Command(ctx, l.binary, arguments...)
	}
	// Each child of the test binary runs on a pseudo-terminal, and gets SIGHUP when the binary exits.
	command := exec.CommandContext(ctx, l.binary, arguments...)
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return command
}

// exactly returns the pattern for -test.run or -test.skip that matches these tests and their subtests.
func exactly(names ...string) string {
	patterns := make([]string, len(names))
	for i, name := range names {
		patterns[i] = "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	}
	return strings.Join(patterns, "|")
}
