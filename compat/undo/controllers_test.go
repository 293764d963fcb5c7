package undo

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

// Short, to keep the pauses short. A controller manager that loses it on a busy machine is restarted.
const lease = 6 * time.Second

func TestMain(m *testing.M) { harness.Main(m) }

// startStore returns the server, and the flag that names its backups.
func startStore(t *testing.T, kind harness.Kind, flags ...string) (*harness.Server, string) {
	backups := "--backup-url=" + filepath.Join(t.TempDir(), "backups")
	options := harness.Options{Kind: kind, Flags: append(flags, backups, "--backup-archive-interval=100ms")}
	if kind.Remote() {
		options.Database = harness.MustValue(harness.NewSharedURL(kind))(t)
	}
	store := harness.Start(t, options)
	awaitArchived(t, store, 1)
	return store, backups
}

func awaitArchived(t *testing.T, store *harness.Server, revision int64) {
	t.Helper()
	harness.Eventually(t, func() error {
		archived, err := store.Metric("keelson_backup_archived_revision")
		return harness.Expect(archived >= float64(revision), "archived %v of %d: %v", archived, revision, err)
	})
}

// startCluster starts no controllers.
func startCluster(t *testing.T, store *harness.Server, apiServerFlags ...string) (*Cluster, *kube.APIServer) {
	api := kube.StartAPIServer(t, append(kube.StoreFlags(store), apiServerFlags...)...)
	request := func(method, path, body string) ([]byte, error) {
		contentType := "application/yaml"
		if method == http.MethodPatch {
			contentType = "application/merge-patch+json"
		}
		code, response, err := api.Do(method, path, contentType, []byte(body))
		return response, harness.Expect(err == nil && code < http.StatusMultipleChoices, "%s %s: %d %.500s %v", method, path, code, response, err)
	}
	c := &Cluster{T: t, Store: store, Request: request, VolumeDir: "/mnt/volumes"}
	// kube-apiserver creates this only after it is ready, so it could pass for a change of the test's.
	c.get(in("default", "services") + "/kubernetes")
	return c, api
}

func startWithControllers(t *testing.T, kind harness.Kind) *Cluster {
	store, backups := startStore(t, kind)
	c, api := startCluster(t, store)
	c.Flags = []string{backups}
	t.Cleanup(harness.MustValue(api.StartControllers(lease))(t))
	return c
}

func TestAccidents(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.Turn(t, harness.Seed(t), harness.Backends...) {
		t.Run(string(kind), func(t *testing.T) {
			c := startWithControllers(t, kind)
			DeletedNamespace(c, Round{Name: "deleted"})
			BadRollout(c, Round{Name: "rollout"})
			RecreatedNamespace(c, Round{Name: "recreated"})
		})
	}
}

