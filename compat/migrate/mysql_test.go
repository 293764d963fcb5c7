package migrate

import (
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

func newMySQLDatabase(t *testing.T) string {
	return harness.MustValue(harness.NewSharedURL(harness.MySQL))(t)
}

// lasting omits the keys that a stopped API server's leases remove, the one that kine writes at its start, and the IDs of
// leases, which kine does not have.
func lasting(t *testing.T, store *harness.Server) (out []string) {
	for _, line := range seenPlain(t, store) {
		key, _, _ := strings.Cut(line, " ")
		if strings.HasPrefix(key, "/registry/") && key != "/registry/health" && !strings.Contains(key, "erleases/") {
			out = append(out, line[:strings.LastIndex(line, " lease ")])
		}
	}
	return out
}

// A kube-apiserver's data goes from kine to Keelson in the same database, and back to kine in another.
func TestMySQLFromKineAndBack(t *testing.T) {
	const configMaps = "/api/v1/namespaces/default/configmaps"
	url, other := newMySQLDatabase(t), newMySQLDatabase(t)
	// The API server is stopped when this returns.
	serve := func(store *harness.Server, name string) {
		t.Run(name, func(t *testing.T) {
			api := kube.StartAPIServer(t, kube.StoreFlags(store)...)
			api.MustDo(t, "POST", configMaps, kube.ConfigMap(name, "1"))
			api.MustDo(t, "PUT", configMaps+"/first", kube.ConfigMap("first", name))
		})
	}
	expectSame := func(wanted []string, store *harness.Server) {
		t.Helper()
		if difference := unequal(wanted, lasting(t, store)); difference != "" || len(wanted) < 50 {
			t.Fatalf("%s, %d keys: %s", store.Kind, len(wanted), difference)
		}
	}

	kine := harness.Start(t, harness.Options{Kind: harness.Kine, Database: url})
	serve(kine, "first")
	wanted := lasting(t, kine)
	expectFailure(t, "kine-"+url, url, "stop kine")
	harness.Must(t, kine.Stop())
	mustMigrate(t, "kine-"+url, url)

	keelson := harness.Start(t, harness.Options{Kind: harness.MySQL, Database: url})
	expectSame(wanted, keelson)
	serve(keelson, "second")
	wanted = lasting(t, keelson)
	harness.Must(t, keelson.Stop())
	mustMigrate(t, url, "kine-"+other)

	back := harness.Start(t, harness.Options{Kind: harness.Kine, Database: other})
	expectSame(wanted, back)
	serve(back, "third")
}

func TestMySQLKineDoesNotStartOnAnUnfinishedTable(t *testing.T) {
	url := newMySQLDatabase(t)
	stalled(t, "migrate", "kine-"+url)()
	expectNoStart(t, harness.Options{Kind: harness.Kine, Dir: t.TempDir(), Database: url}, "Unknown column")
	source := harness.Start(t, harness.Options{Kind: harness.Native})
	harness.Must(t, newLoader(harness.Seed(t)).loadAsAPIServer(source, 100))
	mustMigrate(t, "etcd:"+source.ClientURL, "kine-"+url)
	kine := harness.Start(t, harness.Options{Kind: harness.Kine, Database: url})
	if difference := unequal(lasting(t, source), lasting(t, kine)); difference != "" {
		t.Fatal(difference)
	}
}
