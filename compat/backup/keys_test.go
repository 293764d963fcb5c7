package backup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// TestOnlyKeyAndNamespace must leave out what only begins with the same name, and write owners before their dependents.
func TestOnlyKeyAndNamespace(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	shop := []string{"/registry/namespaces/shop", "/registry/services/specs/shop/web", "/registry/example.com/databases/shop/db",
		"/registry/persistentvolumeclaims/shop/db"}
	others := []string{"/registry/namespaces/shop-eu", "/registry/pods/shop-eu/a", "/registry/pods/default/shop",
		"/registry/clusterroles/shop", "/registry/example.com/shop/a", "/registry/example.com/regions/shop",
		"/registry-2/pods/shop/a", "/other/pods/shop/a"}
	var revision int64
	for _, key := range append(shop, others...) {
		revision = put(t, client, key, "")
	}
	awaitArchived(t, server, revision)
	harness.MustValue(client.Delete(bounded(t), "/", clientv3.WithPrefix()))(t)
	restore := func(flags ...string) result {
		return d.run(append([]string{"restore", toRevision(revision), "--endpoint=" + server.ClientURL}, flags...)...)
	}
	creates := func(wanted []string, flags ...string) {
		t.Helper()
		r := restore(flags...)
		if report := "create    " + strings.Join(wanted, "\ncreate    ") + "\nFrom"; r.code != 0 || !strings.HasPrefix(r.stdout, report) {
			t.Fatalf("%v: %+v", flags, r)
		}
	}
	creates(others[7:], "--dry-run", "--namespace=shop", "--etcd-prefix=other/")
	creates([]string{others[7], others[6]}, "--dry-run", "--prefix=/registry-2/", "--prefix=/other/")
	creates([]string{shop[0], others[2]}, "--dry-run", "--only-key="+others[2], "--only-key="+shop[0])
	expectText(t, d.fail("restore", toRevision(revision), "--endpoint="+server.ClientURL, "--prefix="+shop[0]), "also matches "+others[0])
	creates([]string{shop[0], others[0]}, "--dry-run", "--prefix="+shop[0], "--match-longer-names")
	creates(shop[1:2], "--dry-run", "--prefix=/registry/services/specs/shop")
	expectText(t, restore("--namespace=shop", "--namespace=specs").stderr, "no namespace specs")
	expectText(t, restore("--namespace=shop", "--only-key=/misspelt").stderr, "no key /misspelt")
	creates(shop, "--namespace=shop")
	if found := readKeys(t, client); len(found) != len(shop) {
		t.Fatalf("expected only %v: %v", shop, found)
	}
}

// TestChangesExceedMemory restores on a machine with less memory than the changes since the full backup need.
func TestChangesExceedMemory(t *testing.T) {
	t.Parallel()
	const memoryKiB, count = 64 << 10, 80
	d := newDirectory(t)
	server, client := d.serve(harness.Native)
	for i := range count {
		put(t, client, fmt.Sprint("key", i), strings.Repeat(fmt.Sprintf("%4d", i), 256<<10))
	}
	wanted := readKeys(t, client)
	harness.Must(t, server.Stop())
	meminfo := filepath.Join(t.TempDir(), "meminfo")
	harness.Must(t, os.WriteFile(meminfo, fmt.Appendf(nil, "MemTotal: %d kB\n", memoryKiB), 0o600))
	restored := harness.PrepareForTest(t, harness.Options{Kind: harness.Native})
	command := exec.Command("unshare", append([]string{"--mount", "sh", "-c", `mount --bind "$0" /proc/meminfo && exec "$@"`,
		meminfo, restored.Binary, "restore", "--backup-url=" + d.url}, storeFlags(t, restored)...)...)
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	harness.Must(t, restored.Start())
	expectKeys(t, connect(t, restored), wanted)
}
