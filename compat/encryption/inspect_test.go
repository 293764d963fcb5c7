package encryption

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

// call runs a program to its end and gives its exit code and what it said.
func call(t *testing.T, path string, arguments ...string) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, path, arguments...).CombinedOutput()
	var exit *exec.ExitError
	if errors.As(err, &exit) && ctx.Err() == nil {
		return exit.ExitCode(), string(out)
	}
	if err != nil {
		t.Fatalf("%s %v: %v: %s", path, arguments, err, out)
	}
	return 0, string(out)
}

func keelson(t *testing.T, arguments ...string) (int, string) {
	t.Helper()
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	return call(t, binary, arguments...)
}

// tool runs one of etcd's.
func tool(t *testing.T, name string, arguments ...string) (int, string) {
	t.Helper()
	path, err := harness.Tool(name)
	harness.Must(t, err)
	return call(t, path, arguments...)
}

// group is what inspect says of the values that have a resource and a key in common.
type group struct {
	Resource, Provider, Version, Key string
	Count, Opened, Closed            int
	FirstClosed                      string `json:"first_closed"`
}

// inspect gives the groups of secrets, and the exit code.
func inspect(t *testing.T, flags ...string) ([]group, int) {
	t.Helper()
	code, out := keelson(t, append([]string{"encryption", "inspect", "-w", "json"}, flags...)...)
	var report struct{ Values []group }
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var secrets []group
	for _, each := range report.Values {
		if each.Resource == "secrets" {
			secrets = append(secrets, each)
		}
	}
	return secrets, code
}

// apiServer is a kube-apiserver, which may seal secrets itself.
type apiServer struct {
	*kube.APIServer
	t *testing.T
}

// startAPIServer returns once the server has created the default namespace.
func startAPIServer(t *testing.T, store *harness.Server, flags ...string) *apiServer {
	t.Helper()
	a := &apiServer{kube.StartAPIServer(t, append(kube.StoreFlags(store), flags...)...), t}
	a.MustDo(t, "GET", "/api/v1/namespaces/default", "")
	return a
}

// ask sends a request once. It must succeed within 10 seconds.
func (a *apiServer) ask(method, path, body string) error {
	contentType := "application/json"
	if method == "PATCH" {
		contentType = "application/merge-patch+json"
	}
	start := time.Now()
	code, _, err := a.Do(method, path, contentType, []byte(body))
	took := time.Since(start)
	return harness.Expect(err == nil && code < 300 && took < 10*time.Second, "%s %s: status %d after %s: %v", method, path, code, took, err)
}

func (a *apiServer) createSecret(name string) {
	a.t.Helper()
	body := fmt.Sprintf(`{"metadata":{"name":%q},"stringData":{"password":%q}}`, name, canary+name)
	harness.Must(a.t, a.ask("POST", "/api/v1/namespaces/default/secrets", body))
}

// Secrets that a real kube-apiserver sealed, with each of its providers: on Keelson while that runs, and in a snapshot
// of etcd.
func TestInspectOpensWhatAnAPIServerSealed(t *testing.T) {
	for i, provider := range []string{"aesgcm", "aescbc", "secretbox"} {
		t.Run(provider, func(t *testing.T) {
			store := harness.Start(t, harness.Options{Kind: []harness.Kind{harness.Native, harness.Etcd}[i%2]})
			first, second := NewKey(provider, "key1"), NewKey(provider, "key2")
			right := harness.TempFile(t, "enc.yaml", Configuration(first, Key{}))
			api := startAPIServer(t, store, "--encryption-provider-config="+right)
			api.createSecret("one")
			api.createSecret("two")
			if found, err := Find(store.Dir, canary); err != nil || len(found) > 0 {
				t.Fatalf("the API server has sealed nothing: %v %v", found, err)
			}
			from := "--from=etcd:" + store.ClientURL
			if i%2 == 1 {
				file := filepath.Join(t.TempDir(), "saved.db")
				if code, out := tool(t, "etcdctl", "--endpoints="+store.ClientURL, "snapshot", "save", file); code != 0 {
					t.Fatal(out)
				}
				from = "--from=snapshot:" + file
			}
			expect := func(wanted group, exit int, flags ...string) {
				t.Helper()
				found, code := inspect(t, append(flags, from)...)
				if code != exit || len(found) != 1 || found[0] != wanted {
					t.Fatalf("exit code %d, %+v, want %d, %+v", code, found, exit, wanted)
				}
			}
			wanted := group{Resource: "secrets", Provider: provider, Version: "v1", Key: "key1", Count: 2}
			expect(wanted, 0)
			opened := wanted
			opened.Opened = 2
			expect(opened, 0, "--keys="+right)
			expect(opened, 0, "--keys="+harness.TempFile(t, "next.yaml", Configuration(second, first)))
			closed := wanted
			closed.Closed, closed.FirstClosed = 2, "/registry/secrets/default/one"
			expect(closed, 1, "--keys="+harness.TempFile(t, "wrong.yaml", Configuration(second)))
			code, out := keelson(t, "encryption", "inspect", from, "--keys="+harness.TempFile(t, "other.yaml", Configuration(second)))
			if code != 1 || !strings.Contains(out, "2 failed to decrypt; first key: /registry/secrets/default/one") {
				t.Fatalf("exit code %d: %s", code, out)
			}
		})
	}
}

