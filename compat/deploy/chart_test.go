package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// withoutTLS is the least that the chart needs.
const withoutTLS = "tls.client.allowAnyPod=true,tls.peer.allowAnyPod=true"

func valueSets(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no values in testdata: %v", err)
	}
	return files
}

func projectVersion(t *testing.T) string {
	t.Helper()
	return string(regexp.MustCompile(`project\(keelson VERSION (\S+)`).FindSubmatch(read(t, harness.Root(), "CMakeLists.txt"))[1])
}

func TestLint(t *testing.T) {
	t.Parallel()
	for _, values := range valueSets(t) {
		if output, err := helm(t, os.DevNull, "lint", "--strict", chart, "--values="+values); err != nil {
			t.Errorf("%s: %v\n%s", values, err, output)
		}
	}
	metadata := parseYAML(t, string(read(t, chart, "Chart.yaml")))[0]
	if version := projectVersion(t); metadata["version"] != version || metadata["appVersion"] != version {
		t.Errorf("the project has version %s, but Chart.yaml has %v", version, metadata)
	}
}

func TestRejectedValues(t *testing.T) {
	t.Parallel()
	const postgres, restore = "backend=postgres,postgres.urlSecret=a,", "restore.enabled=true,backup.url=s3://a,"
	for values, message := range map[string]string{
		"replica=3":                    "'replica' not allowed",
		"tls.client.secret=a":          "'secret' not allowed",
		"replicas=0":                   "/replicas",
		"backend=sqlite":               "/backend",
		"backup.retentionAge=7":        "/backup/retentionAge",
		"backend=postgres":             "requires postgres.urlSecret",
		"postgres.urlSecret=a":         "require backend=postgres",
		"backup.url=/backups":          "set backup.existingClaim",
		"backup.credentialsSecret=a":   "no backups would be taken",
		"restore.enabled=true":         "requires restore.url",
		"tls.certManager.enabled=true": "requires tls.certManager.issuerRef.name",

		postgres + "tls.peer.secretName=a":                        "requires backend=native",
		postgres + "postgres.clientCertSecret=a":                  "requires postgres.caSecret",
		"tls.certManager.enabled=true,tls.peer.secretName=a":      "one source of certificates",
		"backup.url=s3://a,backup.existingClaim=a":                "one destination",
		"backup.credentialsSecret=a,backup.webIdentity.roleArn=a": "one source of credentials",
		restore + "replicas=3":                                    "all members restore the same data",
		restore + "restore.toRevision=2,restore.toTime=a":         "conflicts with restore.toRevision",
		"affinity.podAntiAffinity.a=b":                            "requires antiAffinity.mode=none",
		`podLabels.app\.kubernetes\.io/name=a`:                    "selects its pods",
		"extraArgs={--data-dir=/a}":                               "extraArgs: --data-dir conflicts",
		"extraArgs={--config-file=/a}":                            "extraArgs: --config-file conflicts",
		"extraArgs={--force-new-cluster}":                         "each member a separate cluster",
		"extraEnv[0].name=ETCD_NAME":                              "extraEnv: ETCD_NAME conflicts",
		"extraEnv[0].name=ETCD_METRICS,extraArgs={--metrics=a}":   "--metrics in extraArgs",
	} {
		if output, err := helm(t, os.DevNull, "template", chart, "--set="+values); err == nil || !strings.Contains(output, message) {
			t.Errorf("%s: expected %q, got %v\n%.500s", values, message, err, output)
		}
	}
}

// Without values, the chart opened both ports to every pod.
func TestEachPortNeedsCertificatesOrConsent(t *testing.T) {
	t.Parallel()
	const client, peer = "tls.client.secretName=a,", "tls.peer.secretName=b,"
	const postgres = "backend=postgres,postgres.urlSecret=a,"
	for values, want := range map[string]string{
		"":     "client peer",
		client: "peer",
		peer:   "client",
		client + peer + "tls.client.clientCertAuth=false": "client",
		"tls.client.allowAnyPod=true":                     "peer",
		postgres:                                          "client",

		client + peer:                        "",
		postgres + client:                    "",
		withoutTLS:                           "",
		client + "tls.peer.allowAnyPod=true": "",
		"tls.certManager.enabled=true,tls.certManager.issuerRef.name=a": "",
	} {
		output, err := helm(t, os.DevNull, "template", chart, "--set=replicas=3,"+values)
		var refused []string
		for _, port := range []string{"client", "peer"} {
			if strings.Contains(output, "tls."+port+".allowAnyPod=true") {
				refused = append(refused, port)
			}
		}
		if got := strings.Join(refused, " "); got != want || (err == nil) != (want == "") {
			t.Errorf("%s: refused %q, expected %q: %v\n%.500s", values, got, want, err, output)
		}
	}
}

