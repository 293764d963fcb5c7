package harness

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// Kind names what serves.
type Kind string

const (
	// Etcd is the peer, etcd 3.7.4.
	Etcd Kind = "etcd"
	// Native is Keelson with its store on disk.
	Native Kind = "native"
	// SQLite is Keelson with its log in a SQLite file.
	SQLite Kind = "sqlite"
	// Postgres is Keelson with its log in a PostgreSQL: Options.Database, or a new database in the one
	// that the tests of a package share (see SharedPostgres).
	Postgres Kind = "postgres"
	// MySQL is the same in a MySQLServer.
	MySQL Kind = "mysql"
	// Memory is Keelson with the log in memory: it forgets at a restart.
	Memory Kind = "memory"
	// Hostile is Keelson on the hostile log of the tests (tests/hostile): it does all that a log may
	// do and no client may notice, by the seed in KEELSON_SEED. It keeps what it has at a restart.
	Hostile Kind = "hostile"
	// Example is Keelson on the example log of docs/experiments.md (tests/example_log).
	Example Kind = "example"
	// Kine is the peer on SQL, kine 0.17.6; Options.Database is its endpoint.
	Kine Kind = "kine"
	// GRPC is Memory with gRPC C++ as its front end in place of our transport: plaintext, no HTTP.
	GRPC Kind = "grpc"
	// Program is any other server that takes etcd's flags; Options.Binary is its path.
	Program Kind = "program"
)

// Options says how to start a server.
type Options struct {
	Kind  Kind
	Dir   string   // holds data, logs and certificates; must exist and be the caller's own
	Flags []string // appended, so they override the harness's own
	Env   []string // appended to the environment, as NAME=value
	TLS   *TLS     // https for clients when set
	// Name is the member's; default "default".
	Name string
	// Database is the URL of Postgres and MySQL, the endpoint of Kine.
	Database string
	// Binary overrides the path (another build of Keelson).
	Binary string
	// Before is put in front of the command (for example "taskset", "-c", "0").
	Before []string
	// ReadyTimeout bounds one start; default Timeout.
	ReadyTimeout time.Duration
}

// Server is one running server and the folder it works in. It is not safe for concurrent Start, Stop
// and Kill; everything else is.
type Server struct {
	Options
	ClientURL string // what clients dial, with scheme
	PeerURL   string
	DataDir   string
	LogFile   string
	process   *process
	pid       atomic.Int64
	smallDisk bool
}

const readyLine = "ready to serve client requests"

func (s *Server) readyLine() string {
	if s.Kind == Kine {
		return "Kine available at"
	}
	return readyLine
}

// New picks ports and folders and starts the server; it returns once the server says it is ready.
func New(options Options) (*Server, error) {
	var last error
	for range 3 {
		s, err := Prepare(options)
		if err != nil {
			return nil, err
		}
		if last = s.Start(); last == nil {
			return s, nil
		}
		if !strings.Contains(last.Error(), "address already in use") {
			break
		}
	}
	return nil, last
}

// Prepare picks ports and folders and leaves it to the caller to start the server.
func Prepare(options Options) (*Server, error) {
	client, err := FreePort()
	if err != nil {
		return nil, err
	}
	peer, err := FreePort()
	if err != nil {
		return nil, err
	}
	scheme := "http"
	if options.TLS != nil {
		scheme = "https"
	}
	if options.ReadyTimeout == 0 {
		options.ReadyTimeout = Timeout
	}
	if options.Name == "" {
		options.Name = "default"
	}
	if options.Binary == "" {
		options.Binary, err = serverBinary(options.Kind)
	}
	if err == nil && options.Kind.Remote() && options.Database == "" {
		options.Database, err = NewSharedURL(options.Kind)
	}
	return &Server{
		Options:   options,
		ClientURL: fmt.Sprintf("%s://127.0.0.1:%d", scheme, client),
		PeerURL:   fmt.Sprintf("http://127.0.0.1:%d", peer),
		DataDir:   filepath.Join(options.Dir, "data"),
		LogFile:   filepath.Join(options.Dir, string(options.Kind)+".log"),
	}, err
}

