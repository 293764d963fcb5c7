package diagnostics

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

type usage struct {
	Keys, Bytes     int64
	HistoryVersions int64 `json:"history_versions"`
	HistoryBytes    int64 `json:"history_bytes"`
	Writes          int64
}

type group struct {
	Name string
	usage
	Remainder  bool
	Namespaces []group
	Prefix     string
}

type keyUsage struct {
	Key                 string
	Exact               []byte `json:"key_base64"`
	Size                int    `json:"key_size"`
	Resource, Namespace string
	usage
	Version int64
}

type spaceReport struct {
	Revision, Compacted   int64
	Total                 usage
	Resources, Namespaces []group
	Largest               []keyUsage `json:"largest_keys"`
	MostWritten           []keyUsage `json:"most_written_keys"`
}

func inspect(t *testing.T, flags ...string) (report spaceReport) {
	t.Helper()
	r := keelson(t, append([]string{"inspect", "-o", "json"}, flags...)...)
	if r.code != 0 || strings.Contains(r.stdout, "~") {
		t.Fatalf("inspect %v failed, or printed a value: %+v", flags, r)
	}
	r.decode(t, &report)
	return report
}

const (
	webPod    = "/registry/pods/shop/web"                  // 23 bytes
	dnsPod    = "/registry/pods/kube-system/dns"           // 30
	nodeKey   = "/registry/minions/n1"                     // 20
	leaseKey  = "/registry/leases/kube-system/l"           // 30
	issuerKey = "/registry/cert-manager.io/issuers/shop/a" // 40
	binaryKey = "/app/\xff\x1b[2J\n"                       // 11
)

// writeKnownData ends at revision 12, compacted at 4.
func writeKnownData(s store) {
	s.commit(put(webPod, 5000), put("/registry/events/shop/gone", 70))
	s.commit(clientv3.OpDelete("/registry/events/shop/gone"))
	s.compact(s.commit(put(webPod, 1000), put(nodeKey, 400)))
	s.commit(put(webPod, 2000), put(dnsPod, 600), put(issuerKey, 100), put(binaryKey, 9))
	for range 6 {
		s.commit(put(leaseKey, 20))
	}
	s.commit(clientv3.OpDelete(issuerKey))
}

func knownReport() spaceReport {
	web, dns, node := usage{1, 2023, 1, 1023, 1}, usage{1, 630, 0, 0, 1}, usage{1, 420, 0, 0, 0}
	lease, issuer, binary := usage{1, 50, 5, 250, 6}, usage{0, 0, 2, 180, 2}, usage{1, 20, 0, 0, 1}
	only := func(resource, prefix, namespace string, u usage) group {
		return group{Name: resource, Prefix: prefix, usage: u, Namespaces: []group{{Name: namespace, usage: u}}}
	}
	keys := []keyUsage{
		{webPod, []byte(webPod), 23, "pods", "shop", web, 3},
		{dnsPod, []byte(dnsPod), 30, "pods", "kube-system", dns, 1},
		{nodeKey, []byte(nodeKey), 20, "nodes", "", node, 1},
		{leaseKey, []byte(leaseKey), 30, "leases", "kube-system", lease, 6},
		{issuerKey, []byte(issuerKey), 40, "issuers.cert-manager.io", "shop", issuer, 0},
		{`/app/\xff\x1b[2J\x0a`, []byte(binaryKey), 11, "/app/", "", binary, 1},
	}
	return spaceReport{
		Revision: 12, Compacted: 4, Total: usage{5, 3143, 8, 1453, 11},
		Resources: []group{
			{Name: "pods", Prefix: "/registry/pods/", usage: usage{2, 2653, 1, 1023, 2},
				Namespaces: []group{{Name: "shop", usage: web}, {Name: "kube-system", usage: dns}}},
			only("nodes", "/registry/minions/", "", node), only("leases", "/registry/leases/", "kube-system", lease),
			only("issuers.cert-manager.io", "/registry/cert-manager.io/issuers/", "shop", issuer), only("/app/", "/app/", "", binary),
		},
		Namespaces: []group{
			{Name: "shop", usage: usage{1, 2023, 3, 1203, 3}},
			{Name: "kube-system", usage: usage{2, 680, 5, 250, 7}},
			{Name: "", usage: usage{2, 440, 0, 0, 1}},
		},
		Largest:     keys,
		MostWritten: []keyUsage{keys[3], keys[4], keys[0], keys[5], keys[1]},
	}
}

func saveSnapshot(t *testing.T, server *harness.Server) string {
	snapshot := "snapshot:" + filepath.Join(t.TempDir(), "db")
	r := keelson(t, "migrate", "--from=etcd:"+server.ClientURL, "--to="+snapshot)
	expectEqual(t, r.stderr, r.code, 0)
	return snapshot
}

func TestEndpointSnapshotAndStoreAgree(t *testing.T) {
	forEachBackend(t, func(t *testing.T, server *harness.Server) {
		empty := spaceReport{1, 0, usage{}, []group{}, []group{}, []keyUsage{}, []keyUsage{}}
		expectEqual(t, "empty store", inspect(t, endpoint(server)), empty)
		writeKnownData(connect(t, server))
		expectEqual(t, "endpoint", inspect(t, endpoint(server)), knownReport())
		expectEqual(t, "snapshot", inspect(t, "--from", saveSnapshot(t, server)), knownReport())
		harness.Must(t, server.Stop())
		stored := map[harness.Kind]string{
			harness.Native:   "native:" + server.DataDir,
			harness.SQLite:   "sqlite:" + filepath.Join(server.DataDir, "keelson.sqlite"),
			harness.Postgres: "postgres:" + server.Database,
			harness.MySQL:    server.Database,
		}
		if server.Kind != harness.Memory {
			expectEqual(t, "stopped store", inspect(t, "--from", stored[server.Kind]), knownReport())
		}
	})
}