// The Lease too is encrypted by kube-apiserver, so the pause must encrypt what it writes.
func TestKilledUndoUnderBothEncryptions(t *testing.T) {
	t.Parallel()
	storeKeys, apiKeys := filepath.Join(t.TempDir(), "store.yaml"), filepath.Join(t.TempDir(), "api.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(storeKeys, "resources: ['*.*']", "store"))
	harness.Must(t, harness.WriteEncryptionConfig(apiKeys, "resources: ['*.*']", "api"))
	store, backups := startStore(t, harness.Native, "--encryption-config="+storeKeys)
	c, api := startCluster(t, store, "--encryption-provider-config="+apiKeys)
	t.Cleanup(harness.MustValue(api.StartControllers(lease))(t))
	c.Flags = []string{backups, "--encryption-config=" + storeKeys, "--encryption-provider-config=" + apiKeys}
	DeletedDefinition(c, Round{Name: "defined"})
	DeletedNamespace(c, Round{Name: "deleted", Killed: true})

	c.remove(in("deleted", "secrets") + "/db")
	c.Flags = c.Flags[:2]
	c.undo("secret/db", "-n", "deleted", "--api-server-has-key=secretbox:v1:api").expect(t, 1, "their Lease cannot be read", "--controllers-stopped")
	c.Flags = c.Flags[:1]
	c.undo("secret/db", "-n", "deleted").expect(t, 1, "pass --encryption-config")
}

func TestTakingBackAndFailing(t *testing.T) {
	t.Parallel()
	c := startWithControllers(t, harness.Native)
	c.createNamespace("shop")
	settings := in("shop", "configmaps") + "/settings"
	mode := func() string {
		return regexp.MustCompile(`"mode":"(\w+)"`).FindStringSubmatch(string(harness.MustValue(c.Request(http.MethodGet, settings, ""))(t)))[1]
	}
	good := c.create(in("shop", "configmaps"), `{metadata: {name: settings}, data: {mode: good}}`).Metadata.ResourceVersion
	c.send(http.MethodPatch, settings, `{"data": {"mode": "bad"}}`)
	arguments := []string{"cm/settings", "-n", "shop", "--to-revision=" + good}

	keelson(t, "n\n", c.undoArguments(c.Store.ClientURL, arguments...)...).expect(t, 1, "replace  shop       configmap/settings", "nothing was written")
	c.undo(append(arguments, "--dry-run")...).expect(t, 0, "Dry run")
	c.undo(append(arguments, "--controllers-stopped")...).expect(t, 1, "holds the Lease")
	harness.Must(t, harness.Expect(mode() == "bad", "a refused undo has written"))
	done := c.undo(arguments...).expect(t, 0, "Done: replace 1")
	harness.Must(t, harness.Expect(mode() == "good", "the change was not undone"))
	_, takeBack, _ := strings.Cut(done.stdout, "To take this undo back:\n  keelson ")
	keelson(t, "y\n", append(strings.Fields(takeBack), "--check-after=0s")...).expect(t, 0)
	harness.Must(t, harness.Expect(mode() == "bad", "the undo was not taken back"))

	// A deployment tool whose repository still has the bad change.
	syncer := harness.NewWorkers(t)
	syncer.Repeat(200*time.Millisecond, func(context.Context, int) {
		_, _ = c.Request(http.MethodPatch, settings, `{"data": {"mode": "bad"}}`)
	})
	c.undo(arguments...).expect(t, 1, "configmap/settings in shop was changed back after the undo")
	syncer.Stop()

	// A deployment tool that prunes what its repository lacks.
	c.remove(settings)
	tool := harness.NewWorkers(t)
	tool.Repeat(200*time.Millisecond, func(context.Context, int) { _, _ = c.Request(http.MethodDelete, settings, "") })
	c.undo("cm/settings", "-n", "shop").expect(t, 1, "configmap/settings in shop was deleted again")
	tool.Stop()
}

func TestASuspendedUndoWritesNothingOnceTheControllersResume(t *testing.T) {
	t.Parallel()
	c := startWithControllers(t, harness.Native)
	c.createNamespace("shop")
	c.create(in("shop", "secrets"), `{metadata: {name: db}}`)
	c.remove(in("shop", "secrets") + "/db")
	arguments := c.undoArguments(c.Store.ClientURL, "secret/db", "-n", "shop", "--yes")
	log := filepath.Join(t.TempDir(), "undo.log")
	first := harness.MustValue(harness.StartDaemon(append([]string{c.Store.Binary}, arguments...), log))(t)
	defer first.Kill()
	harness.Await(t, "the pause", c.undoHoldsLease)
	harness.Must(t, syscall.Kill(first.Pid(), syscall.SIGSTOP))
	harness.Await(t, "the Lease to expire", func() bool { return !c.undoHoldsLease() })
	harness.Must(t, syscall.Kill(first.Pid(), syscall.SIGCONT))
	<-first.Exited()
	output := string(harness.MustValue(os.ReadFile(log))(t))
	if first.Succeeded() || !strings.Contains(output, "another has their Lease; no object was written") || c.exists(in("shop", "secrets")+"/db") {
		t.Fatalf("%s:\n%s", first.Ending(), output)
	}
	keelson(t, "", arguments...).expect(t, 0, "Done: create 1")
}

// kube-apiserver keeps the taken ports in a key of their own, which '*.*' encrypts.
func TestARestoredNodePortIsTaken(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "api.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: ['*.*']", "api"))
	store, backups := startStore(t, harness.Native)
	c, _ := startCluster(t, store, "--encryption-provider-config="+keys)
	c.Flags = []string{backups, "--encryption-provider-config=" + keys, "--controllers-stopped"}
	const service = `{metadata: {name: %s}, spec: {type: NodePort, ports: [{port: 80, nodePort: %d}]}}`
	services := in("default", "services")
	c.create(services, service, "stays", 30001)
	c.create(services, service, "web", 30080)
	c.remove(services + "/web")
	c.undo("service/web").expect(t, 0, "Done: create 1")
	for _, port := range []int{30001, 30080} {
		_, err := c.Request(http.MethodPost, services, fmt.Sprintf(service, "other", port))
		harness.Must(t, harness.Expect(err != nil && strings.Contains(err.Error(), "already allocated"), "port %d: %v", port, err))
	}
	c.create(services, service, "other", 30081)
}

func TestObjectsThatWentBeforeTheirNamespaceAreNamed(t *testing.T) {
	t.Parallel()
	c := startWithControllers(t, harness.Native)
	c.createNamespace("shop")
	c.create(in("shop", "secrets"), `{metadata: {name: db}}`)
	c.createDeployment("shop", "")
	c.awaitPods("shop", 2, "good")
	c.remove(in("shop", "pods") + "/" + c.list(in("shop", "pods"))[0].Metadata.Name)
	c.remove(in("shop", "secrets") + "/db")
	c.remove(in("", "namespaces") + "/shop")
	for _, c.Flags = range [][]string{c.Flags, nil} {
		plan := c.undo("namespace/shop", "--dry-run").expect(t, 0, "shortly before: secret/db in shop. For that")
		further := regexp.MustCompile(`--to-revision=\d+`).FindString(plan.stderr)
		c.undo("namespace/shop", "--dry-run", further).expect(t, 0, "secret/db", "deployment/web")
	}
}

