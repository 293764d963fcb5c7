package kube

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"keelson/compat/harness"
)

// TestRestoreANamespace deletes a namespace and the objects of two, and brings one back with `restore --namespace`.
func TestRestoreANamespace(t *testing.T) {
	t.Parallel()
	backups := "--backup-url=" + filepath.Join(t.TempDir(), "backups")
	store := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{backups}})
	s := newSuiteOn(t, newest, 1, func() []*harness.Server { return []*harness.Server{store} })
	service := kind{version: "v1", plural: "services"}
	uids := map[string]string{}
	created := func(path string, o object) {
		t.Helper()
		uids[path+"/"+o.text("name")] = harness.MustValue(s.client.create(path, o))(t).text("uid")
	}
	for _, namespace := range []string{"shop-eu", "shop"} {
		clear(uids)
		created("/api/v1/namespaces", object{"metadata": map[string]any{"name": namespace}})
		created(service.in(namespace), object{"metadata": map[string]any{"name": "a"},
			"spec": map[string]any{"type": "ExternalName", "externalName": "example.com"}})
		for _, k := range s.kinds {
			created(k.in(namespace), k.build(namespace, "a", "first"))
		}
	}
	keelson := func(arguments ...string) {
		t.Helper()
		if output, err := exec.Command(store.Binary, append(arguments, "--endpoint="+store.ClientURL)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", arguments, err, output)
		}
	}
	client := harness.Connect(t, store)
	revision := s.status(client).Header.Revision
	keelson("backup", "now")

	for _, namespace := range []string{"shop-eu", "shop"} {
		for _, k := range append([]kind{service}, s.kinds...) {
			harness.MustValue(s.client.remove(k.in(namespace) + "/a"))(t)
		}
	}
	harness.MustValue(client.Delete(s.ctx, "/registry/namespaces/shop"))(t) // no controller would finalize it
	keelson("restore", backups, "--to-revision="+strconv.FormatInt(revision, 10), "--namespace=shop")
	for path, uid := range uids {
		if found := harness.MustValue(s.client.get(path))(t).text("uid"); found != uid {
			t.Errorf("%s has the UID %q, expected %q", path, found, uid)
		}
	}
	for _, k := range s.kinds {
		if _, err := s.client.get(k.in("shop-eu") + "/a"); err == nil {
			t.Errorf("%s of another namespace came back", k.plural)
		}
	}
}
