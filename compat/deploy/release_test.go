package deploy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

var chart = filepath.Join(harness.Root(), "deploy", "helm", "keelson")

// helm ignores the settings and the clusters of whoever runs the test.
func helm(t *testing.T, kubeconfig string, args ...string) (string, error) {
	t.Helper()
	command := exec.Command(tool(t, "helm"), args...)
	command.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + kubeconfig}
	output, err := command.CombinedOutput()
	return string(output), err
}

func render(t *testing.T, args ...string) []object {
	t.Helper()
	output, err := helm(t, os.DevNull, append([]string{"template"}, args...)...)
	if err != nil {
		t.Fatalf("helm template: %v\n%s", err, output)
	}
	return parseYAML(t, output)
}

// cluster is a kube-apiserver that knows the custom resources of the chart.
type cluster struct {
	api        *kube.APIServer
	kubeconfig string
}

const operatorModule = "github.com/prometheus-operator/prometheus-operator"

func startKubernetes(t *testing.T) *cluster {
	t.Helper()
	store := harness.Start(t, harness.Options{Kind: harness.Memory})
	c := &cluster{api: kube.StartAPIServer(t, kube.StoreFlags(store)...)}
	var err error
	c.kubeconfig, err = c.api.Kubeconfig()
	harness.Must(t, err)
	c.define(t, "Certificate", "github.com/cert-manager/cert-manager", "deploy/crds/cert-manager.io_certificates.yaml")
	c.define(t, "ServiceMonitor", operatorModule, "example/prometheus-operator-crd/monitoring.coreos.com_servicemonitors.yaml")
	return c
}

// define installs a CustomResourceDefinition from a module of compat/tools/crds.
func (c *cluster) define(t *testing.T, kind, module, file string) {
	t.Helper()
	command := exec.Command("go", "mod", "download", "-json", module)
	command.Dir = filepath.Join(harness.Root(), "compat", "tools", "crds")
	output, err := command.Output()
	if err != nil {
		t.Fatalf("cannot download %s: %v\n%s", module, err, output)
	}
	var download struct{ Dir string }
	harness.Must(t, json.Unmarshal(output, &download))
	definition := parseYAML(t, string(read(t, download.Dir, file)))[0]
	_, err = call(c.api, http.MethodPost, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
	harness.Must(t, err)
	harness.Eventually(t, func() error {
		_, err := call(c.api, http.MethodGet, collection("default", kind), nil)
		return err
	})
}

var groups = map[string]string{
	"StatefulSet": "apps", "Deployment": "apps", "Job": "batch", "PodDisruptionBudget": "policy",
	"Certificate": "cert-manager.io", "ServiceMonitor": "monitoring.coreos.com", "PrometheusRule": "monitoring.coreos.com",
}

func collection(namespace, kind string) string {
	prefix := "/api"
	if group := groups[kind]; group != "" {
		prefix = "/apis/" + group
	}
	return prefix + "/v1/namespaces/" + namespace + "/" + strings.ToLower(kind) + "s"
}

func call(api *kube.APIServer, method, path string, body object) (response object, err error) {
	var content []byte
	if body != nil {
		if content, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	contentType := "application/json"
	if method == http.MethodPatch {
		contentType = "application/merge-patch+json"
	}
	code, text, err := api.Do(method, path, contentType, content)
	if err != nil {
		return nil, err
	}
	if code >= 300 {
		return nil, fmt.Errorf("%s %s: %d %s", method, path, code, text)
	}
	return response, json.Unmarshal(text, &response)
}

// validate runs validation and admission, and stores nothing. An unknown field is an error.
func validate(api *kube.APIServer, namespace string, o object) error {
	_, err := call(api, http.MethodPost, collection(namespace, o["kind"].(string))+"?dryRun=All&fieldValidation=Strict", o)
	return err
}

// release is one installation of the chart, alone in a namespace at the Pod Security level restricted.
type release struct {
	*cluster
	t         *testing.T
	namespace string
}

const releaseName, fullName = "store", "store-keelson"

func (c *cluster) newRelease(t *testing.T, namespace string) *release {
	t.Helper()
	_, err := call(c.api, http.MethodPost, "/api/v1/namespaces", object{"metadata": object{
		"name": namespace, "labels": object{"pod-security.kubernetes.io/enforce": "restricted"}}})
	harness.Must(t, err)
	return &release{c, t, namespace}
}

// try runs install, upgrade or uninstall. An upgrade keeps the values that it does not set.
func (r *release) try(verb string, values ...string) (string, error) {
	r.t.Helper()
	args := []string{verb, releaseName, "--namespace=" + r.namespace}
	if verb != "uninstall" {
		args = append(args, chart, "--disable-openapi-validation") // slow, and the API server validates too
	}
	if verb == "upgrade" {
		args = append(args, "--reuse-values")
	}
	for _, value := range values {
		args = append(args, "--set="+value)
	}
	return helm(r.t, r.kubeconfig, args...)
}

func (r *release) helm(verb string, values ...string) {
	r.t.Helper()
	if output, err := r.try(verb, values...); err != nil {
		r.t.Fatalf("helm %s %q: %v\n%s", verb, values, err, output)
	}
}

func (r *release) expectRefusedUpgrade(message string, values ...string) {
	r.t.Helper()
	if output, err := r.try("upgrade", values...); err == nil || !strings.Contains(output, message) {
		r.t.Fatalf("helm upgrade %q: expected %q, got %v\n%s", values, message, err, output)
	}
}

// call addresses an object, or the collection if `name` is empty.
func (r *release) call(method, kind, name string, body object) object {
	r.t.Helper()
	response, err := call(r.api, method, path.Join(collection(r.namespace, kind), name), body)
	harness.Must(r.t, err)
	return response
}

func (r *release) get(kind, name string) object {
	r.t.Helper()
	return r.call(http.MethodGet, kind, name, nil)
}

func (r *release) list(kind string) []object {
	r.t.Helper()
	return convert[[]object](r.t, r.get(kind, "")["items"])
}

func (r *release) createSecret(name string, data map[string][]byte) {
	r.t.Helper()
	r.call(http.MethodPost, "Secret", "", object{"metadata": object{"name": name}, "data": data})
}

func (r *release) secret(name string) map[string][]byte {
	r.t.Helper()
	return convert[map[string][]byte](r.t, r.get("Secret", name)["data"])
}

func nameOf(o object) string { return field(o, "metadata", "name").(string) }

// podOf is the pod that the controller of a StatefulSet, Deployment or Job would create.
func podOf(t *testing.T, workload object, name string) object {
	t.Helper()
	pod := convert[object](t, field(workload, "spec", "template"))
	pod["apiVersion"], pod["kind"] = "v1", "Pod"
	pod["metadata"].(object)["name"] = name
	spec := pod["spec"].(object)
	for _, claim := range convert[[]object](t, field(workload, "spec", "volumeClaimTemplates")) {
		spec["volumes"] = append(spec["volumes"].([]any),
			object{"name": nameOf(claim), "persistentVolumeClaim": object{"claimName": nameOf(claim) + "-" + name}})
	}
	return pod
}