// serving starts a server on a store that was made, and looks at its secrets and its HashKV.
func (r *run) serving(options harness.Options) uint32 {
	r.t.Helper()
	s := harness.Start(r.t, options)
	client, err := s.Client()
	harness.Must(r.t, err)
	defer func() { _ = client.Close() }()
	r.expectValues(client)
	return hashOf(r.t, client, s.ClientURL)
}

func hashOf(t *testing.T, client *clientv3.Client, url string) uint32 {
	t.Helper()
	answer, err := client.HashKV(context.Background(), url, 0)
	harness.Must(t, err)
	return answer.Hash
}

// placeOf is where a server keeps its store, as migrate names it.
func placeOf(options harness.Options) string {
	data := filepath.Join(options.Dir, "data")
	switch options.Kind {
	case harness.SQLite:
		return "sqlite:" + filepath.Join(data, "keelson.sqlite")
	case harness.Postgres, harness.MySQL:
		return options.Database
	default:
		return "native:" + data
	}
}

// A store that is sealed is moved with its configuration, and only with it.
func TestASealedStoreIsMigrated(t *testing.T) {
	for _, from := range harness.DurableBackends {
		to := harness.Native
		if from == harness.Native {
			to = harness.SQLite
		}
		t.Run(string(from), func(t *testing.T) { migrateSealed(t, from, to) })
	}
}

func migrateSealed(t *testing.T, kind, other harness.Kind) {
	r := newRun(t, kind)
	r.configure(NewKey("aesgcm", "key1"))
	r.put("old", 20)
	r.restart("--encryption-config=" + r.config)
	r.awaitSettled()
	r.put("new", 20)
	r.expectFound(canary, false)
	hash := hashOf(t, r.client, r.server.ClientURL)
	harness.Must(t, r.server.Stop())
	next := harness.Options{Kind: other, Dir: t.TempDir()}
	from, to := "--from="+placeOf(r.server.Options), "--to="+placeOf(next)
	if code, out := keelson(t, "migrate", from, to); code != 1 || !strings.Contains(out, "--encryption-config") {
		t.Fatalf("without the configuration: exit code %d: %s", code, out)
	}
	if code, out := keelson(t, "migrate", from, to, "--encryption-config="+r.config); code != 0 {
		t.Fatal(out)
	}
	next.Flags = []string{"--encryption-config=" + r.config}
	if found := r.serving(next); found != hash {
		t.Fatalf("HashKV %d, want %d", found, hash)
	}
	found, code := inspect(t, from, "--encryption-config="+r.config)
	if code != 0 || len(found) != 1 || found[0].Provider != "plain" || found[0].Count != len(r.values) {
		t.Fatalf("exit code %d: %+v", code, found)
	}
	if found, err := Find(r.server.Dir, canary); err != nil || len(found) > 0 {
		t.Fatalf("reading it has left secrets: %v %v", found, err)
	}
}

// A sealed snapshot tells nothing without the configuration, to Keelson or to etcd.
func TestASealedSnapshot(t *testing.T) {
	for _, kind := range harness.Turn(t, harness.Seed(t), harness.Native, harness.SQLite) {
		t.Run(string(kind), func(t *testing.T) { saveSealed(t, kind) })
	}
}

func saveSealed(t *testing.T, kind harness.Kind) {
	r := newRun(t, kind)
	r.configure(NewKey("secretbox", "key1"))
	r.restart("--encryption-config=" + r.config)
	r.put("a", 50)
	hash := hashOf(t, r.client, r.server.ClientURL)
	folder := t.TempDir()
	file := filepath.Join(folder, "saved.db")
	if code, out := tool(t, "etcdctl", "--endpoints="+r.server.ClientURL, "snapshot", "save", file); code != 0 {
		t.Fatal(out)
	}
	if found, err := Find(folder, canary); err != nil || len(found) > 0 {
		t.Fatalf("the snapshot holds secrets: %v", err)
	}
	next := harness.Options{Kind: harness.Native, Dir: t.TempDir()}
	arguments := []string{"migrate", "--bump-revision=0", "--from=snapshot:" + file, "--to=native:" + filepath.Join(next.Dir, "data")}
	if code, out := keelson(t, arguments...); code != 1 || !strings.Contains(out, "--encryption-config") {
		t.Fatalf("without the configuration: exit code %d: %s", code, out)
	}
	if code, out := keelson(t, append(arguments, "--encryption-config="+r.config)...); code != 0 {
		t.Fatal(out)
	}
	next.Flags = []string{"--encryption-config=" + r.config}
	if found := r.serving(next); found != hash {
		t.Fatalf("HashKV %d, want %d", found, hash)
	}
	r.restoredByEtcd(file)
}

// restoredByEtcd restores a sealed snapshot with etcd's own tool: that refuses it, or etcd does not start on it.
func (r *run) restoredByEtcd(file string) {
	r.t.Helper()
	options := harness.Options{Kind: harness.Etcd, Dir: r.t.TempDir(), ReadyTimeout: 10 * time.Second}
	code, out := tool(r.t, "etcdutl", "snapshot", "restore", file, "--data-dir="+filepath.Join(options.Dir, "data"))
	if code != 0 {
		r.t.Logf("etcdutl refuses it: %s", out)
		return
	}
	etcd, err := harness.New(options)
	if err == nil {
		etcd.Kill()
		r.t.Fatal("etcd serves a sealed snapshot")
	}
	if !strings.Contains(err.Error(), "storage version is not supported") {
		r.t.Fatalf("etcd does not start for another reason: %v", err)
	}
}
