package diagnostics

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// savedStore returns a snapshot whose only key is "saved", at revision 2.
func savedStore(t *testing.T) string {
	server := harness.Start(t, harness.Options{Kind: harness.Memory})
	connect(t, server).commit(put("saved", 1))
	file := filepath.Join(t.TempDir(), "saved.db")
	harness.Execute(t, harness.MustValue(harness.Tool("etcdctl"))(t), "--endpoints="+server.ClientURL, "snapshot", "save", file)
	return file
}

func restoreWithEtcdutl(t *testing.T, snapshot, dataDir string) {
	harness.Execute(t, harness.MustValue(harness.Tool("etcdutl"))(t), "snapshot", "restore", snapshot, "--data-dir="+dataDir)
}

func restoreWithMigrate(t *testing.T, snapshot, dataDir string) {
	expectEqual(t, "exit code", keelson(t, "migrate", "--from=snapshot:"+snapshot, "--to=native:"+dataDir, "--bump-revision=0").code, 0)
}

func countKey(t *testing.T, server *harness.Server, key string) int64 {
	s := connect(t, server)
	return harness.MustValue(s.Get(s.ctx, key))(t).Count
}

func expectNoWordOnTheDirectory(t *testing.T, server *harness.Server) {
	t.Helper()
	if log := server.Log(); strings.Contains(log, "store in the data directory") || strings.Contains(log, "restored data directory") {
		t.Errorf("a warning about the data directory:\n%s", log)
	}
}

// The memory backend ignored a restored directory without a word, so kwokctl's restore gave an empty cluster.
func TestMemoryBackendLoadsARestoredDirectory(t *testing.T) {
	t.Parallel()
	snapshot := savedStore(t)
	for _, restore := range []func(*testing.T, string, string){restoreWithEtcdutl, restoreWithMigrate} {
		server := harness.PrepareForTest(t, harness.Options{Kind: harness.Memory})
		restore(t, snapshot, server.DataDir)
		for range 2 {
			harness.Must(t, server.Start())
			expectEqual(t, "restored keys", countKey(t, server, "saved"), int64(1))
			s := connect(t, server)
			expectEqual(t, "the next revision", s.commit(put("new", 1)), int64(3))
			members := harness.MustValue(s.MemberList(s.ctx))(t).Members
			expectEqual(t, "members", len(members), 1)
			expectEqual(t, "client URLs", members[0].ClientURLs, []string{server.ClientURL})
			doctor(t, endpoint(server)).expect("configuration", "info", "restored data directory", "Writes are not saved")
			harness.Must(t, server.Stop())
		}
	}
}

func TestMemoryBackendRefusesADamagedRestoredDirectory(t *testing.T) {
	t.Parallel()
	server := harness.PrepareForTest(t, harness.Options{Kind: harness.Memory})
	restoreWithMigrate(t, savedStore(t), server.DataDir)
	file := filepath.Join(server.DataDir, "member/snap/db")
	content := string(harness.MustValue(os.ReadFile(file))(t))
	harness.Must(t, os.WriteFile(file, []byte(strings.Replace(content, "saved", "waved", 1)), 0o600))
	if server.Start() == nil {
		t.Fatal("the server serves a damaged file")
	}
	expectText(t, server.Log(), "cannot load the restored data directory")
}

func TestMemoryBackendReportsAStoreThatItIgnores(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		server := harness.Start(t, harness.Options{Kind: kind})
		connect(t, server).commit(put("old", 1))
		server.Kill()
		server.Kind = harness.Memory
		harness.Must(t, server.Start())
		expectEqual(t, "keys of the ignored store", countKey(t, server, "old"), int64(0))
		expectText(t, server.Log(), "ignoring the "+string(kind)+" store in the data directory")
		doctor(t, endpoint(server)).expect("configuration", "warning", "pass --backend="+string(kind))
	}
}

func TestSQLBackendReportsARestoredDirectory(t *testing.T) {
	t.Parallel()
	url := "--backend-url=sqlite://" + filepath.Join(t.TempDir(), "elsewhere.sqlite")
	server := harness.PrepareForTest(t, harness.Options{Kind: harness.SQLite, Flags: []string{url}})
	restoreWithEtcdutl(t, savedStore(t), server.DataDir)
	harness.StartAccepted(t, server, "has a native store")
	doctor(t, endpoint(server)).expect("configuration", "warning", "Ignoring the native store")
}

func TestOrdinaryStartsSayNothingOfTheDirectory(t *testing.T) {
	t.Parallel()
	memory := harness.Start(t, harness.Options{Kind: harness.Memory})
	harness.Must(t, memory.Restart())
	expectNoWordOnTheDirectory(t, memory)

	// A restore to the native backend, and later a migration to SQLite that leaves its source behind.
	server := harness.PrepareForTest(t, harness.Options{Kind: harness.Native})
	restoreWithEtcdutl(t, savedStore(t), server.DataDir)
	harness.Must(t, server.Start())
	server.Kill()
	copied := keelson(t, "migrate", "--from=native:"+server.DataDir, "--to=sqlite:"+filepath.Join(server.DataDir, "keelson.sqlite"))
	expectEqual(t, "exit code", copied.code, 0)
	server.Kind = harness.SQLite
	harness.Must(t, server.Start())
	expectEqual(t, "copied keys", countKey(t, server, "saved"), int64(1))
	expectNoWordOnTheDirectory(t, server)
}
