package kube

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"keelson/compat/harness"
)

// tenant is a kube-apiserver with a user, role, certificate and key prefix of its name.
type tenant struct {
	name   string
	api    *apiServer
	client *client
	store  *clientv3.Client // with the kube-apiserver's certificate
}

func (n *tenant) prefix() string { return "/" + n.name + "/" }

// TestTenantsShareOneStore sets up a store and two control planes as Kamaji does. Tenants may not compact, so the
// store does that itself.
func TestTenantsShareOneStore(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	files := harness.MutualTLS(t)
	store := harness.Start(t, harness.Options{Kind: harness.Native, TLS: files,
		Flags: []string{"--auto-compaction-mode=periodic", "--auto-compaction-retention=5m"}})
	root, _ := connectAs(t, store, "root")
	harness.Must(t, errors.Join(addCertificateUser(ctx, root, "root"), errorOf(root.AuthEnable(ctx))))

	// One name is a prefix of the other.
	tenants := []*tenant{startTenant(ctx, t, store, root, "team"), startTenant(ctx, t, store, root, "team_b")}
	for _, n := range tenants {
		harness.Must(t, n.api.awaitReady(n.client))
	}
	for _, n := range tenants {
		n.expectWorking(ctx, t)
	}
	for i, n := range tenants {
		n.expectConfined(ctx, t, tenants[1-i])
	}
	all, err := root.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	harness.Must(t, err)
	for _, kv := range all.Kvs {
		if !slices.ContainsFunc(tenants, func(n *tenant) bool { return strings.HasPrefix(string(kv.Key), n.prefix()) }) {
			t.Errorf("%s belongs to no tenant", kv.Key)
		}
	}

	// Removing one tenant locks it out and leaves the other running.
	removed, kept := tenants[0], tenants[1]
	harness.Must(t, errors.Join(errorOf(root.RoleDelete(ctx, removed.name)),
		errorOf(root.Delete(ctx, removed.prefix(), clientv3.WithPrefix())), errorOf(root.UserDelete(ctx, removed.name))))
	expectDenied(t, "get by the removed tenant", errorOf(removed.client.get(tenantConfigMaps+"/shared")))
	harness.Must(t, errorOf(kept.client.remove(tenantConfigMaps+"/shared")))
}

const tenantConfigMaps = "/api/v1/namespaces/default/configmaps"

func errorOf(_ any, err error) error { return err }

func expectDenied(t *testing.T, what string, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), rpctypes.ErrPermissionDenied.Error()) {
		t.Errorf("%s: got %v, want %v", what, err, rpctypes.ErrPermissionDenied)
	}
}

func connectAs(t *testing.T, store *harness.Server, user string) (*clientv3.Client, *harness.TLS) {
	files, err := store.TLS.ForUser(user)
	harness.Must(t, err)
	config, err := files.ClientConfig(true)
	harness.Must(t, err)
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{store.ClientURL}, TLS: config, Logger: zap.NewNop()})
	harness.Must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c, files
}

func addCertificateUser(ctx context.Context, root *clientv3.Client, name string) error {
	return errors.Join(errorOf(root.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})),
		errorOf(root.RoleAdd(ctx, name)), errorOf(root.UserGrantRole(ctx, name, name)))
}

func startTenant(ctx context.Context, t *testing.T, store *harness.Server, root *clientv3.Client, name string) *tenant {
	direct, files := connectAs(t, store, name)
	n := &tenant{name: name, store: direct}
	harness.Must(t, addCertificateUser(ctx, root, name))
	_, err := root.RoleGrantPermission(ctx, name, n.prefix(), clientv3.GetPrefixRangeEnd(n.prefix()),
		clientv3.PermissionType(clientv3.PermReadWrite))
	harness.Must(t, err)
	server := newest
	server.flags = append(slices.Clone(newest.flags), "--etcd-prefix=/"+name, "--etcd-compaction-interval=0",
		"--etcd-certfile="+files.ClientCert, "--etcd-keyfile="+files.ClientKey)
	n.api, err = newAPIServer(server, t.TempDir(), store)
	harness.Must(t, err)
	n.client = newClient(n.api.url())
	harness.Must(t, n.api.start())
	t.Cleanup(n.api.stop)
	return n
}

// expectWorking lists, creates, updates and watches objects that have the same names in every tenant.
func (n *tenant) expectWorking(ctx context.Context, t *testing.T) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	harness.Await(t, n.name+": the default namespace", func() bool { return errorOf(n.client.get("/api/v1/namespaces/default")) == nil })
	configMaps := builtinKinds()[slices.IndexFunc(builtinKinds(), func(k kind) bool { return k.plural == "configmaps" })]
	list, err := n.client.list(tenantConfigMaps, 0)
	harness.Must(t, err)
	if len(list.items) != 0 {
		t.Errorf("%s lists objects that it did not create: %v", n.name, list.items)
	}
	watch := startWatch(ctx, &group, n.api.url(), configMaps, list.revision)
	for _, k := range []kind{configMaps, eventKind()} { // events have a lease
		harness.Must(t, errorOf(n.client.create(k.in("default"), k.build("default", "shared", "new"))))
	}
	patched, err := n.client.patch(tenantConfigMaps+"/shared", configMaps.change("shared", n.name))
	harness.Must(t, err)
	harness.Await(t, n.name+": the watch event", func() bool { return watch.reachedRevision() >= patched.revision() })
	// kube-apiserver detects the store's features and size with Status.
	harness.Must(t, errorOf(n.store.Status(ctx, n.store.Endpoints()[0])))
}

func (n *tenant) expectConfined(ctx context.Context, t *testing.T, other *tenant) {
	key := other.prefix() + "configmaps/default/shared"
	lease, err := other.store.Grant(ctx, 3600)
	harness.Must(t, err)
	harness.Must(t, errorOf(other.store.Put(ctx, key, "", clientv3.WithIgnoreValue(), clientv3.WithLease(lease.ID))))
	watch := <-n.store.Watch(ctx, other.prefix(), clientv3.WithPrefix(), clientv3.WithRev(1))
	for what, err := range map[string]error{
		"get":          errorOf(n.store.Get(ctx, key)),
		"get from key": errorOf(n.store.Get(ctx, n.prefix(), clientv3.WithFromKey())),
		"put":          errorOf(n.store.Put(ctx, key, "")),
		"delete":       errorOf(n.store.Delete(ctx, other.prefix(), clientv3.WithPrefix())),
		"txn":          errorOf(n.store.Txn(ctx).Then(clientv3.OpDelete(key)).Commit()),
		"watch":        watch.Err(),
		"revoke":       errorOf(n.store.Revoke(ctx, lease.ID)),
		"compact":      errorOf(n.store.Compact(ctx, 2)),
	} {
		expectDenied(t, what+" by "+n.name, err)
	}
	object, err := other.client.get(tenantConfigMaps + "/shared")
	harness.Must(t, err)
	if object.state() != other.name {
		t.Errorf("%s reads the object of %s", other.name, object.state())
	}
}
