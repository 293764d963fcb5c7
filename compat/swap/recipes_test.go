package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

// devStandIn shortens the recipes' runs, and builds nothing: other suites use the build directory. This suite's targets
// are built already, and other suites run the tests of the example log.
const devStandIn = `#!/bin/sh
command=$1
shift
case $command in
  lab) echo "$KEELSON_LAB_BIN" ;;
  test) ;;
  swap) exec "$KEELSON_ROOT/dev" swap -rounds 1 -output "$(mktemp -d results-XXXXXX)" "$@" ;;
  *) exec "$KEELSON_ROOT/dev" "$command" --output "$(mktemp -d other-XXXXXX)" "$@" ;;
esac
`

// shell runs the commands of docs/experiments.md in a directory that looks like the source directory.
type shell struct {
	t   *testing.T
	dir string
}

func newShell(t *testing.T) shell {
	t.Parallel()
	s := shell{t, t.TempDir()}
	harness.Must(t, os.WriteFile(filepath.Join(s.dir, "dev"), []byte(devStandIn), 0o700))
	harness.Must(t, os.Mkdir(filepath.Join(s.dir, "build"), 0o700))
	s.link("compat", filepath.Join(harness.Root(), "compat"))
	s.link("build/release", harness.BuildFolder())
	return s
}

func (s shell) link(name, target string) {
	harness.Must(s.t, os.Symlink(target, filepath.Join(s.dir, name)))
}

func recipe(t *testing.T, heading string) []string {
	return harness.DocumentedCommands(t, "../experiments.md", heading)
}

func (s shell) run(commands ...string) (string, error) {
	bash := exec.Command("bash", "-ec", strings.Join(commands, "\n"))
	bash.Dir = s.dir
	bash.Env = append(os.Environ(), "KEELSON_ROOT="+harness.Root(), "KEELSON_BIN="+harness.MustValue(harness.KeelsonBinary())(s.t),
		"KEELSON_LAB_BIN="+harness.MustValue(harness.LabBinary())(s.t))
	output, err := bash.CombinedOutput()
	s.t.Logf("%s", output)
	return string(output), err
}

// results runs commands of which one is `./dev swap`.
func (s shell) results(commands ...string) results {
	harness.MustValue(s.run(commands...))(s.t)
	dir := harness.MustValue(filepath.Glob(filepath.Join(s.dir, "results-*")))(s.t)[0]
	defer os.RemoveAll(dir)
	return readResults(s.t, dir)
}

func TestRecipeCompare(t *testing.T) {
	r := newShell(t).results(recipe(t, "Compare stores on your workload")...)
	r.expect(t, "create configmaps: requests", 3001, reachedFully)
	r.expect(t, "get configmaps: requests", 3000, reachedFully)
}

func TestRecipeOwnStore(t *testing.T) {
	s := newShell(t)
	s.link("my-store", harness.MustValue(harness.Tool("etcd"))(t))
	running := harness.Start(t, harness.Options{Kind: harness.Memory})
	commands := recipe(t, "Plug in your own store or log")
	commands[0] = strings.Replace(commands[0], "http://127.0.0.1:2379", running.ClientURL, 1)
	s.results(commands[:2]...).expect(t, "create: calls", 2000, reachedFully)
	s.results(commands[2:]...).expect(t, "create: calls", 2000, reachedFully)
}

func TestRecipeController(t *testing.T) {
	s, runs := newShell(t), 1
	if harness.Proving() {
		runs = 10
	}
	commands := recipe(t, "Test a controller under faults")
	setUp, test, useFaults := strings.Join(commands[:2], "\n"), commands[2], commands[3]
	for range runs {
		harness.MustValue(s.run(setUp, test))(t)
		output, err := s.run(setUp, useFaults, commands[4])
		failed := regexp.MustCompile(`--- FAIL: (\w+)`).FindAllStringSubmatch(output, -1)
		if err == nil || len(failed) != 1 || failed[0][1] != "TestBuggy" || !strings.Contains(output, "has 2 records") {
			t.Fatalf("with faults, these failed: %q", failed)
		}
	}
}

