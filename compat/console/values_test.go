package console

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// Short enough for one row of a hex dump.
const canary = "CANARY"

// leaks returns the routes whose responses have the canary, of all that concern this key or the whole store.
func leaks(v visitor, key string) (found []string) {
	escaped := url.QueryEscape(key)
	routes := append([]string{"keys?prefix=" + escaped, "keys/deleted?prefix=" + escaped, "versions?key=" + escaped, "value?key=" + escaped}, dataRoutes...)
	versions := get[history](v, "versions", "key", key).Versions
	for _, each := range versions {
		route := fmt.Sprintf("value?key=%s&revision=%d", escaped, each.Revision)
		routes = append(routes, route)
		for _, other := range versions {
			routes = append(routes, fmt.Sprintf("%s&compare=%d", route, other.Revision))
		}
	}
	forms := []string{canary, hex.EncodeToString([]byte(canary)), base64.StdEncoding.EncodeToString([]byte(canary)),
		fmt.Sprintf("% x", canary[:3]), fmt.Sprintf("% x", canary[3:])}
	for _, route := range routes {
		body := harness.MustValue(v.try("GET", "/api/"+route, ""))(v.t).body
		for _, form := range forms {
			if strings.Contains(body, form) {
				found = append(found, route)
			}
		}
	}
	return found
}

func TestConfidentialValues(t *testing.T) {
	t.Parallel()
	// The versions of each key, oldest first.
	hidden := map[string][]string{
		"/registry/secrets/shop/db":        {canary + "1", canary + "2"},
		"/tenant/a/secrets/shop/db":        {canary},
		"/secrets/shop/db":                 {"\x00" + canary},
		"/copies/protobuf":                 {kubeObject("v1", "Secret", metadataField("db", "shop"), field(2, pair("password", canary)))},
		"/copies/json":                     {`{"data":{"password":"` + canary + `"}, "kind" : "Secret"}`},
		"/registry/pods/shop/by-apiserver": {"before encryption " + canary, "k8s:enc:aescbc:v1:key:" + canary},
	}
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			server, v := start(t, harness.Options{Kind: kind})
			client := harness.Connect(t, server)
			harness.MustValue(pb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(t.Context(), &pb.LeaseGrantRequest{ID: 7, TTL: 3600}))(t)
			client.Watch(t.Context(), "/", clientv3.WithPrefix())
			for key, versions := range hidden {
				for _, text := range versions {
					put(t, client, key, text, clientv3.WithLease(7))
				}
				if got := get[value](v, "value", "key", key); got.Hidden == "" || got.Bytes != int64(len(versions[len(versions)-1])) {
					t.Errorf("%s: %+v", key, got)
				}
				live := leaks(v, key)
				harness.MustValue(client.Delete(t.Context(), key))(t)
				if all := append(live, leaks(v, key)...); len(all) > 0 {
					t.Errorf("%s is sent by %v", key, all)
				}
			}
			for key, text := range map[string]string{
				"/registry/configmaps/shop/secrets":           canary,
				"/registry/example.com/gateways/shop/gateway": `{"kind":"Gateway","ref":{"kind":"Secret","name":"` + canary + `"}}`,
			} {
				put(t, client, key, text)
				if len(leaks(v, key)) == 0 {
					t.Errorf("%s is hidden, or the test cannot see a leak", key)
				}
			}
		})
	}
}

// The newest value does not give away that an earlier one is confidential.
func TestDiffNeedsBothValues(t *testing.T) {
	t.Parallel()
	server, v := start(t, harness.Options{Kind: harness.Memory})
	client := harness.Connect(t, server)
	secret := put(t, client, "copy", `{"kind":"Secret","data":"`+canary+`"}`)
	first, second := put(t, client, "copy", "first"), put(t, client, "copy", "second")
	if found := leaks(v, "copy"); len(found) > 0 {
		t.Errorf("sent by %v", found)
	}
	if got := get[value](v, "value", "key", "copy", "revision", second, "compare", secret); got.Hidden == "" {
		t.Errorf("compared with a Secret: %+v", got)
	}
	got := get[value](v, "value", "key", "copy", "revision", second, "compare", first)
	if rows := fmt.Sprint(got.Changes.Rows); rows != "[{removed first} {added second}]" {
		t.Errorf("the changes are %s", rows)
	}
	v.expect(404, "GET", fmt.Sprint("/api/value?key=copy&compare=", secret-1), "")
}

func TestEncryptedResources(t *testing.T) {
	t.Parallel()
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			const encrypted, added = "/registry/configmaps/shop/a", "/registry/pods/shop/a"
			config := filepath.Join(t.TempDir(), "encryption.yaml")
			harness.Must(t, harness.WriteEncryptionConfig(config, "resources: [configmaps]", "first"))
			server, v := start(t, harness.Options{Kind: kind, Flags: []string{"--encryption-config=" + config}})
			client := harness.Connect(t, server)
			put(t, client, encrypted, canary)
			put(t, client, added, canary)
			if len(leaks(v, encrypted)) > 0 || len(leaks(v, added)) == 0 {
				t.Fatalf("sent: %v and %v", leaks(v, encrypted), leaks(v, added))
			}
			// The keyring goes on encrypting a resource that the file no longer lists.
			harness.Must(t, harness.WriteEncryptionConfig(config, "resources: [pods]", "first"))
			harness.Await(t, "the added resource is hidden", func() bool { return get[value](v, "value", "key", added).Hidden != "" })
			if all := append(leaks(v, encrypted), leaks(v, added)...); len(all) > 0 {
				t.Errorf("sent by %v", all)
			}
			harness.MustValue(client.Delete(t.Context(), encrypted))(t)
			if found := deletedKeys(v, ""); len(found) != 1 || len(leaks(v, encrypted)) > 0 {
				t.Errorf("the deleted keys are %v, and the value is sent by %v", found, leaks(v, encrypted))
			}
			body := v.expect(200, "GET", "/api/encryption", "").body
			if !strings.Contains(body, "/registry/pods/") || !strings.Contains(body, "secretbox/first/") {
				t.Errorf("the keyring: %s", body)
			}
		})
	}
}
