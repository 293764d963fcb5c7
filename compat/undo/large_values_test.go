package undo

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// A response may have 64 MiB, and both commands read the whole namespace of the object.
func TestUndoAndRestoreBesideLargeValues(t *testing.T) {
	t.Parallel()
	const small, large, count = "/registry/configmaps/shop/small", "/registry/secrets/shop/", 200
	store := harness.Start(t, harness.Options{Kind: harness.Native})
	client := harness.Connect(t, store)
	put := func(key, kind, name, data string) {
		value := fmt.Sprintf(`{"apiVersion":"v1","kind":%q,"metadata":{"name":%q,"uid":%q},"data":{"a":%q}}`, kind, name, key, data)
		harness.MustValue(client.Put(t.Context(), key, value))(t)
	}
	expectKeys := func(prefix string, wanted int64) {
		found := harness.MustValue(client.Get(t.Context(), prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count
		harness.Must(t, harness.Expect(found == wanted, "%d keys below %s, expected %d", found, prefix, wanted))
	}
	for _, name := range []string{"kube-system", "shop"} {
		put("/registry/namespaces/"+name, "Namespace", name, "")
	}
	put(small, "ConfigMap", "small", "")
	for i := range count {
		name := fmt.Sprintf("release-%03d", i)
		put(large+name, "Secret", name, strings.Repeat("x", 1<<20))
	}
	snapshot, endpoints := snapshotOf(t, store), "--endpoints="+store.ClientURL

	harness.MustValue(client.Delete(t.Context(), small))(t)
	keelson(t, "", "undo", "configmap/small", "-n", "shop", endpoints, "--controllers-stopped", "--yes").expect(t, 0)
	expectKeys(small, 1)

	harness.MustValue(client.Delete(t.Context(), small))(t)
	keelson(t, "", "restore", snapshot, "--namespace=shop", endpoints).expect(t, 0, "create 1, replace 0, unchanged 201,")
	expectKeys(small, 1)
	expectKeys(large, count)
}