func serverBinary(kind Kind) (string, error) {
	switch kind {
	case Etcd:
		return Tool("etcd")
	case Kine:
		return Tool("kine")
	case Hostile:
		return TestBinary("tests/hostile/hostile_server")
	case Example:
		return TestBinary("tests/example_log/example_server")
	case GRPC:
		return TestBinary("tests/grpc_server/grpc_server")
	default:
		return KeelsonBinary()
	}
}

func (s *Server) arguments() []string {
	if s.Kind == Kine {
		return append([]string{"--endpoint=" + s.Database, "--listen-address=" + s.Address(),
			"--metrics-bind-address=0"}, s.Flags...)
	}
	out := []string{
		"--name=" + s.Name, "--data-dir=" + s.DataDir,
		"--listen-client-urls=" + s.ClientURL, "--advertise-client-urls=" + s.ClientURL,
		"--listen-peer-urls=" + s.PeerURL, "--initial-advertise-peer-urls=" + s.PeerURL,
		"--initial-cluster=" + s.Name + "=" + s.PeerURL,
	}
	switch s.Kind {
	case Etcd, Program:
	case Hostile, Example, GRPC: // what sets them apart is built in
		out = append(out, "--backend="+string(Memory))
	default:
		out = append(out, "--backend="+string(s.Kind))
	}
	if s.Kind.Remote() {
		out = append(out, "--backend-url="+s.Database)
	}
	if s.ColdValues() {
		out = append(out, "--value-cache-bytes=1")
	}
	if s.TLS != nil {
		out = append(out, "--cert-file="+s.TLS.ServerCert, "--key-file="+s.TLS.ServerKey)
		if s.TLS.ClientAuth {
			out = append(out, "--client-cert-auth", "--trusted-ca-file="+s.TLS.CAFile)
		}
	}
	return append(out, s.Flags...)
}

// Start runs the server on its folder (again) and waits until it is ready.
func (s *Server) Start() error {
	if s.process != nil {
		return errors.New("harness: already running")
	}
	command := append(append([]string{}, s.Before...), s.Binary)
	if s.Kind == Program { // it may be a script, whose children Kill must end too
		command = append([]string{"setsid"}, command...)
	}
	p, err := start(append(command, s.arguments()...), s.Env, s.LogFile)
	if err != nil {
		return err
	}
	s.process = p
	s.pid.Store(int64(p.command.Process.Pid))
	if s.Kind == Program { // nobody knows what it logs
		p.ignoreLines()
		err = Poll(s.ReadyTimeout, s.probe)
	} else {
		err = p.waitFor(s.readyLine(), s.ReadyTimeout)
	}
	if err != nil {
		s.Kill()
		return fmt.Errorf("harness: %s: %w\n%s", s.Kind, err, s.LogTail(4000))
	}
	return nil
}

// probe reads a key as kube-apiserver's health check does.
func (s *Server) probe() error {
	if s.process.ended(time.Millisecond) {
		return Permanent(fmt.Errorf("ended before it was ready: %s", s.Ending()))
	}
	conn, err := s.Dial()
	if err != nil {
		return Permanent(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	if _, err = pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("/registry/health")}); err != nil {
		return fmt.Errorf("it answers no read at its --listen-client-urls: %w", err)
	}
	return nil
}

// Stop asks the server to end (SIGTERM) and waits; after 20 s it kills, which is an error.
func (s *Server) Stop() error {
	if s.process == nil {
		return nil
	}
	p := s.process
	s.process = nil
	p.signal(syscall.SIGTERM)
	if p.ended(20 * time.Second) {
		return nil
	}
	p.signal(syscall.SIGKILL)
	p.ended(20 * time.Second)
	return fmt.Errorf("harness: %s did not end within 20 s of SIGTERM", s.Kind)
}