// As after `kubectl delete -f` of a claim, which waits for its pod, and then of its namespace.
func TestADeletionThatOverlapsThatOfItsNamespaceIsUndoneToo(t *testing.T) {
	t.Parallel()
	c := startWithControllers(t, harness.Native)
	c.createNamespace("shop")
	guarded := in("shop", "configmaps") + "/guarded"
	c.create(in("shop", "configmaps"), `{metadata: {name: guarded, finalizers: [example.com/guard]}}`)
	c.create(in("shop", "secrets"), `{metadata: {name: db}}`)
	uid := c.get(guarded).Metadata.UID
	c.send(http.MethodDelete, guarded, "")
	c.send(http.MethodDelete, in("", "namespaces")+"/shop", "")
	c.send(http.MethodPatch, guarded, `{"metadata": {"finalizers": null}}`)
	harness.Await(t, "the end of the namespace", func() bool { return !c.exists(in("", "namespaces") + "/shop") })
	c.undo("namespace/shop").expect(t, 0, "secret/db")
	back := c.get(guarded).Metadata
	harness.Must(t, harness.Expect(back.UID == uid && back.DeletionTimestamp == "", "it came back as %+v", back))
}

// These checks read fields that only a real kube-apiserver encodes as Protobuf.
func TestGoingBackSparesClaimsAndJobs(t *testing.T) {
	t.Parallel()
	store, backups := startStore(t, harness.Native)
	c, _ := startCluster(t, store)
	c.Flags = []string{backups, "--controllers-stopped"}
	const containers = `containers: [{name: c, image: app}]`
	const claim = `{metadata: {name: %s}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`
	const jobs = "/apis/batch/v1/namespaces/default/jobs"
	c.create(in("default", "serviceaccounts"), `{metadata: {name: default}, imagePullSecrets: [{name: registry}]}`)
	c.create(in("default", "statefulsets"), `{metadata: {name: db}, spec: {replicas: 1, selector: {matchLabels: {app: db}},
		persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}, volumeClaimTemplates: [`+claim+`],
		template: {metadata: {labels: {app: db}}, spec: {`+containers+`}}}}`, "data")
	c.create(jobs, `{metadata: {name: migrate}, spec: {template: {spec: {restartPolicy: Never, `+containers+`}}}}`)
	good := c.revision()

	c.send(http.MethodPatch, in("default", "serviceaccounts")+"/default", `{"imagePullSecrets": null}`)
	c.send(http.MethodPatch, in("default", "statefulsets")+"/db", `{"spec": {"replicas": 2}}`)
	c.create(in("default", "persistentvolumeclaims"), claim, "data-db-1")
	c.create(in("default", "pods"), `{metadata: {name: db-1}, spec: {nodeName: n1, `+containers+`}}`)
	c.send(http.MethodDelete, jobs+"/migrate?propagationPolicy=Background", "")
	c.undo("namespace/default", fmt.Sprint("--to-revision=", good)).expect(t, 0, "Done: replace 1;", "serviceaccount/default",
		"statefulset/db in default is left out: it would scale down and delete persistentvolumeclaim/data-db-1",
		"job/migrate in default is left out: it may have finished since")
}

func TestADeletionThatHangsIsEnded(t *testing.T) {
	t.Parallel()
	c := startWithControllers(t, harness.Native)
	c.Flags = nil // the server's own history
	c.createNamespace("shop")
	c.create(in("shop", "configmaps"), `{metadata: {name: guarded, finalizers: [example.com/guard]}}`)
	for i := range 20 {
		c.create(in("shop", "secrets"), `{metadata: {name: s%d}}`, i)
	}
	before := c.uids("shop", "configmaps", "secrets")
	c.send(http.MethodDelete, in("", "namespaces")+"/shop", "")
	// The namespace controller waits five seconds, so it deletes the objects after the plan was shown.
	c.undo("namespace", "shop").expect(t, 0, "revive", "kubectl delete namespace/shop")
	c.expectUIDs(before, "shop", "configmaps", "secrets")
	guarded, phase := c.get(in("shop", "configmaps")+"/guarded"), c.get(in("", "namespaces")+"/shop").Status.Phase
	harness.Must(t, harness.Expect(guarded.Metadata.DeletionTimestamp == "" && phase == "Active", "%s: %+v", phase, guarded))
}
