package undo

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"keelson/compat/harness"
)

type change struct {
	Time                                *time.Time
	Revision                            int64
	Change, Object, Manager, Diff, Undo string
	Hidden                              bool
	Cascade                             []string
}

func history(t *testing.T, arguments ...string) []change {
	t.Helper()
	var out struct{ Changes []change }
	r := keelson(t, "", append([]string{"history", "--output", "json"}, arguments...)...).expect(t, 0)
	harness.Must(t, json.Unmarshal([]byte(r.stdout), &out))
	return out.Changes
}

func expectChanges(t *testing.T, changes []change, wanted ...string) {
	t.Helper()
	var found []string
	for _, each := range changes {
		found = append(found, strings.Join(append([]string{each.Change + " " + each.Object}, each.Cascade...), ", "))
	}
	if !slices.Equal(found, wanted) {
		t.Fatalf("the changes are %q, expected %q", found, wanted)
	}
}

func snapshotOf(t *testing.T, store *harness.Server) string {
	file := filepath.Join(t.TempDir(), "snapshot.db")
	harness.Execute(t, harness.MustValue(harness.Tool("etcdctl"))(t), "--endpoints="+store.ClientURL, "snapshot", "save", file)
	return "--snapshot=" + file
}

func TestHistoryOfRealObjects(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	c, _ := startCluster(t, store, "--feature-gates=CBORServingAndStorage=true")
	c.create(in("", "namespaces"), `{metadata: {name: shop}}`)
	c.create(in("", "customresourcedefinitions"), `{metadata: {name: caches.example.com}, spec: {group: example.com, scope: Namespaced,
    names: {plural: caches, kind: Cache, shortNames: [ch]}, versions: [{name: v1, served: true, storage: true,
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`)
	c.createDeployment("shop", "")
	c.create(in("shop", "secrets"), `{metadata: {name: db}}`)
	c.create(in("shop", "caches.example.com"), `{apiVersion: example.com/v1, kind: Cache, metadata: {name: a}, spec: {size: 1}}`)
	keelson(t, "", "backup", "now", "--endpoints="+store.ClientURL).expect(t, 0)
	since := "--since=" + time.Now().Format(time.RFC3339Nano)
	c.send(http.MethodPatch, in("shop", "deployments")+"/web/status", `{"status": {"replicas": 1}}`)
	c.send(http.MethodPatch, in("shop", "deployments")+"/web?fieldManager=helm", `{"spec": {"replicas": 7}}`)
	c.send(http.MethodPatch, in("shop", "secrets")+"/db", `{"metadata": {"labels": {"a": "CANARY"}}}`)
	c.send(http.MethodPatch, in("shop", "caches.example.com")+"/a", `{"spec": {"size": 2}}`)
	c.remove(in("", "customresourcedefinitions") + "/caches.example.com")
	awaitArchived(t, store, c.revision())

	later := []string{"changed deployment/web in shop", "changed secret/db in shop", "changed caches.example.com/a in shop",
		"deleted customresourcedefinition/caches.example.com, caches.example.com/a in shop"}
	all := append([]string{"created namespace/shop", "created deployment/web in shop", "created secret/db in shop", "created caches.example.com/a in shop"}, later...)
	for _, source := range []string{backups, snapshotOf(t, store), "--endpoints=" + store.ClientURL} {
		changes := history(t, source, "-n", "shop", "--diff", "--show-values")
		expectChanges(t, changes, all...)
		deployment, secret, cache := changes[4], changes[5], changes[6]
		if deployment.Manager != "helm" || !strings.Contains(deployment.Diff, "-   replicas: 2\n+   replicas: 7\n") ||
			strings.Contains(deployment.Diff, "manager") || (deployment.Time != nil) != (source == backups) {
			t.Errorf("%s: %+v", source, deployment)
		}
		if !secret.Hidden || secret.Diff != "" || !strings.Contains(cache.Diff, `+     "size": 2`) {
			t.Errorf("%s: %+v, %+v", source, secret, cache)
		}
	}
	expectChanges(t, history(t, backups, "namespace/shop", since), later...)
	expectChanges(t, history(t, backups, "deploy/web", "--all", since), later[0], later[0])
	text := keelson(t, "", "history", backups, "--resource=secret", "--diff").expect(t, 0, "the value is hidden", "which has the revisions 1 to")
	harness.Must(t, harness.Expect(!strings.Contains(text.stdout, "CANARY"), "%s", text.stdout))

	// Without controllers there is no Lease to take.
	c.undo("cache/a", "-n", "shop", backups).expect(t, 1, "has no Lease", "--controllers-stopped")
	c.undo("cache/a", "-n", "shop", backups, "--controllers-stopped").expect(t, 0, "Done: create 2")
	c.get(in("shop", "caches.example.com") + "/a")
	c.undo("ch/a", "-n", "shop", backups).expect(t, 0, "nothing to write")
	c.remove(in("shop", "secrets") + "/db")
	c.send(http.MethodPatch, in("shop", "caches.example.com")+"/a", `{"spec": {"size": 3}}`)
	c.remove(in("shop", "caches.example.com") + "/a")
	c.undo("secret/db", "cache/a", "-n", "shop", backups).expect(t, 1, "undo them one at a time")
	c.undo("deploy/wbe", "-n", "shop").expect(t, 1, "there is no deletion of deploy/wbe", "pass --backup-url")
	c.undo("deploy/web", "-n", "shop", snapshotOf(t, store)).expect(t, 1, "pass its last revision as --to-revision")
	keelson(t, "", "history", backups, "deploy/web", "--etcd-prefix=/other").expect(t, 0, "objects were looked for below /other/")
	command := strings.Fields(history(t, backups, "--endpoints="+store.ClientURL, "deploy/web", since)[0].Undo)
	keelson(t, "y\n", append(command[1:], "--controllers-stopped")...).expect(t, 0, "Done: replace 1")
}

