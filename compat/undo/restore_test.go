package undo

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

func TestRestoreFromASnapshotAtAnyRevision(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Etcd, harness.Native} {
		store := harness.Start(t, harness.Options{Kind: kind})
		client := harness.Connect(t, store)
		for revision := 2; revision <= 5; revision++ {
			harness.MustValue(client.Put(t.Context(), "/a/key", fmt.Sprint(revision)))(t)
		}
		harness.MustValue(client.Compact(t.Context(), 3))(t)
		harness.MustValue(client.Delete(t.Context(), "/a/key"))(t)
		snapshot := snapshotOf(t, store)
		restore := func(flags ...string) result {
			return keelson(t, "", append([]string{"restore", snapshot, "--prefix=/a/", "--endpoints=" + store.ClientURL}, flags...)...)
		}
		for _, revision := range []string{"3", "5", "4"} {
			restore("--to-revision="+revision).expect(t, 0, "revision "+revision+" of the snapshot")
			found := harness.MustValue(client.Get(t.Context(), "/a/key"))(t).Kvs
			harness.Must(t, harness.Expect(len(found) == 1 && string(found[0].Value) == revision, "%s at %s: %v", kind, revision, found))
		}
		restore().expect(t, 1, "no key with this prefix")
		restore("--to-revision=2").expect(t, 1, "which has revisions 3 to 6")
		restore("--to-time=2026-01-31T14:05:00Z").expect(t, 1, "has no times")
		restore("--backup-url=/a").expect(t, 2, "cannot be used with")
	}
}

// The destroyed key of a tenant that had left made the backups useless to all others.
func TestRestoreNeedsOnlyTheKeysOfItsPrefix(t *testing.T) {
	t.Parallel()
	own, both := filepath.Join(t.TempDir(), "own.yaml"), filepath.Join(t.TempDir(), "both.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(own, "prefixes: [/a/]", "a"))
	harness.Must(t, harness.WriteEncryptionConfig(both, "prefixes: [/gone/]", "gone"))
	_, entry, _ := strings.Cut(string(harness.MustValue(os.ReadFile(own))(t)), "resources:\n")
	harness.Must(t, os.WriteFile(both, append(harness.MustValue(os.ReadFile(both))(t), entry...), 0o600))
	store, backups := startStore(t, harness.Native, "--encryption-config="+both, "--encryption-seal-snapshots")
	client := harness.Connect(t, store)
	var revision int64
	for _, name := range []string{"in-the-full-backup", "in-a-segment"} {
		keelson(t, "", "backup", "now", "--endpoints="+store.ClientURL).expect(t, 0)
		for _, tenant := range []string{"/a/", "/gone/"} {
			revision = harness.MustValue(client.Put(t.Context(), tenant+name, "value"))(t).Header.Revision
		}
	}
	awaitArchived(t, store, revision)
	for _, source := range []string{backups, snapshotOf(t, store)} {
		harness.MustValue(client.Delete(t.Context(), "/", clientv3.WithPrefix()))(t)
		arguments := []string{"restore", source, "--encryption-config=" + own, "--endpoints=" + store.ClientURL, fmt.Sprint("--to-revision=", revision)}
		keelson(t, "", append(arguments, "--prefix=/a/")...).expect(t, 0, "create 2,")
		keelson(t, "", append(arguments, "--prefix=/gone/")...).expect(t, 1, "needs secretbox/gone")
	}
}

func TestRestoreSkipsWhatWouldDoHarm(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [secrets]", "old"))
	store, backups := startStore(t, harness.Native)
	c, api := startCluster(t, store, "--encryption-provider-config="+keys)
	c.create(in("", "namespaces"), `{metadata: {name: shop}}`)
	c.create(in("shop", "secrets"), `{metadata: {name: db}}`)
	c.create(in("shop", "configmaps"), `{metadata: {name: again}}`)
	revision := c.revision()
	awaitArchived(t, store, revision)
	restore := func(flags ...string) result {
		return keelson(t, "", append([]string{"restore", backups, "--namespace=shop", fmt.Sprint("--to-revision=", revision), "--endpoints=" + store.ClientURL}, flags...)...)
	}
	c.remove(in("shop", "secrets") + "/db")
	restore().expect(t, 0, "create    /registry/secrets/shop/db", "`keelson undo` pauses them")

	c.remove(in("shop", "configmaps") + "/again")
	c.create(in("shop", "configmaps"), `{metadata: {name: again}}`)
	c.create(in("shop", "configmaps"), `{metadata: {name: guarded, finalizers: [example.com/guard]}}`)
	before := c.uids("shop", "configmaps")
	restore("--prune").expect(t, 1, "skip      /registry/configmaps/shop/again", "another UID", "the finalizer example.com/guard")
	c.expectUIDs(before, "shop", "configmaps")
	restore("--only-key=/registry/configmaps/shop/again").expect(t, 0, "replace   /registry/configmaps/shop/again")

	c.remove(in("shop", "secrets") + "/db")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [secrets]", "new"))
	harness.Must(t, api.Restart())
	c.create(in("default", "secrets"), `{metadata: {name: other}}`)
	withKeys := "--encryption-provider-config=" + keys
	restore().expect(t, 1, "secretbox:v1:old, which kube-apiserver no longer uses")
	restore(withKeys).expect(t, 1, "no longer uses")
	c.undo("secret/db", "-n", "shop", backups, "--controllers-stopped").expect(t, 1, "no longer uses")
	harness.MustValue(c.Request(http.MethodGet, "/api/v1/secrets", ""))(t)

	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [secrets]", "new", "old"))
	harness.Must(t, api.Restart())
	restore(withKeys).expect(t, 0, "create 1,")
	c.get(in("shop", "secrets") + "/db")
}
