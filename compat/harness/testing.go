package harness

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// Must ends the test at an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// MustValue(f())(t) returns the result of f, or ends the test at its error.
func MustValue[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		Must(t, err)
		return value
	}
}

// Execute runs a program and returns its output. A failure ends the test.
func Execute(t testing.TB, words ...string) string {
	t.Helper()
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", words, err, out)
	}
	return string(out)
}

// Start starts a server for a test in a folder of the test's own (unless options name one). It is
// killed when the test ends; if the test failed, the end of its log is shown.
func Start(t testing.TB, options Options) *Server {
	t.Helper()
	return forTest(t, options, New)
}

// PrepareForTest is like Start, but leaves starting the server to the test.
func PrepareForTest(t testing.TB, options Options) *Server {
	t.Helper()
	return forTest(t, options, Prepare)
}

func forTest(t testing.TB, options Options, create func(Options) (*Server, error)) *Server {
	t.Helper()
	if options.Dir == "" {
		options.Dir = t.TempDir()
	}
	s, err := create(options)
	Must(t, err)
	killAtCleanup(t, s)
	return s
}

func killAtCleanup(t testing.TB, s *Server) {
	t.Cleanup(func() {
		s.Kill()
		if t.Failed() {
			t.Logf("end of the log of %s (%s):\n%s", s.Name, s.Kind, s.LogTail(3000))
		}
	})
}

// StartCluster is NewCluster for a test. As with Start, the members are killed when the test ends.
func StartCluster(t testing.TB, options Options, size int, each ...MemberOption) []*Server {
	t.Helper()
	if options.Dir == "" {
		options.Dir = t.TempDir()
	}
	members, err := NewCluster(options, size, each...)
	Must(t, err)
	for _, m := range members {
		killAtCleanup(t, m)
	}
	return members
}

// Seed is a fresh seed, or the one in KEELSON_SEED. It chooses what a test does, not what the machine makes
// of it.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if text := os.Getenv("KEELSON_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("KEELSON_SEED=%d", seed)
	return seed
}

// Turn picks one of several kinds: the one in KEELSON_BACKEND, or else by a seed. The full form of a suite takes them all.
func Turn(t testing.TB, seed uint64, kinds ...Kind) []Kind {
	t.Helper()
	if Proving() {
		return kinds
	}
	if named := Kind(os.Getenv("KEELSON_BACKEND")); slices.Contains(kinds, named) {
		return []Kind{named}
	}
	chosen := kinds[seed%uint64(len(kinds))]
	t.Logf("on %s, by the seed %d", chosen, seed)
	return []Kind{chosen}
}

// MustDial is Dial for a test; the connection closes with the test.
func MustDial(t testing.TB, s *Server) *grpc.ClientConn {
	t.Helper()
	conn, err := s.Dial()
	Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// Connect is Client for a test; the client closes with the test.
func Connect(t testing.TB, s *Server) *clientv3.Client {
	t.Helper()
	client := MustValue(s.Client())(t)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// MutualTLS creates certificates with which a server requires one of each client.
func MutualTLS(t testing.TB) *TLS {
	t.Helper()
	files := MustValue(NewTLS(t.TempDir()))(t)
	files.ClientAuth = true
	return files
}

// FreeAddress is host:port for a listener on loopback.
func FreeAddress(t testing.TB) string {
	t.Helper()
	return fmt.Sprint("127.0.0.1:", MustValue(FreePort())(t))
}

// TempFile writes a file into a new folder of the test, and returns its path.
func TempFile(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