func TestHistoryOfARunningServerSaysHowFarItReaches(t *testing.T) {
	t.Parallel()
	for _, kind := range append(harness.Turn(t, harness.Seed(t), harness.Memory, harness.Native, harness.SQLite), harness.Etcd) {
		store := harness.Start(t, harness.Options{Kind: kind})
		client, endpoints := harness.Connect(t, store), "--endpoints="+store.ClientURL
		expectChanges(t, history(t, endpoints))
		for _, key := range []string{"a", "b", "b", "c"} {
			harness.MustValue(client.Put(t.Context(), key, "1"))(t)
		}
		harness.MustValue(client.Delete(t.Context(), "a"))(t)
		harness.MustValue(client.Compact(t.Context(), 3))(t)
		expectChanges(t, history(t, endpoints), "changed b", "created c", "deleted a")
		keelson(t, "", "history", endpoints).expect(t, 0, "which has the revisions 3 to 6", "pass --backup-url")
		keelson(t, "", "history", endpoints, "--since=1h").expect(t, 1, "has no times")
	}
}

func TestOutputToAFullDiskFails(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	command := exec.Command(store.Binary, "history", backups, "--output=json")
	full := harness.MustValue(os.OpenFile("/dev/full", os.O_WRONLY, 0))(t)
	defer full.Close()
	var stderr strings.Builder
	command.Stdout, command.Stderr = full, &stderr
	if command.Run() == nil || !strings.Contains(stderr.String(), "the output is incomplete: No space left") {
		t.Fatalf("%v:\n%s", command.ProcessState, &stderr)
	}
}

// The first values are in the backup as plaintext, and only a later change shows that they are confidential.
func TestDiffHidesWhatIsEncryptedLater(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	put := func(values ...string) (revision int64) {
		client := harness.Connect(t, store)
		for i, value := range values {
			for _, key := range []string{"/private/a", "/public/a"} {
				revision = harness.MustValue(client.Put(t.Context(), key, fmt.Sprint(key, value, i)))(t).Header.Revision
			}
		}
		return revision
	}
	awaitArchived(t, store, put("early", "early"))
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "prefixes: [/private/]", "key"))
	store.Flags = append(store.Flags, "--encryption-config="+keys)
	harness.Must(t, store.Restart())
	endpoints := "--endpoints=" + store.ClientURL
	harness.Eventually(t, func() error {
		output := keelson(t, "", "history", "--diff", backups).stdout
		return harness.Expect(strings.Contains(output, "+ /public/") && !strings.Contains(output, "+ /private/"), "without a later change:\n%s", output)
	})
	awaitArchived(t, store, put("late"))
	for _, flags := range [][]string{{backups}, {backups, "--encryption-config=" + keys}, {endpoints, "--encryption-config=" + keys, "--show-values"}, {endpoints}} {
		output := keelson(t, "", append([]string{"history", "--diff"}, flags...)...).expect(t, 0, "the value is hidden").stdout
		showsPublic := flags[len(flags)-1] != endpoints
		if strings.Contains(output, "+ /private/") || strings.Contains(output, "+ /public/alate") != showsPublic {
			t.Errorf("%v:\n%s", flags, output)
		}
	}
}

