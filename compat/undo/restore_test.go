package undo

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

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
	withKeys := "--encryption-provider-config=" + keys
	restore().expect(t, 1, "skip      /registry/secrets/shop/db", "to check, pass its --encryption-provider-config")
	restore("--api-server-has-key=secretbox:v1:old", "--dry-run").expect(t, 0, "create    /registry/secrets/shop/db")
	restore(withKeys).expect(t, 0, "create    /registry/secrets/shop/db", "`keelson undo` pauses them")

	c.remove(in("shop", "configmaps") + "/again")
	c.create(in("shop", "configmaps"), `{metadata: {name: again}}`)
	c.create(in("shop", "configmaps"), `{metadata: {name: guarded, finalizers: [example.com/guard]}}`)
	before := c.uids("shop", "configmaps")
	restore("--prune").expect(t, 1, "skip      /registry/configmaps/shop/again", "another UID", "the finalizer example.com/guard")
	c.expectUIDs(before, "shop", "configmaps")
	restore("--only-key=/registry/configmaps/shop/again").expect(t, 0, "replace   /registry/configmaps/shop/again")

	c.remove(in("shop", "secrets") + "/db")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [secrets]", "new"))
	oldKeys := filepath.Join(t.TempDir(), "old.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(oldKeys, "resources: [secrets]", "old"))
	harness.Must(t, api.Restart())
	c.create(in("default", "secrets"), `{metadata: {name: other}}`)
	restore().expect(t, 1, "secretbox:v1:old, which kube-apiserver no longer uses")
	restore(withKeys).expect(t, 1, "no longer uses")
	restore("--encryption-provider-config="+oldKeys).expect(t, 1, "fits no live object")
	c.undo("secret/db", "-n", "shop", backups, "--controllers-stopped").expect(t, 1, "no longer uses")
	harness.MustValue(c.Request(http.MethodGet, "/api/v1/secrets", ""))(t)

	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [secrets]", "new", "old"))
	harness.Must(t, api.Restart())
	restore(withKeys).expect(t, 0, "create 1,")
	c.get(in("shop", "secrets") + "/db")
}

// A restore set back the key of a leader, and with --prune gave a held lock to a second client.
func TestRestoreLeavesLocksToTheirHolders(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	client := harness.Connect(t, store)
	lead := func(name string) *concurrency.Mutex {
		session := harness.MustValue(concurrency.NewSession(client))(t)
		harness.MustValue(client.Put(t.Context(), "/db/leader", name, clientv3.WithLease(session.Lease())))(t)
		return concurrency.NewMutex(session, "/db/lock")
	}
	first := lead("a")
	harness.Must(t, first.TryLock(t.Context()))
	revision := harness.MustValue(client.Put(t.Context(), "/db/config", "1"))(t).Header.Revision
	harness.MustValue(client.Delete(t.Context(), "/db/config"))(t)
	harness.Must(t, first.Unlock(t.Context()))
	second := lead("b")
	harness.Must(t, second.TryLock(t.Context()))
	awaitArchived(t, store, revision)

	restore := []string{"restore", backups, "--prefix=/db/", "--prune", fmt.Sprint("--to-revision=", revision), "--endpoints=" + store.ClientURL}
	keelson(t, "", restore...).expect(t, 0, "create 1, replace 0, unchanged 0, skip 3, conflict 0, delete 0", "holds it through the lease")
	harness.Must(t, harness.Expect(errors.Is(first.TryLock(t.Context()), concurrency.ErrLocked), "the lock has two holders"))
	keelson(t, "", append(restore, "--only-key=/db/leader")...).expect(t, 0, "replace   /db/leader")
}

// A restored Service shared its node port with a live one, or with the next that was created.
func TestRestoreGivesNoNodePortTwice(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	c, _ := startCluster(t, store)
	const service = `{metadata: {name: %s}, spec: {type: NodePort, ports: [{port: 80, nodePort: %d}]}}`
	c.create(in("", "namespaces"), `{metadata: {name: shop}}`)
	c.create(in("shop", "services"), service, "web", 30080)
	c.create(in("shop", "services"), service, "admin", 30081)
	revision := c.revision()
	awaitArchived(t, store, revision)
	c.remove(in("shop", "services") + "/web")
	c.remove(in("shop", "services") + "/admin")
	c.create(in("default", "services"), service, "first", 30080)

	restore := []string{"restore", backups, "--namespace=shop", fmt.Sprint("--to-revision=", revision), "--endpoints=" + store.ClientURL}
	bitmap := func() int64 {
		return harness.MustValue(harness.Connect(t, store).Get(t.Context(), "/registry/ranges/servicenodeports"))(t).Kvs[0].ModRevision
	}
	before := bitmap()
	keelson(t, "", append(restore, "--dry-run")...).expect(t, 1, "is taken by service/first")
	harness.Must(t, harness.Expect(bitmap() == before, "the dry run has reserved a port"))
	keelson(t, "", restore...).expect(t, 1, "skip      /registry/services/specs/shop/web", "create    /registry/services/specs/shop/admin")
	_, err := c.Request(http.MethodPost, in("default", "services"), fmt.Sprintf(service, "second", 30081))
	harness.Must(t, harness.Expect(strings.Contains(fmt.Sprint(err), "already allocated"), "the port of the restored Service: %v", err))
}

// A dry run reported success where the real one could write nothing.
func TestDryRunSeesTheAlarm(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Etcd, harness.Native} {
		store := harness.Start(t, harness.Options{Kind: kind})
		client, endpoints := harness.Connect(t, store), "--endpoints="+store.ClientURL
		put := func(path, kind, name string) int64 {
			value := fmt.Sprintf(`{"apiVersion": "v1", "kind": %q, "metadata": {"name": %q, "uid": %q}}`, kind, name, name)
			return harness.MustValue(client.Put(t.Context(), "/registry/"+path+name, value))(t).Header.Revision
		}
		put("namespaces/", "Namespace", "shop")
		put("configmaps/shop/", "ConfigMap", "kept")
		at := fmt.Sprint("--to-revision=", put("secrets/shop/", "Secret", "db"))
		snapshot := snapshotOf(t, store)
		harness.MustValue(client.Delete(t.Context(), "/registry/secrets/shop/db"))(t)
		put("configmaps/shop/", "ConfigMap", "new")
		restore := []string{"restore", snapshot, endpoints, "--namespace=shop", "--dry-run"}
		undo := []string{"undo", "namespace/shop", at, endpoints, "--controllers-stopped", "--dry-run"}
		keelson(t, "", restore...).expect(t, 0, "create 1,")
		keelson(t, "", undo...).expect(t, 0, "create 1,")

		member := harness.MustValue(client.Status(t.Context(), store.ClientURL))(t).Header.MemberId
		alarm := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, Alarm: etcdserverpb.AlarmType_NOSPACE, MemberID: member}
		harness.MustValue(etcdserverpb.NewMaintenanceClient(client.ActiveConnection()).Alarm(t.Context(), alarm))(t)
		keelson(t, "", restore...).expect(t, 1, "NOSPACE")
		keelson(t, "", undo...).expect(t, 1, "NOSPACE")
		keelson(t, "", "restore", snapshot, endpoints, "--prefix=/registry/configmaps/", "--prune").expect(t, 0, "delete 1.")
	}
}
