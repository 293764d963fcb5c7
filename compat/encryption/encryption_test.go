package encryption

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	canary  = "canary-of-a-secret-"
	settled = "all stored data matches the encryption configuration"
)

func TestMain(m *testing.M) { harness.Main(m) }

type run struct {
	t      *testing.T
	server *harness.Server
	client *clientv3.Client
	config string
	values map[string]string
	// How often the server has said that it is settled, and that the file has changed.
	settled, changed int
}

func newRun(t *testing.T, kind harness.Kind) *run {
	t.Helper()
	options := harness.Options{Kind: kind}
	r := &run{t: t, server: harness.Start(t, options), values: map[string]string{}}
	r.config = filepath.Join(t.TempDir(), "encryption.yaml")
	r.connect()
	return r
}

func (r *run) connect() {
	r.t.Helper()
	r.client = harness.Connect(r.t, r.server)
}

func (r *run) configure(keys ...Key) {
	r.t.Helper()
	harness.Must(r.t, os.WriteFile(r.config, []byte(Configuration(keys...)), 0o600))
}

// put writes secrets of which each value has the canary, each twice, so that there are old revisions.
func (r *run) put(name string, count int) {
	r.t.Helper()
	for i := range count {
		key := fmt.Sprintf("/registry/secrets/default/%s-%d", name, i)
		for _, value := range []string{canary + "old", canary + key} {
			if _, err := r.client.Put(context.Background(), key, value); err != nil {
				r.t.Fatal(err)
			}
			r.values[key] = value
		}
	}
}

func (r *run) awaitSettled() {
	r.t.Helper()
	r.settled++
	r.awaitLog(settled, r.settled)
}

func (r *run) awaitLog(text string, times int) {
	r.t.Helper()
	harness.Await(r.t, fmt.Sprintf("%d log lines with %q", times, text), func() bool {
		return strings.Count(r.server.Log(), text) >= times
	})
}

// ask runs `keelson encryption` against the server.
func (r *run) ask(command string, flags ...string) string {
	r.t.Helper()
	code, out := keelson(r.t, append([]string{"encryption", command, "--endpoint=" + r.server.ClientURL}, flags...)...)
	if code != 0 {
		r.t.Fatalf("keelson encryption %s: %d: %s", command, code, out)
	}
	return out
}

func (r *run) expectValues(client *clientv3.Client) {
	r.t.Helper()
	var answer *clientv3.GetResponse
	read := func() (err error) {
		answer, err = client.Get(context.Background(), "/registry/secrets/", clientv3.WithPrefix())
		return err
	}
	var err error
	if client == r.client && len(r.values) > 0 {
		err = r.server.ReadCold(read)
	} else {
		err = read()
	}
	harness.Must(r.t, err)
	if len(answer.Kvs) != len(r.values) {
		r.t.Fatalf("%d secrets, want %d", len(answer.Kvs), len(r.values))
	}
	for _, kv := range answer.Kvs {
		if string(kv.Value) != r.values[string(kv.Key)] {
			r.t.Fatalf("%s has another value", kv.Key)
		}
	}
}

// find looks wherever the server writes: in its folder, which has its log, in what it has open, and in a dump of its
// database, which has values in hexadecimal.
func (r *run) find(what string) []string {
	r.t.Helper()
	found, err := Find(r.server.Dir, what)
	harness.Must(r.t, err)
	if r.server.Running() {
		open, err := Open(r.server.Pid(), what)
		harness.Must(r.t, err)
		found = append(found, open...)
	}
	if !r.server.Kind.Remote() {
		return found
	}
	database := harness.MustValue(harness.SharedDatabase(r.server.Kind))(r.t)
	dump, err := database.Dump(harness.DatabaseOf(r.server.Database), "keelson")
	harness.Must(r.t, err)
	if strings.Contains(dump, hex.EncodeToString([]byte(what))) || strings.Contains(dump, what) {
		found = append(found, "a dump")
	}
	return found
}

func (r *run) expectFound(what string, wanted bool) {
	r.t.Helper()
	if found := r.find(what); wanted != (len(found) > 0) {
		r.t.Fatalf("%q found: %v, want that %v", what, found, wanted)
	}
}

// reconfigure changes the file under a running server, and waits until it is in force.
func (r *run) reconfigure(keys ...Key) {
	r.t.Helper()
	r.configure(keys...)
	r.changed++
	r.awaitLog("the encryption configuration has changed", r.changed)
}

func (r *run) restart(flags ...string) {
	r.t.Helper()
	r.server.Flags = flags
	harness.Must(r.t, r.server.Restart())
}