// --diff printed encrypted values from a plaintext snapshot, and from a server whose objects are not below /registry.
func TestDiffHidesEncryptedValuesOfEverySource(t *testing.T) {
	t.Parallel()
	keys, otherKeys := filepath.Join(t.TempDir(), "keys.yaml"), filepath.Join(t.TempDir(), "other.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: [configmaps]", "key"))
	harness.Must(t, harness.WriteEncryptionConfig(otherKeys, "resources: [secrets]", "key"))
	change := func(store *harness.Server) {
		for i := range 2 {
			for _, key := range []string{"/tenant/configmaps/shop/a", "/tenant/pods/shop/a"} {
				awaitArchived(t, store, harness.MustValue(harness.Connect(t, store).Put(t.Context(), key, fmt.Sprint(key, i)))(t).Header.Revision)
			}
		}
	}
	expect := func(showsPod, showsConfigMap bool, flags ...string) {
		t.Helper()
		output := keelson(t, "", append([]string{"history", "--diff"}, flags...)...).expect(t, 0, "changed").stdout
		if strings.Contains(output, "+ /tenant/pods") != showsPod || strings.Contains(output, "+ /tenant/configmaps") != showsConfigMap {
			t.Errorf("%v:\n%s", flags, output)
		}
	}
	for _, seals := range []bool{true, false} {
		store, backups := startStore(t, harness.Native, "--encryption-config="+keys, "--encryption-prefix=/tenant", fmt.Sprint("--encryption-seal-snapshots=", seals))
		change(store)
		snapshot, endpoints := snapshotOf(t, store), "--endpoints="+store.ClientURL
		for _, withKeys := range [][]string{nil, {"--encryption-config=" + keys}, {"--encryption-config=" + otherKeys}} {
			expect(true, false, append(withKeys, backups)...)
			expect(seals, false, append(withKeys, snapshot)...)
			expect(false, false, append(withKeys, endpoints)...)
		}
		for _, source := range []string{backups, snapshot, endpoints} {
			expect(true, false, source, "--show-values", "--encryption-config="+keys)
		}
	}
	plain, _ := startStore(t, harness.Native)
	change(plain)
	expect(true, true, "--endpoints="+plain.ClientURL)
	expect(true, true, snapshotOf(t, plain), "--show-values")
}

// The command that takes an undo back had the raw escape sequences and newlines of a name.
func TestNamesStayText(t *testing.T) {
	t.Parallel()
	const name = "a\x1b[2J\nb'$(c)\u009b\u202e"
	const key = "/registry/roles/shop/" + name
	store, backups := startStore(t, harness.Native)
	client, endpoints := harness.Connect(t, store), "--endpoints="+store.ClientURL
	harness.MustValue(client.Put(t.Context(), "/registry/namespaces/shop", `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"uid": "1"}}`))(t)
	revision := harness.MustValue(client.Put(t.Context(), key, `{"apiVersion": "v1", "kind": "Role", "metadata": {"uid": "2"}}`))(t).Header.Revision
	awaitArchived(t, store, harness.MustValue(client.Delete(t.Context(), key))(t).Header.Revision)
	var last result
	for _, arguments := range [][]string{
		{"history", backups}, {"inspect"}, {"restore", backups, "--only-key=" + key},
		{"restore", backups, "--prefix=/", "--dry-run", fmt.Sprint("--to-revision=", revision)},
		{"undo", "pod/" + name}, {"undo", "role/" + name, "-n", "shop", "--controllers-stopped", "--dry-run", "--output=json"},
		{"undo", "role/" + name, "-n", "shop", "--controllers-stopped", "--yes"},
	} {
		last = keelson(t, "", append(arguments, endpoints)...)
		output := last.stdout + last.stderr
		isRaw := func(r rune) bool { return r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) }
		if !strings.Contains(output, "[2J") || strings.ContainsFunc(output, isRaw) || strings.Contains(output, "\nb'") {
			t.Errorf("%q prints %q", arguments, output)
		}
	}
	_, command, _ := strings.Cut(last.stdout, "To take this undo back:\n")
	word := harness.MustValue(exec.Command("bash", "-c", `kubectl() { printf %s "$2"; };`+command).Output())(t)
	harness.Must(t, harness.Expect(strings.HasSuffix(string(word), "/"+name), "%q passes %q", command, word))
}

// With a backup that had stopped, undo took back an earlier deletion of the same name, and so brought back an old password.
func TestUndoFromABackupThatIsBehind(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	client := harness.Connect(t, store)
	createAndDelete := func(name, uid string) int64 {
		value := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Secret", "metadata": {"uid": %q}}`, uid)
		harness.MustValue(client.Put(t.Context(), "/registry/secrets/default/"+name, value))(t)
		return harness.MustValue(client.Delete(t.Context(), "/registry/secrets/default/"+name))(t).Header.Revision
	}
	harness.MustValue(client.Put(t.Context(), "/registry/namespaces/default", `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"uid": "1"}}`))(t)
	createAndDelete("once", "2")
	awaitArchived(t, store, createAndDelete("twice", "3"))
	store.Flags = slices.DeleteFunc(store.Flags, func(flag string) bool { return strings.HasPrefix(flag, "--backup-") })
	harness.Must(t, store.Restart())
	createAndDelete("twice", "4")
	for name, code := range map[string]int{"once": 0, "twice": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			keelson(t, "", "undo", "secret/"+name, backups, "--endpoints="+store.ClientURL, "--controllers-stopped", "--yes").expect(t, code, "the backup ends at")
		})
	}
}
