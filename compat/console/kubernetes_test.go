package console

// Data in the shape of a Kubernetes cluster, for the pages to show.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"keelson/compat/harness"
)

// field encodes a Protobuf string or message.
func field(number protowire.Number, content ...string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), strings.Join(content, "")))
}

func pair(key, value string) string { return field(1, key) + field(2, value) }

func metadataField(name, namespace string, more ...string) string {
	return field(1, field(1, name), field(3, namespace), strings.Join(more, ""))
}

func kubeObject(apiVersion, kind string, fields ...string) string {
	return "k8s\x00" + field(1, pair(apiVersion, kind)) + field(2, fields...)
}

func pod(image, phase string) string {
	managed := field(17, pair("kubelet", "Update"), field(7, field(1, `{"f:status":{"f:phase":{},"f:`+phase+`":{}}}`)))
	return kubeObject("v1", "Pod",
		metadataField("web-0", "shop", field(5, "6f1c2a9e-4b7d-4c11-9a55-0d3e8b7c21f4"), field(11, pair("app", "web")), field(11, pair("tier", "frontend")), managed),
		field(2, field(2, pair("web", image), field(7, pair("LOG_LEVEL", "info")), field(14, "IfNotPresent")),
			field(3, "Always"), field(6, "ClusterFirst"), field(8, "web"), field(10, "node-7"), field(19, "default-scheduler")),
		field(3, field(1, phase), field(5, "10.0.3.7"), field(6, "10.244.7.21"), field(9, "Burstable")))
}

var namespaces = []string{"shop", "payments", "monitoring", "kube-system", "search", "ci", "ingress-nginx", "argocd", "cert-manager"}

var resources = []struct {
	path, kind            string
	objects, size, writes int
	clusterScoped         bool
}{
	{"pods", "Pod", 520, 6500, 2, false},
	{"events", "Event", 2400, 750, 1, false},
	{"secrets", "Secret", 170, 16000, 1, false},
	{"configmaps", "ConfigMap", 210, 7000, 1, false},
	{"replicasets", "ReplicaSet", 380, 4200, 1, false},
	{"minions", "Node", 24, 11000, 5, true},
	{"apiextensions.k8s.io/customresourcedefinitions", "CustomResourceDefinition", 22, 70000, 1, true},
	{"deployments", "Deployment", 90, 5200, 2, false},
	{"argoproj.io/applications", "Application", 30, 12000, 3, false},
	{"leases", "Lease", 40, 480, 30, false},
	{"endpointslices", "EndpointSlice", 90, 1500, 3, false},
	{"services/specs", "Service", 90, 1400, 1, false},
	{"clusterroles", "ClusterRole", 110, 1300, 1, true},
}

func fillLikeKubernetes(t *testing.T, client *clientv3.Client) {
	random := rand.New(rand.NewPCG(1, 2))
	eventLease := harness.MustValue(client.Grant(t.Context(), 3660))(t).ID
	for _, resource := range resources {
		ops := make([]clientv3.Op, resource.objects)
		for i := range ops {
			name := fmt.Sprintf("%s-%05x", strings.ToLower(resource.kind), (i+1)*0x9e377%(1<<20))
			namespace := namespaces[int(random.ExpFloat64()*2.5)%len(namespaces)]
			key := "/registry/" + resource.path + "/" + namespace + "/" + name
			if resource.clusterScoped {
				key = "/registry/" + resource.path + "/" + name
			}
			note := field(12, pair("note", strings.Repeat("x", resource.size/2+random.IntN(resource.size))))
			var lease clientv3.LeaseID
			if resource.kind == "Event" {
				lease = eventLease
			}
			ops[i] = clientv3.OpPut(key, kubeObject("v1", resource.kind, metadataField(name, namespace, note)), clientv3.WithLease(lease))
		}
		for range resource.writes {
			putAll(t, client, len(ops), min(128, 800_000/resource.size), func(i int) clientv3.Op { return ops[i] })
		}
		events := client.Watch(t.Context(), "/registry/"+resource.path+"/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		created := <-events
		harness.Must(t, created.Err())
	}
	put(t, client, "/registry/pods/shop/web-0", pod("shop/web:1.4.0", "Pending"))
	put(t, client, "/registry/pods/shop/web-0", pod("shop/web:1.5.0", "Running"))
	for _, manager := range []string{"helm", "argocd"} {
		put(t, client, "/registry/example.com/widgets/shop/old", `{"kind":"Widget","metadata":{"managedFields":[{"manager":"`+manager+
			`"}],"name":"old"},"spec":{"managedFields":["not folded"]}}`)
	}
	harness.MustValue(client.Delete(t.Context(), "/registry/example.com/widgets/shop/old"))(t)
}