func secrets() int {
	if harness.Proving() {
		return 10_000
	}
	return 250
}

// Secrets older than the protection, and newer ones; another key and other seeds under way; restarts without the old
// key, and at last without any; etcd on the directory before and after the way back.
//
//keelson:ci
func TestNoSecretIsFound(t *testing.T) {
	for _, kind := range harness.DurableBackends {
		for _, provider := range []string{"aesgcm", "aescbc", "secretbox"} {
			t.Run(string(kind)+"/"+provider, func(t *testing.T) {
				t.Parallel()
				noSecretIsFound(newRun(t, kind), provider)
			})
		}
	}
}

func noSecretIsFound(r *run, provider string) {
	r.t.Helper()
	first, second := NewKey(provider, "key1"), NewKey(provider, "key2")
	r.put("before", secrets())
	r.expectFound(canary, true)
	r.configure(first)
	r.restart("--encryption-config=" + r.config)
	r.awaitSettled()
	r.put("after", secrets())
	r.expectFound(canary, false)
	r.restart("--encryption-config=" + r.config)
	r.expectValues(r.client)
	if _, err := r.client.Put(context.Background(), "/registry/configmaps/default/plain", "unsealed-canary"); err != nil {
		r.t.Fatal(err)
	}
	r.expectFound("unsealed-canary", true)

	r.reconfigure(second, first)
	r.reconfigure(second)
	r.ask("rotate")
	r.awaitSettled()
	r.restart("--encryption-config=" + r.config)
	r.expectValues(r.client)
	r.expectFound(canary, false)
	for _, key := range []Key{first, second} {
		r.expectFound(key.Secret, false)
		if found, err := InCore(r.server.Pid(), key.Secret); found || err != nil {
			r.t.Fatalf("the key %s in a core file: %v, %v", key.Name, found, err)
		}
	}
	if found, err := InCore(r.server.Pid(), canary); !found || err != nil {
		r.t.Fatalf("what a core file has is not found: %v", err)
	}
	report := r.ask("status")
	if strings.Contains(report, first.Name) || !strings.Contains(report, second.Name) {
		r.t.Fatalf("the old key is in use still: %s", report)
	}
	r.ask("verify")
	if r.server.Kind == harness.Native {
		r.expectEtcd(false)
		harness.Must(r.t, r.server.Start())
	}

	r.reconfigure(Key{}, second)
	r.awaitSettled()
	r.restart()
	r.expectValues(r.client)
	r.expectFound(canary, true)
	if r.server.Kind == harness.Native {
		r.expectEtcd(true)
	}
}

// expectEtcd stops the server and starts etcd on its directory, which serves the secrets or refuses to start.
func (r *run) expectEtcd(serves bool) {
	r.t.Helper()
	harness.Must(r.t, r.server.Stop())
	etcd, err := harness.New(harness.Options{Kind: harness.Etcd, Dir: r.server.Dir, ReadyTimeout: 10 * time.Second})
	if serves != (err == nil) {
		r.t.Fatalf("etcd serves the directory: %v, want that %v", err, serves)
	}
	if err != nil {
		return
	}
	defer etcd.Kill()
	client, err := etcd.Client()
	harness.Must(r.t, err)
	defer func() { _ = client.Close() }()
	r.expectValues(client)
}

func get(url string) (string, error) {
	answer, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	return string(body), err
}

// A file with a mistake, or without a key that is needed, changes nothing and is complained of.
func TestABadFileStaysOutOfForce(t *testing.T) {
	r := newRun(t, harness.Native)
	r.configure(NewKey("aesgcm", "key1"))
	r.restart("--encryption-config=" + r.config)
	r.awaitSettled()
	r.configure(NewKey("aesgcm", "key2"))
	harness.Must(t, r.server.AwaitLog("keeping the previous one", harness.Timeout))
	r.awaitReason("the configuration file could not be applied")
	r.put("still", 10)
	r.expectFound(canary, false)
	page, err := get(r.server.ClientURL + "/readyz?verbose")
	if err != nil || !strings.Contains(page, "[!]encryption_config") || !strings.Contains(page, "aesgcm/key1/") {
		t.Fatalf("%v: %s", err, page)
	}
	page, err = get(r.server.ClientURL + "/metrics")
	if err != nil || !strings.Contains(page, "\nkeelson_encryption_config_refused 1\n") {
		t.Fatalf("%v: the metric does not say so", err)
	}
	if err := r.server.Restart(); err == nil || !strings.Contains(err.Error(), "aesgcm/key1/") {
		t.Fatalf("a start without the key that protects the data: %v", err)
	}
}
