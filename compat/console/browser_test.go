package console

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// The script markup.mjs has the same text.
const markup = `<img src=x onerror="document.title='owned'"><script>alert(1)</script>`

// installTools installs the npm packages that compat/tools/browser pins, unless that is done, and returns their folder.
var installTools = sync.OnceValues(func() (string, error) {
	source, folder := filepath.Join(harness.Root(), "compat/tools/browser"), filepath.Join(harness.Root(), "build/browser")
	lock, err := os.ReadFile(filepath.Join(source, "package-lock.json"))
	if err != nil {
		return "", err
	}
	stamp := filepath.Join(folder, "installed.json")
	if installed, _ := os.ReadFile(stamp); bytes.Equal(installed, lock) {
		return folder, nil
	}
	if err := os.RemoveAll(folder); err != nil {
		return "", err
	}
	if err := os.CopyFS(folder, os.DirFS(source)); err != nil {
		return "", err
	}
	command := exec.Command("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund")
	command.Dir = folder
	if output, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("npm ci: %w\n%s", err, output)
	}
	return folder, os.WriteFile(stamp, lock, 0o644)
})

// node runs Node.js in the repository's root. The scripts save screenshots in build/browser/screenshots.
func node(t *testing.T, arguments ...string) {
	t.Helper()
	tools, err := installTools()
	harness.Must(t, err)
	chromium, err := exec.LookPath("chromium")
	harness.Must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 5*timeout)
	defer cancel()
	command := exec.CommandContext(ctx, "node", arguments...)
	command.Dir = harness.Root()
	command.Env = append(os.Environ(), "KEELSON_BROWSER_TOOLS="+tools, "KEELSON_CHROMIUM="+chromium)
	command.WaitDelay = 10 * time.Second
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("node %s: %v\n%s", strings.Join(arguments, " "), err, output)
	}
}

// browse runs a script of browser/ against a console and its server.
func browse(t *testing.T, script string, v visitor, server *harness.Server) {
	t.Helper()
	node(t, "compat/console/browser/"+script, v.url, server.ClientURL)
}

func TestLint(t *testing.T) {
	t.Parallel()
	node(t, "build/browser/node_modules/eslint/bin/eslint.js", "--config=compat/console/browser/eslint.config.mjs",
		"--max-warnings=0", "shim/console/web", "compat/console/browser")
}

func TestTypes(t *testing.T) {
	t.Parallel()
	node(t, "build/browser/node_modules/typescript/bin/tsc", "--project", "shim/console/web/jsconfig.json")
}

// keepBusy reads and writes until the test ends, so that the charts have something to show.
func keepBusy(t *testing.T, client *clientv3.Client) {
	const key = "/registry/leases/kube-system/kube-scheduler"
	harness.NewWorkers(t).Repeat(100*time.Millisecond, func(ctx context.Context, _ int) {
		client.Put(ctx, key, kubeObject("coordination.k8s.io/v1", "Lease", metadataField("kube-scheduler", "kube-system")))
		client.Get(ctx, key)
		client.Get(ctx, "/registry/health")
	})
}

func TestPages(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, "resources: [secrets]", "key-2026"))
	quotas := harness.TempFile(t, "quotas.yaml", "quotas: [{prefix: /registry/pods/, keys: 900}]")
	members, v := startWithConsole(t, "--encryption-config="+config, "--backup-url="+t.TempDir(), "--quota-backend-bytes=134217728",
		"--election-timeout=5000", "--quota-config="+quotas)
	client := harness.Connect(t, members[0])
	harness.Await(t, "the first backup", func() bool { return get[changes](v, "history").Source == "the backup" })
	keepBusy(t, client)
	fillLikeKubernetes(t, client)
	last := put(t, client, "/registry/secrets/shop/db", canary)
	harness.Await(t, "the last change", func() bool { return get[changes](v, "history").LastRevision >= last })
	browse(t, "pages.mjs", v, members[0])
	browse(t, "keyboard.mjs", v, members[0])
}

func TestEmptyStoreAndLogin(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.Turn(t, harness.Seed(t), harness.Backends...) {
		server, v := start(t, harness.Options{Kind: kind})
		browse(t, "login.mjs", v, server)
	}
}

func TestMarkupIsShownAsText(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server)
	lease := harness.MustValue(client.Grant(t.Context(), 3600))(t).ID
	key := "/" + markup + "/\x00\xff#?&"
	put(t, client, key, "first "+markup)
	put(t, client, key, "second "+markup, clientv3.WithLease(lease))
	<-client.Watch(t.Context(), key, clientv3.WithCreatedNotify())
	put(t, client, "/long/"+strings.Repeat("k", 2000), "of a long key")
	put(t, client, "/longest/"+strings.Repeat("k", 100_000), "")
	browse(t, "markup.mjs", v, server)
}

func TestMillionKeys(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory, Flags: []string{"--max-txn-ops=2000", "--election-timeout=20000"}})
	putAll(t, harness.Connect(t, server), 1_000_000, 2000, func(i int) clientv3.Op {
		if i%2 == 0 {
			return clientv3.OpPut(fmt.Sprintf("/registry/events/flat/event-%06d", i/2), "e")
		}
		return clientv3.OpPut(fmt.Sprintf("/registry/pods/team-%04d/pod-%d", i/2%5000, i/2), "p")
	})
	// Processor time, unlike the clock, does not depend on the machine's load. Reading all keys takes over 100 ms.
	before := harness.MustValue(harness.ProcessCPU(server.Pid()))(t)
	const rounds = 10
	for range rounds {
		for _, prefix := range []string{"", "/registry/", "/registry/pods/", "/registry/events/flat/"} {
			get[listing](v, "keys", "prefix", prefix)
		}
	}
	each := (harness.MustValue(harness.ProcessCPU(server.Pid()))(t) - before) / (4 * rounds)
	if t.Logf("%.2f ms of CPU per page of keys", 1000*each); each > 0.02 {
		t.Error("listing keys is too slow")
	}
	browse(t, "million.mjs", v, server)

	// One deleted key after 500,000 current ones, and then after 500,000 deleted ones.
	client := harness.Connect(t, server)
	const last = "/registry/pods/team-4999/pod-99999"
	harness.MustValue(client.Delete(t.Context(), last))(t)
	if got := deletedKeys(v, ""); len(got) != 1 || got[last] == 0 {
		t.Errorf("the deleted keys are %v", got)
	}
	harness.MustValue(client.Delete(t.Context(), "/registry/events/", clientv3.WithPrefix()))(t)
	for prefix, want := range map[string]int{"/registry/": 2, "/registry/events/flat/": 100} {
		if got := get[listing](v, "keys/deleted", "prefix", prefix).Entries; len(got) != want {
			t.Errorf("%d entries below %s, want %d", len(got), prefix, want)
		}
	}
}