func TestEtcdAsTheSource(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Etcd})
	writeKnownData(connect(t, server))
	expectEqual(t, "endpoint", inspect(t, endpoint(server)), knownReport())
	doctor(t, endpoint(server)).expect("connection", "critical", "The server is etcd")
	harness.Must(t, server.Stop())
	expectEqual(t, "directory", inspect(t, "--from=native:"+server.DataDir), knownReport())
}

func TestKineTableAsTheSource(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Memory})
	s := connect(t, server)
	s.commit(put(webPod, 100))
	s.commit(put(nodeKey, 10))
	table := "kine-sqlite:" + filepath.Join(t.TempDir(), "state.db")
	r := keelson(t, "migrate", "--from=etcd:"+server.ClientURL, "--to="+table)
	expectEqual(t, r.stderr, r.code, 0)
	pods := inspect(t, "--from", table).Resources[0]
	expectEqual(t, "largest resource", []any{pods.Name, pods.Keys, pods.Bytes}, []any{"pods", int64(1), int64(123)})
}

func TestEncryptedDirectoryNeedsItsKeys(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, "all: true", "first"))
	keys := "--encryption-config=" + config
	server := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{keys}})
	writeKnownData(connect(t, server))
	harness.Must(t, server.Stop())
	expectText(t, keelson(t, "inspect", "--from=native:"+server.DataDir).stderr, "the stored data is encrypted")
	expectEqual(t, "directory", inspect(t, "--from=native:"+server.DataDir, keys), knownReport())
}

func TestTablesAndMistakes(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Native})
	writeKnownData(connect(t, server))
	table := keelson(t, "inspect", endpoint(server)).stdout
	expectText(t, table, "12, compacted at 4", "3.1 KiB in 5 keys", "3.6 KiB  2.6 KiB   1023 B     2       2  pods\n",
		"pods in shop\n", "deleted       2  "+issuerKey, `/app/\xff\x1b[2J\x0a`, "since the last compaction")
	if strings.ContainsAny(table, "~\x1b") || strings.Contains(table, "\xff") {
		t.Errorf("the tables contain a value or a raw byte:\n%q", table)
	}
	expectEqual(t, "remainder", inspect(t, endpoint(server), "--top=1").Resources[1],
		group{"other", usage{3, 490, 7, 430, 9}, true, []group{}, ""})

	for _, mistake := range []struct {
		flags []string
		code  int
		text  string
	}{
		{[]string{"--top=0"}, 2, "from 1 to 1000"},
		{[]string{"--endpoint=http://127.0.0.1:1,http://127.0.0.1:2"}, 2, "one URL"},
		{[]string{"--top=1001"}, 2, "from 1 to 1000"},
		{[]string{endpoint(server), "--from=snapshot:x"}, 2, "cannot be combined"},
		{[]string{"--from=snapshot:" + server.LogFile}, 1, server.LogFile},
		{[]string{"--from=native:" + server.DataDir}, 1, "in use"},
	} {
		r := keelson(t, append([]string{"inspect"}, mistake.flags...)...)
		expectEqual(t, r.stderr, r.code, mistake.code)
		expectText(t, r.stderr, mistake.text)
	}
}

// Half of the keys are each a resource of their own, which is the worst case for grouping.
func TestManyKeys(t *testing.T) {
	keys := 100_000
	if harness.Proving() {
		keys = 1_000_000
	}
	server := harness.Start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--max-txn-ops=5000"}})
	s := connect(t, server)
	for first := 0; first < keys; first += 5000 {
		var batch []clientv3.Op
		for i := first; i < first+5000; i += 2 {
			batch = append(batch, put(fmt.Sprintf("/registry/pods/n%04d/p%07d", i/2%5000, i), 71), put(fmt.Sprintf("/j%07d/k", i), 0))
		}
		s.commit(batch...)
	}
	before, err := harness.ResidentMiB(server.Pid())
	harness.Must(t, err)
	started := time.Now()
	report := inspect(t, endpoint(server))
	after, err := harness.ResidentMiB(server.Pid())
	harness.Must(t, err)
	t.Logf("%d keys in %s; resident memory %.0f MiB before, %.0f MiB after", keys, time.Since(started), before, after)
	half := int64(keys / 2)
	expectEqual(t, "pods", report.Resources[0].usage, usage{half, 100 * half, 0, 0, half})
	expectEqual(t, "total", report.Total.Keys, int64(keys))
	expectEqual(t, "rows", []int{len(report.Resources), len(report.Namespaces), len(report.Largest)}, []int{21, 21, 20})
	if after > before+16 {
		t.Errorf("the report took %.0f MiB", after-before)
	}
	expectEqual(t, "series", len(scrape(t, server, "keelson_resource_writes_total")), 257)
}

// Since snapshots are encrypted by default, `encryption inspect` needs Keelson's keys too, which are often in the same file.
func TestEncryptionInspectOpensTheSourceWithItsKeys(t *testing.T) {
	t.Parallel()
	keys, others := t.TempDir()+"/keys.yaml", t.TempDir()+"/others.yaml"
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [secrets]", "key"))
	harness.Must(t, harness.WriteEncryptionConfig(others, "resources: [secrets]", "other"))
	server := harness.Start(t, harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + keys}})
	connect(t, server).commit(put("/registry/secrets/shop/db", 10))
	from := "--from=etcd:" + server.ClientURL
	expectText(t, keelson(t, "encryption", "inspect", from, "--keys="+keys).stdout, "secrets")
	expectText(t, keelson(t, "encryption", "inspect", from, "--keys="+others).stderr, "set --encryption-config")
}
