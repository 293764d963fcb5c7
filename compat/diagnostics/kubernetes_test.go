package diagnostics

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

const widgets = `{"metadata":{"name":"widgets.example.com"},"spec":{"group":"example.com","scope":"Namespaced",
	"names":{"plural":"widgets","kind":"Widget"},
	"versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object"}}}]}}`

// The keys of a real kube-apiserver are recognized under a prefix that says nothing about Kubernetes.
func TestKeysOfAnAPIServer(t *testing.T) {
	t.Parallel()
	server := harness.Start(t, harness.Options{Kind: harness.Memory})
	api := kube.StartAPIServer(t, append(kube.StoreFlags(server), "--etcd-prefix=/tenant")...)
	create := func(path, object string) {
		harness.Eventually(t, func() error {
			code, body, err := api.Do(http.MethodPost, path, "application/json", []byte(object))
			if err != nil || code != http.StatusCreated && code != http.StatusConflict {
				return fmt.Errorf("POST %s: %d %s %v", path, code, body, err)
			}
			return nil
		})
	}
	const named = `{"metadata":{"name":"shop"}}`
	create("/api/v1/namespaces", named)
	create("/api/v1/nodes", named)
	create("/api/v1/namespaces/shop/secrets", named)
	create("/api/v1/namespaces/shop/endpoints", named)
	create("/api/v1/namespaces/shop/services", `{"metadata":{"name":"web"},"spec":{"ports":[{"port":80}]}}`)
	create("/apis/networking.k8s.io/v1/namespaces/shop/ingresses",
		`{"metadata":{"name":"web"},"spec":{"defaultBackend":{"service":{"name":"web","port":{"number":80}}}}}`)
	create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", widgets)
	create("/apis/example.com/v1/namespaces/shop/widgets", `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"a"}}`)

	live, inShop := map[string]int64{}, map[string]int64{}
	for _, resource := range inspect(t, endpoint(server), "--top=1000").Resources {
		name, found := strings.CutPrefix(resource.Name, "/tenant/")
		if name == "" || !found && name != "(no prefix)" {
			t.Errorf("keys were not recognized: %+v", resource)
		}
		live[name] = resource.Keys
		for _, namespace := range resource.Namespaces {
			if namespace.Name == "shop" {
				inShop[name] = namespace.Keys
			}
		}
	}
	delete(inShop, "events") // the API server may record some of its own
	expectEqual(t, "objects in the namespace", inShop,
		map[string]int64{"secrets": 1, "endpoints": 1, "services": 1, "ingresses": 1, "widgets.example.com": 1})
	expectEqual(t, "definitions", live["customresourcedefinitions.apiextensions.k8s.io"], int64(1))
	_, body, err := api.Do(http.MethodGet, "/api/v1/nodes", "", nil)
	harness.Must(t, err)
	var list struct{ Items []json.RawMessage }
	harness.Must(t, json.Unmarshal(body, &list))
	expectEqual(t, "nodes", live["nodes"], int64(len(list.Items)))
}
