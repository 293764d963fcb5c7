package console

// The console's text of a Kubernetes object, read as YAML, must equal the object's JSON.

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.yaml.in/yaml/v2"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

type object = map[string]any

// normalize gives parsed YAML the types of parsed JSON. It drops null members, which Protobuf does not encode, and
// marks the names that are numbers.
func normalize(parsed any) any {
	switch parsed := parsed.(type) {
	case map[any]any:
		members := object{}
		for key, member := range parsed {
			name, isString := key.(string)
			if !isString {
				name = fmt.Sprint("unnamed field ", key)
			}
			members[name] = member
		}
		return normalize(members)
	case object:
		maps.DeleteFunc(parsed, func(_ string, member any) bool { return member == nil })
		for name, member := range parsed {
			parsed[name] = normalize(member)
		}
	case []any:
		for i, item := range parsed {
			parsed[i] = normalize(item)
		}
	case int:
		return float64(parsed)
	}
	return parsed
}

func parseJSON(t *testing.T, text []byte) object {
	var parsed object
	harness.Must(t, json.Unmarshal(text, &parsed))
	return normalize(parsed).(object)
}

func parseYAML(t *testing.T, text string) object {
	var parsed map[any]any
	if err := yaml.UnmarshalStrict([]byte(text), &parsed); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return normalize(parsed).(object)
}

// difference describes the first place where two documents differ.
func difference(place string, got, want any) error {
	gotMap, isMap := got.(object)
	if wantMap, both := want.(object); isMap && both {
		for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(gotMap)), maps.Keys(wantMap)) {
			if err := difference(place+"."+name, gotMap[name], wantMap[name]); err != nil {
				return err
			}
		}
	}
	return harness.Expect(reflect.DeepEqual(got, want), "%s is\n%#v, want\n%#v", place, got, want)
}

// kubeGo runs Go in the module that pins Kubernetes.
func kubeGo(t *testing.T, arguments ...string) string {
	command := exec.CommandContext(t.Context(), "go", arguments...)
	command.Dir = filepath.Join(harness.Root(), "compat/tools/kube")
	command.Stderr = t.Output()
	return string(harness.MustValue(command.Output())(t))
}

func TestSchemaIsCurrent(t *testing.T) {
	t.Parallel()
	committed := harness.MustValue(os.ReadFile(filepath.Join(harness.Root(), "api/kubernetes/objects/kube_messages.inc")))(t)
	if kubeGo(t, "run", "./schema") != string(committed) {
		t.Error("api/kubernetes/objects/kube_messages.inc is stale; compat/tools/kube/schema/main.go says how to write it")
	}
}

// Kubernetes' own compatibility tests have each kind with all fields set, in both encodings.
func TestEveryFieldOfEveryKind(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server)
	compared := 0
	for module, folder := range map[string]string{"k8s.io/api": "testdata/HEAD", "k8s.io/apiextensions-apiserver": "pkg/apis/testdata/HEAD"} {
		var download struct{ Dir string }
		harness.Must(t, json.Unmarshal([]byte(kubeGo(t, "mod", "download", "-json", module)), &download))
		for _, file := range harness.MustValue(filepath.Glob(filepath.Join(download.Dir, folder, "*.pb")))(t) {
			name := filepath.Base(file)
			want := parseJSON(t, harness.MustValue(os.ReadFile(strings.TrimSuffix(file, "pb")+"json"))(t))
			metadata, _ := want["metadata"].(object)
			// Secrets are hidden. The others are requests and responses, which are never stored.
			if want["kind"] == "Secret" || metadata["name"] == nil || strings.HasPrefix(name, "apidiscovery.") || want["kind"] == "ImageReview" {
				continue
			}
			put(t, client, name, string(harness.MustValue(os.ReadFile(file))(t)))
			if err := difference(name, parseYAML(t, get[value](v, "value", "key", name).Text), want); err != nil {
				t.Error(err)
			}
			compared++
		}
	}
	if t.Logf("%d kinds and versions", compared); compared < 150 {
		t.Error("too few files were found")
	}
}

func TestStringsKeepTheirValue(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	random := rand.New(rand.NewPCG(harness.Seed(t), 0))
	parts := append(strings.Split("\n\n\n  \t\x01:#-?'\"\\|>[{,&!%.+_~=<0178aenxobé", ""), "true", "No", "null", "inf", `\x0a`,
		"\r", "\x7f", "\u0085", "\u00a0", "\u2028", "\ufeff", "\uffff", "\U0001f600", strings.Repeat("\x02", 260), "---", "...",
		"2024-01-01T00:00:00Z", "12:30:45.5")
	text := func() (text string) {
		for range random.IntN(6) {
			text += parts[random.IntN(len(parts))]
		}
		return text
	}
	data, finalizers := object{}, []any{}
	var entries, items strings.Builder
	for len(data) < 5000 {
		if name, content := text(), text(); data[name] == nil {
			data[name], finalizers = content, append(finalizers, content)
			entries.WriteString(field(2, pair(name, content)))
			items.WriteString(field(14, content))
		}
	}
	put(t, harness.Connect(t, server), "k", kubeObject("v1", "ConfigMap", field(1, items.String()), entries.String()))
	got := parseYAML(t, get[value](v, "value", "key", "k").Text)
	harness.Must(t, difference("data", got["data"], data))
	harness.Must(t, difference("metadata", got["metadata"], object{"finalizers": finalizers}))
}