func TestDurationsInDays(t *testing.T) {
	t.Parallel()
	output, err := helm(t, os.DevNull, "template", chart, "--set="+withoutTLS,
		"--set=backup.url=s3://a,backup.retentionAge=30d,backup.schedule=7d")
	if err != nil || !strings.Contains(output, "--backup-retention-age=30d") || !strings.Contains(output, "--backup-schedule=7d") {
		t.Errorf("%v\n%s", err, output)
	}
}

func TestPreStopDelay(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{
		"--kube-version=1.30.0":                 "sleep: {seconds: 5}",
		"--set=terminationGracePeriodSeconds=4": "sleep: {seconds: 2}",
		"--set=preStopDelaySeconds=0":           "",
		"--kube-version=1.29.9-eks":             "",
	} {
		output, err := helm(t, os.DevNull, "template", chart, "--set="+withoutTLS, flag)
		if got := regexp.MustCompile(`sleep: .*`).FindString(output); err != nil || got != want {
			t.Errorf("%s: got %q and %v, expected %q", flag, got, err, want)
		}
	}
}

func TestDisruptionBudgetKeepsQuorum(t *testing.T) {
	t.Parallel()
	for replicas, want := range map[string]any{"1": nil, "2": 2, "3": 2, "4": 3, "5": 3} {
		var got any
		for _, o := range render(t, chart, "--set="+withoutTLS, "--set=replicas="+replicas) {
			if o["kind"] == "PodDisruptionBudget" {
				got = field(o, "spec", "minAvailable")
			}
		}
		if got != want {
			t.Errorf("%s members: minAvailable is %v, expected %v", replicas, got, want)
		}
	}
}

// The names must suit the oldest Kubernetes that the chart supports, which is stricter than the test's API server.
func TestReleaseNames(t *testing.T) {
	t.Parallel()
	long, valid, owners := strings.Repeat("a", 52), regexp.MustCompile(`^[a-z][-a-z0-9]{0,61}[a-z0-9]$`), map[string]string{}
	for _, release := range []string{"keelson", "2024", "tenant.example", long + "1", long + "2"} {
		for _, o := range render(t, release, chart, "--set="+withoutTLS,
			"--set=restore.enabled=true,restore.url=s3://a,restore.toRevision=2") {
			if owner := owners[nameOf(o)]; !valid.MatchString(nameOf(o)) || owner != "" && owner != release {
				t.Errorf("release %s has the %s %s, which is invalid or belongs to %q", release, o["kind"], nameOf(o), owner)
			}
			owners[nameOf(o)] = release
		}
	}
}

// A parent chart with a second store for Events used to get two Services that both selected all pods.
func TestTwoStoresInOneRelease(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	harness.Must(t, os.CopyFS(filepath.Join(parent, "charts", "keelson"), os.DirFS(chart)))
	harness.Must(t, os.WriteFile(filepath.Join(parent, "Chart.yaml"), []byte(`{apiVersion: v2, name: parent, version: 1.0.0,
  dependencies: [{name: keelson, version: "*"}, {name: keelson, version: "*", alias: eventStore}]}`), 0o600))
	const open = "{tls: {client: {allowAnyPod: true}, peer: {allowAnyPod: true}}}"
	harness.Must(t, os.WriteFile(filepath.Join(parent, "values.yaml"), []byte("keelson: "+open+"\neventStore: "+open), 0o600))
	objects := render(t, "tenant", parent)
	var selected []string
	for _, service := range objects {
		for _, set := range objects {
			if service["kind"] == "Service" && set["kind"] == "StatefulSet" && selects(field(service, "spec", "selector"), podOf(t, set, "pod")) {
				selected = append(selected, nameOf(service)+" "+nameOf(set))
			}
		}
	}
	slices.Sort(selected)
	if want := []string{"tenant-event-store tenant-event-store", "tenant-event-store-headless tenant-event-store",
		"tenant-keelson tenant-keelson", "tenant-keelson-headless tenant-keelson"}; !slices.Equal(selected, want) {
		t.Errorf("the Services select %q", selected)
	}
}