// Kill ends the server by SIGKILL and waits until it is gone.
func (s *Server) Kill() {
	if s.process == nil {
		return
	}
	if s.Kind == Program {
		_ = syscall.Kill(-s.Pid(), syscall.SIGKILL) // fails if its process group has ended
	}
	s.process.signal(syscall.SIGKILL)
	s.process.ended(20 * time.Second)
	s.process = nil
}

// Restart stops the server and starts it on the same folder and ports.
func (s *Server) Restart() error {
	if err := s.Stop(); err != nil {
		return err
	}
	return s.Start()
}

// Signal sends a signal to the running server.
func (s *Server) Signal(signal syscall.Signal) { s.process.signal(signal) }

// Pid is the process id of the server that runs, or ran last; 0 before its first start.
func (s *Server) Pid() int { return int(s.pid.Load()) }

// Running is whether it was started, and not stopped or killed since.
func (s *Server) Running() bool { return s.process != nil }

// Exited is closed once the present process has ended, for whatever reason.
func (s *Server) Exited() <-chan struct{} { return s.process.done }

// Ending says how the present process ended. REQUIRES: Exited is closed.
func (s *Server) Ending() string { return s.process.command.ProcessState.String() }

// Log is everything the server has written since its folder was made.
func (s *Server) Log() string {
	text, err := os.ReadFile(s.LogFile)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// LogTail is the last `limit` bytes of the log.
func (s *Server) LogTail(limit int) string {
	text := s.Log()
	return text[max(0, len(text)-limit):]
}

// AwaitSettled waits for what a new etcd still does after it has said that it is ready: its storage is not
// of its own version yet, which Status and /debug/vars show.
func (s *Server) AwaitSettled() error {
	if s.Kind != Etcd {
		return nil
	}
	if err := s.AwaitLog(`"new-storage-version":"3.7.0"`, Timeout); err != nil {
		return err
	}
	// etcd logs that before it has committed the version.
	conn, err := s.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	return Poll(Timeout, func() error {
		status, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return Permanent(ctx.Err()) // a server that demands a login has been up for long enough
		}
		return Expect(status.StorageVersion == "3.7.0", "harness: the storage version is %q", status.StorageVersion)
	})
}

// AwaitLog waits until the server has written `text`.
func (s *Server) AwaitLog(text string, limit time.Duration) error {
	return Poll(limit, func() error {
		return Expect(strings.Contains(s.Log(), text), "harness: %s did not log %q", s.Kind, text)
	})
}

// HasOpen reports whether the process has this file open, even if the file has lost its name.
func (s *Server) HasOpen(file os.FileInfo) bool {
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", s.Pid())) // fails only for a malformed pattern
	return slices.ContainsFunc(descriptors, func(descriptor string) bool {
		open, err := os.Stat(descriptor)
		return err == nil && os.SameFile(open, file)
	})
}

// Address is host:port, as gRPC dials it.
func (s *Server) Address() string {
	_, address, _ := strings.Cut(s.ClientURL, "://")
	return address
}

func (s *Server) clientTLS() (*tls.Config, error) {
	if s.TLS == nil {
		return nil, nil
	}
	return s.TLS.ClientConfig(true)
}

// Dial opens a plain gRPC connection that accepts answers of any size.
func (s *Server) Dial(options ...grpc.DialOption) (*grpc.ClientConn, error) {
	config, err := s.clientTLS()
	if err != nil {
		return nil, err
	}
	security := insecure.NewCredentials()
	if config != nil {
		security = credentials.NewTLS(config)
	}
	all := []grpc.DialOption{
		grpc.WithTransportCredentials(security),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30), grpc.MaxCallSendMsgSize(1<<30)),
	}
	return grpc.NewClient("passthrough:///"+s.Address(), append(all, options...)...)
}

// Client opens an etcd client.
func (s *Server) Client() (*clientv3.Client, error) {
	config, err := s.clientTLS()
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{
		Endpoints: []string{s.ClientURL}, DialTimeout: 10 * time.Second, TLS: config,
		Context: context.Background(), MaxCallRecvMsgSize: 1 << 30,
		Logger: zap.NewNop(), // its retry warnings would bury a test's own message
	})
}