// address returns an object's path in the API, without the name.
func address(t *testing.T, api *kube.APIServer, of object) string {
	root := path.Join("/apis", of["apiVersion"].(string))
	if of["apiVersion"] == "v1" {
		root = "/api/v1"
	}
	var discovery struct{ Resources []struct{ Name, Kind string } }
	harness.Must(t, json.Unmarshal(api.MustDo(t, "GET", root, ""), &discovery))
	if namespace, found := of["metadata"].(object)["namespace"].(string); found {
		root += "/namespaces/" + namespace
	}
	for _, resource := range discovery.Resources {
		if resource.Kind == of["kind"] && !strings.Contains(resource.Name, "/") {
			return root + "/" + resource.Name
		}
	}
	t.Fatalf("%s does not serve %s", root, of["kind"])
	return ""
}

func getProtobuf(t *testing.T, api *kube.APIServer, resource string) string {
	v := newVisitor(t, api.URL()).with("Authorization", "Bearer "+kube.Token).with("Accept", "application/vnd.kubernetes.protobuf")
	v.client.Transport.(*http.Transport).TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	body := v.expect(200, "GET", resource, "").body
	if !strings.HasPrefix(body, "k8s\x00") {
		t.Fatalf("%s is not Protobuf: %.100q", resource, body)
	}
	return body
}

func TestObjectsOfKubeAPIServer(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	api := kube.StartAPIServer(t, append(kube.StoreFlags(server), "--etcd-prefix=/clusters/a", "--event-ttl=1h")...)
	unseen := map[any]bool{}
	for document := range strings.SplitSeq(string(harness.MustValue(os.ReadFile("testdata/objects.yaml"))(t)), "---\n") {
		created := parseYAML(t, document)
		api.MustDo(t, "POST", address(t, api, created), string(harness.MustValue(json.Marshal(created))(t)))
		unseen[created["kind"]] = true
	}
	const secret = "/clusters/a/secrets/default/db"
	if get[value](v, "value", "key", secret).Hidden == "" || len(leaks(v, secret)) > 0 {
		t.Error("the Secret is sent")
	}
	delete(unseen, "Secret")

	// These include what the API server creates for itself, and some change meanwhile.
	client := harness.Connect(t, server)
	stored := harness.MustValue(client.Get(t.Context(), "/clusters/a/", clientv3.WithPrefix(), clientv3.WithKeysOnly()))(t)
	for _, kv := range stored.Kvs {
		key := string(kv.Key)
		if key == secret {
			continue
		}
		harness.Eventually(t, func() error {
			shown := get[value](v, "value", "key", key)
			got := parseYAML(t, shown.Text)
			metadata := got["metadata"].(object)
			if metadata["name"] == nil { // the API does not serve its own records, such as the allocated ports
				return nil
			}
			delete(unseen, got["kind"])
			metadata["resourceVersion"] = fmt.Sprint(shown.Revision)
			if got["kind"] == "CustomResourceDefinition" { // stored in a version that the API no longer serves
				got["apiVersion"] = "apiextensions.k8s.io/v1"
			}
			resource := address(t, api, got) + "/" + metadata["name"].(string)
			if shown.Format == "json" { // these, CustomResourceDefinitions and APIServices, are served as Protobuf too
				put(t, client, "copy", getProtobuf(t, api, resource))
				got = parseYAML(t, get[value](v, "value", "key", "copy").Text)
			}
			want := parseJSON(t, api.MustDo(t, "GET", resource, ""))
			if want["metadata"].(object)["resourceVersion"] != metadata["resourceVersion"] {
				return fmt.Errorf("%s has changed", key)
			}
			if want["kind"] == "StatefulSet" { // the API adds these two when it reads the object
				claim := want["spec"].(object)["volumeClaimTemplates"].([]any)[0].(object)
				delete(claim, "apiVersion")
				delete(claim, "kind")
			}
			if err := difference(key, got, want); err != nil {
				t.Error(err)
			}
			return nil
		})
	}
	if len(unseen) > 0 {
		t.Errorf("not compared: %v", unseen)
	}
}