// TestChart shares one kube-apiserver between the tests that need one.
func TestChart(t *testing.T) {
	t.Parallel()
	c := startKubernetes(t)
	for name, test := range map[string]func(*release){
		"accepted": testAccepted, "neighbour": testNeighbour, "native": testNative, "postgres": testPostgres,
		"mysql":    testMySQL,
		"operator": testOperatorObjects,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(c.newRelease(t, name))
		})
	}
}

// testNeighbour checks that an upgrade does not mistake another release in the namespace for its own.
func testNeighbour(r *release) {
	if output, err := helm(r.t, r.kubeconfig, "install", "zone", chart, "--namespace="+r.namespace, "--set=replicas=5",
		"--set="+withoutTLS, "--disable-openapi-validation"); err != nil {
		r.t.Fatalf("%v\n%s", err, output)
	}
	r.helm("install", withoutTLS)
	r.helm("upgrade", "console.enabled=true")
}

// testAccepted has the API server validate each set of values, with and without a restore.
func testAccepted(r *release) {
	const restore = "--set=restore.enabled=true,restore.url=s3://old,restore.toRevision=12345678"
	var pod object
	for _, values := range valueSets(r.t) {
		for _, mode := range []string{"--set=restore.enabled=false", restore} {
			objects := render(r.t, releaseName, chart, "--namespace="+r.namespace, "--values="+values, mode)
			for _, o := range objects {
				if err := validate(r.api, r.namespace, o); err != nil {
					r.t.Errorf("%s: %v", values, err)
				}
				if field(o, "spec", "template") != nil {
					pod = podOf(r.t, o, nameOf(o))
					checkPod(r, pod, objects, o["kind"] != "Job")
				}
			}
		}
	}
	pod["spec"].(object)["hostPID"] = true
	if err := validate(r.api, r.namespace, pod); err == nil || !strings.Contains(err.Error(), "violates PodSecurity") {
		r.t.Errorf("the namespace does not enforce Pod Security: %v", err)
	}
	for _, kind := range []string{"Certificate", "ServiceMonitor"} {
		o := object{"apiVersion": groups[kind] + "/v1", "kind": kind, "spec": object{"misspelled": 1}}
		if err := validate(r.api, r.namespace, o); err == nil || !strings.Contains(err.Error(), "unknown field") {
			r.t.Errorf("validation of a %s is not strict: %v", kind, err)
		}
	}
}

// checkPod expects the Services and the disruption budget to select the servers, and no other pod.
func checkPod(r *release, pod object, objects []object, server bool) {
	t := r.t
	t.Helper()
	if err := validate(r.api, r.namespace, pod); err != nil {
		t.Error(err)
	}
	if field(pod, "spec", "enableServiceLinks") != false {
		t.Errorf("%s would get the variables of a Service named etcd", nameOf(pod))
	}
	if args := convert[podSpec](t, pod["spec"]).Containers[0].Args; !server && !slices.Contains(args, "--to-revision=12345678") {
		t.Errorf("%s has the arguments %q", nameOf(pod), args)
	}
	scraped := 0
	for _, o := range objects {
		switch o["kind"] {
		case "Service":
			if selects(field(o, "spec", "selector"), pod) != server {
				t.Errorf("Service %s selects %s: %t", nameOf(o), nameOf(pod), !server)
			}
			scraped += strings.Count(string(encode(t, field(o, "spec", "ports"))), `"name":"metrics"`)
		case "PodDisruptionBudget":
			if selects(field(o, "spec", "selector", "matchLabels"), pod) != server {
				t.Errorf("the disruption budget selects %s: %t", nameOf(pod), !server)
			}
		case "ServiceMonitor":
			headless := objects[slices.IndexFunc(objects, func(o object) bool { return field(o, "spec", "clusterIP") == "None" })]
			if !selects(field(o, "spec", "selector", "matchLabels"), headless) {
				t.Errorf("the ServiceMonitor does not select %s", nameOf(headless))
			}
		}
	}
	if scraped != 1 {
		t.Errorf("%d Services have a metrics port", scraped)
	}
}

func selects(selector any, o object) bool {
	for name, value := range selector.(object) {
		if field(o, "metadata", "labels", name) != value {
			return false
		}
	}
	return true
}
