package localkube

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/stores"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestUnsuitableTempDirIsNamed(t *testing.T) {
	private := harness.MustValue(os.MkdirTemp("", ""))(t)
	defer os.RemoveAll(private)
	long := filepath.Join(private, strings.Repeat("a", 70))
	harness.Must(t, os.Mkdir(long, 0o755))
	_, supervisor := Supervise(t.Context(), t.TempDir())
	for dir, want := range map[string]string{private: "closed to the user postgres", long: "too long"} {
		t.Setenv("TMPDIR", dir)
		if _, err := supervisor.StartStore(stores.Spec{Kind: harness.Postgres}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", dir, err, want)
		}
	}
}

func TestOnlyAbandonedWorkspacesAreRemoved(t *testing.T) {
	linked, parent := t.TempDir(), filepath.Join(t.TempDir(), "[a]")
	harness.Must(t, os.Mkdir(parent, 0o700))
	t.Setenv("TMPDIR", parent)
	running, killed := harness.MustValue(NewWorkspace())(t), harness.MustValue(NewWorkspace())(t)
	harness.Must(t, killed.lock.Close())
	foreign := Path(workspacePrefix + "foreign")
	harness.Must(t, errors.Join(os.WriteFile(filepath.Join(linked, "file"), nil, 0o600), os.Symlink(linked, Path(workspacePrefix+"link")),
		os.Mkdir(foreign, 0o755), os.Chown(foreign, os.Getuid()+1, -1)))

	harness.Must(t, harness.MustValue(NewWorkspace())(t).Remove())
	for path, want := range map[string]bool{running.Dir: true, killed.Dir: false, foreign: true, filepath.Join(linked, "file"): true} {
		if exists(path) != want {
			t.Errorf("%s exists: %t, expected %t", path, !want, want)
		}
	}
	harness.Must(t, running.Remove())
}

// greeter listens, and sends its name on each connection.
func greeter(t *testing.T, name string) string {
	listener := harness.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			fmt.Fprintln(connection, name)
			go io.Copy(io.Discard, connection)
		}
	}()
	return listener.Addr().String()
}

func TestRelayHoldsNewConnectionsWhilePaused(t *testing.T) {
	listener := harness.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	relay := NewRelay(listener, greeter(t, "old"))
	dial := func() *bufio.Reader {
		return bufio.NewReader(harness.MustValue(net.Dial("tcp", listener.Addr().String()))(t))
	}
	early := dial()
	first := harness.MustValue(early.ReadString('\n'))(t)
	relay.Pause()
	if _, err := early.ReadByte(); err == nil {
		t.Error("a connection survived the pause")
	}
	waiting := dial()
	relay.Resume(greeter(t, "new"))
	if second := harness.MustValue(waiting.ReadString('\n'))(t); first+second != "old\nnew\n" {
		t.Errorf("the connections reached %q and %q", first, second)
	}
}

func TestEveryMemberInjectsTheFaults(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	_, supervisor := Supervise(t.Context(), t.TempDir())
	spec := stores.Spec{Kind: harness.Native}
	harness.Must(t, spec.UseFaults(harness.TempFile(t, "rules.yaml", "rules: [{action: fail-before, operations: write}]")))
	store := harness.MustValue(supervisor.StartStore(spec))(t)
	t.Cleanup(func() { harness.Must(t, store.remove()) })
	for _, member := range store.Servers {
		if _, err := harness.Connect(t, member).Put(t.Context(), "key", "value"); err == nil || !strings.Contains(err.Error(), "timed out") {
			t.Errorf("a write to %s gave %v", member.Name, err)
		}
	}
}

func TestFailedSwapKeepsTheOldStore(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	ctx, supervisor := Supervise(t.Context(), t.TempDir())
	store := harness.MustValue(NewSwappableStore(harness.MustValue(supervisor.StartStore(stores.Spec{Kind: harness.Memory}))(t)))(t)
	t.Cleanup(func() { harness.Must(t, store.current.remove()) })
	client := harness.MustValue((&harness.Server{ClientURL: store.Endpoints()[2]}).Client())(t)
	defer client.Close()

	// Only the first member takes part in the migration.
	err := store.Swap(ctx, harness.Native, func(step string) {
		if step == "cutting over" {
			harness.MustValue(Run(ctx, "", "pkill", "-KILL", "--parent", fmt.Sprint(os.Getpid()), "--full", "name=m3"))(t)
		}
	})
	if err == nil || !strings.Contains(err.Error(), "new store exited") || store.Backend() != harness.Memory {
		t.Fatalf("after a kill of a new member: %v; the store is %s", err, store.Backend())
	}

	// The last swap is not cancelled.
	for i, cancelAt := range []string{"copying", "replicating", "cutting over", "never"} {
		harness.Retry(t, func(ctx context.Context) error {
			_, err := client.Put(ctx, cancelAt, "")
			return err
		})
		swapCtx, cancel := context.WithCancel(ctx)
		err := store.Swap(swapCtx, harness.SQLite, func(step string) {
			if strings.HasPrefix(step, cancelAt) {
				cancel()
			}
		})
		cancel()
		want := map[bool]harness.Kind{true: harness.SQLite, false: harness.Memory}[cancelAt == "never"]
		if dirs, _ := filepath.Glob(Path("store*")); (err == nil) != (cancelAt == "never") || store.Backend() != want || len(dirs) != 1 {
			t.Fatalf("swap %d: %v; the store is %s, with the directories %v", i, err, store.Backend(), dirs)
		}
		harness.Retry(t, func(ctx context.Context) error {
			response, err := client.Get(ctx, cancelAt)
			return errors.Join(err, harness.Expect(err != nil || response.Count == 1, "the key %s is missing", cancelAt))
		})
	}
	harness.Must(t, context.Cause(ctx))
}