const (
	shop       = `{"metadata": {"name": "shop"}}`
	deployment = `{"metadata": {"name": "web"}, "spec": {"replicas": 4, "selector": {"matchLabels": {"app": "web"}},
  "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "web"}]}}}}`
	webhook = `{"metadata": {"name": "guard"}, "webhooks": [{"name": "guard.example.com", "clientConfig": {"url": "https://%s"},
  "sideEffects": "None", "admissionReviewVersions": ["v1"],
  "rules": [{"operations": ["*"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}]}]}`
	converted = `{"metadata": {"name": "widgets.example.com"}, "spec": {"group": "example.com", "scope": "Cluster",
  "names": {"plural": "widgets", "kind": "Widget"},
  "conversion": {"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": {"url": "https://%s"}}},
  "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}},
    {"name": "v2", "served": true, "storage": false, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}`
)

// original is a cluster that has ended. It had the Deployment at `revision`, and deleted it later.
type original struct {
	backup, snapshot, encryption string
	revision                     int64
	webhookCalls                 atomic.Int64 // since its end
}

func recordCluster(t *testing.T) *original {
	o := &original{backup: t.TempDir(), snapshot: filepath.Join(t.TempDir(), "snapshot.db"), encryption: filepath.Join(t.TempDir(), "keys.yaml")}
	harness.Must(t, harness.WriteEncryptionConfig(o.encryption, "resources: ['*.*']", "key"))
	server := harness.Start(t, harness.Options{Kind: harness.Native,
		Flags: []string{"--backup-url=" + o.backup, "--backup-archive-interval=1s", "--encryption-config=" + o.encryption}})
	client := harness.Connect(t, server)
	api := kube.StartAPIServer(t, kube.StoreFlags(server)...)
	send := func(method, path, body string) {
		harness.Eventually(t, func() error {
			code, response, err := api.Do(method, path, "application/json", []byte(body))
			return harness.Expect(err == nil && code < 300, "%s: %d %s %v", path, code, response, err)
		})
	}
	address := harness.FreeAddress(t)
	send(http.MethodPost, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", `{"metadata": {"name": "node-1"}}`)
	send(http.MethodPost, "/api/v1/namespaces", shop)
	send(http.MethodPost, "/apis/apps/v1/namespaces/shop/deployments", deployment)
	send(http.MethodPost, "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", fmt.Sprintf(webhook, address))
	send(http.MethodPost, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", fmt.Sprintf(converted, address))
	send(http.MethodPost, "/apis/example.com/v1/widgets", `{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}}`)
	o.revision = harness.MustValue(client.Get(t.Context(), "any"))(t).Header.Revision
	send(http.MethodDelete, "/apis/apps/v1/namespaces/shop/deployments/web", "")
	api.Kill()
	snapshot := harness.MustValue(client.Snapshot(t.Context()))(t)
	harness.Must(t, os.WriteFile(o.snapshot, harness.MustValue(io.ReadAll(snapshot))(t), 0o600))
	harness.Eventually(t, func() error {
		return exec.Command(server.Binary, "restore", "--backup-url="+o.backup, "--encryption-config="+o.encryption,
			fmt.Sprint("--to-revision=", o.revision+1), "--to=snapshot:"+filepath.Join(t.TempDir(), "db")).Run()
	})
	server.Kill()

	listener := harness.MustValue(net.Listen("tcp", address))(t)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			o.webhookCalls.Add(1)
			_ = connection.Close()
		}
	}()
	return o
}

func TestRecipeFork(t *testing.T) {
	s, cluster := newShell(t), recordCluster(t)
	source := fmt.Sprintf("%s --encryption-config=%s --to-revision=%d", cluster.backup, cluster.encryption, cluster.revision)
	r := s.results(strings.Replace(recipe(t, "Fork a cluster and try two variants")[0], "/mnt/backups --to-revision=615", source, 1))
	for i, c := range r.find(t, "create pods/binding: requests").Cells {
		if c.Median < 4 || r.InitialRevision != cluster.revision {
			t.Errorf("%s scheduled %v pods, from revision %d", r.Stores[i].Label, c.Median, r.InitialRevision)
		}
	}

	const checks = `kubectl -n shop get deployment web && ! kubectl -n kube-node-lease get lease node-1 &&
  kubectl get widgets.v1.example.com a && ! kubectl get widgets.v2.example.com a`
	source = fmt.Sprintf("%s --encryption-config=%s --to-revision=%d", cluster.snapshot, cluster.encryption, cluster.revision)
	run(t, fmt.Sprintf("-rounds 1 -from '%s' kine-sqlite -- sh -c '%s'", source, checks))
	if calls := cluster.webhookCalls.Load(); calls > 0 {
		t.Errorf("the copies called the original's webhooks %d times", calls)
	}
}
