package encryption

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func expectCanary(t *testing.T, folder string, wanted bool) {
	t.Helper()
	if found := harness.MustValue(Find(folder, canary))(t); (len(found) > 0) != wanted {
		t.Fatalf("the files of %s with Secrets in plaintext are %v", folder, found)
	}
}

func mustMigrate(t *testing.T, flags ...string) {
	t.Helper()
	if code, out := keelson(t, append([]string{"migrate"}, flags...)...); code != 0 {
		t.Fatal(out)
	}
}

// The copies of `keelson migrate` were plaintext, which a database keeps in its own files after it is encrypted again.
//
//keelson:ci etcd
func TestACopyStaysEncrypted(t *testing.T) {
	t.Parallel()
	r := newRun(t, harness.Native)
	r.configure(NewKey("aesgcm", "key1"))
	keys := "--encryption-config=" + r.config
	r.restart(keys)
	r.put("a", 20)
	hash := hashOf(t, r.client, r.server.ClientURL)

	place := "etcd:" + r.server.ClientURL
	for _, kind := range []harness.Kind{harness.SQLite, harness.Native, harness.SQLite} {
		options := harness.Options{Kind: kind, Dir: t.TempDir(), Flags: []string{keys}}
		next := "native:" + filepath.Join(options.Dir, "data")
		if kind == harness.SQLite {
			next = "sqlite:" + filepath.Join(options.Dir, "data", "keelson.sqlite")
		}
		mustMigrate(t, "--from="+place, "--to="+next, keys)
		expectCanary(t, options.Dir, false)
		server := harness.Start(t, options)
		r.expectValues(harness.Connect(t, server))
		harness.Must(t, server.Stop())
		place = next
	}

	kine := "--to=kine-sqlite:" + filepath.Join(t.TempDir(), "kine.db")
	if code, out := keelson(t, "migrate", "--from="+place, kine, keys); code != 1 || !strings.Contains(out, "--decrypt") {
		t.Fatalf("to kine: exit code %d: %s", code, out)
	}
	etcd := harness.Options{Kind: harness.Etcd, Dir: t.TempDir()}
	mustMigrate(t, "--from="+place, "--to=native:"+filepath.Join(etcd.Dir, "data"), keys, "--decrypt")
	if found := r.serving(etcd); found != hash {
		t.Fatalf("etcd has HashKV %d, want %d", found, hash)
	}
}

// Earlier releases wrote such snapshots by default.
func TestAPlaintextSnapshotIsRestoredEncrypted(t *testing.T) {
	t.Parallel()
	r := newRun(t, harness.Native)
	r.configure(NewKey("aesgcm", "key1"))
	keys := "--encryption-config=" + r.config
	r.restart(keys, "--encryption-seal-snapshots=false")
	r.put("a", 20)
	file := filepath.Join(t.TempDir(), "saved.db")
	if code, out := tool(t, "etcdctl", "--endpoints="+r.server.ClientURL, "snapshot", "save", file); code != 0 {
		t.Fatal(out)
	}
	expectCanary(t, filepath.Dir(file), true)
	options := harness.Options{Kind: harness.SQLite, Dir: t.TempDir(), Flags: []string{keys}}
	mustMigrate(t, "--from=snapshot:"+file, "--to=sqlite:"+filepath.Join(options.Dir, "data", "keelson.sqlite"), keys)
	expectCanary(t, options.Dir, false)
	r.expectValues(harness.Connect(t, harness.Start(t, options)))
}

// A member whose flags lacked --encryption-config joined, and stored all Secrets in plaintext.
//
//keelson:ci
func TestANewMemberNeedsTheKeys(t *testing.T) {
	t.Parallel()
	r := newRun(t, harness.Native)
	r.configure(NewKey("aesgcm", "key1"))
	r.restart("--encryption-config=" + r.config)
	r.put("a", 1)
	added := harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Name: "added"})
	harness.Retry(t, func(ctx context.Context) error {
		_, err := r.client.MemberAddAsLearner(ctx, []string{added.PeerURL})
		return err
	})
	added.Flags = []string{"--initial-cluster-state=existing", "--initial-cluster=" + harness.InitialCluster([]*harness.Server{r.server, added})}
	harness.ExpectRefusal(t, added, "would store it in plaintext")
	expectCanary(t, added.Dir, false)

	plaintext := filepath.Join(t.TempDir(), "identity.yaml")
	harness.Must(t, os.WriteFile(plaintext, []byte("apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n"+
		"resources: [{resources: [secrets], providers: [identity: {}]}]\n"), 0o600))
	added.Flags = append(slices.Clone(added.Flags), "--encryption-config="+plaintext)
	harness.Must(t, added.Start())
}
