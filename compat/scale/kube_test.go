// Runs a real kube-apiserver on a store of four times the memory limit.

package scale

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

const (
	configMaps     = "/api/v1/namespaces/default/configmaps"
	configMapBytes = 32 << 10
)

type objectMeta struct {
	Name            string `json:"name,omitempty"`
	ResourceVersion string `json:"resourceVersion,omitempty"`
	Continue        string `json:"continue,omitempty"`
}

type configMap struct {
	Metadata   objectMeta        `json:"metadata"`
	BinaryData map[string][]byte `json:"binaryData"`
}

// kubeStore holds one ConfigMap for each key of a dataset.
type kubeStore struct {
	data *dataset
	api  *kube.APIServer
}

func (k kubeStore) object(i int, version int64) configMap {
	payload := make([]byte, configMapBytes)
	_, _ = k.data.stream(i, version).Read(payload)
	return configMap{objectMeta{Name: fmt.Sprintf("map-%08d", i)}, map[string][]byte{"payload": payload}}
}

func (k kubeStore) check(got configMap, i int) error {
	want := k.object(i, k.data.versions[i])
	if got.Metadata.Name != want.Metadata.Name || !bytes.Equal(got.BinaryData["payload"], want.BinaryData["payload"]) {
		return fmt.Errorf("%s is not version %d of %s", got.Metadata.Name, k.data.versions[i], want.Metadata.Name)
	}
	return nil
}

func (k kubeStore) call(method, path string, request, response any) error {
	var body []byte
	if request != nil {
		var err error
		if body, err = json.Marshal(request); err != nil {
			return err
		}
	}
	code, body, err := k.api.Do(method, path, "application/json", body)
	if err != nil || (code != http.StatusOK && code != http.StatusCreated) {
		return fmt.Errorf("%s %s: status %d, %v: %.300s", method, path, code, err, body)
	}
	if response == nil {
		return nil
	}
	return json.Unmarshal(body, response)
}

func (k kubeStore) create(i int) error {
	k.data.versions[i] = 1
	return k.call("POST", configMaps, k.object(i, 1), nil)
}

// update reads an object and replaces it at that resource version.
func (k kubeStore) update(i int) error {
	var current configMap
	next := k.object(i, k.data.versions[i]+1)
	path := configMaps + "/" + next.Metadata.Name
	if err := k.call("GET", path, nil, &current); err != nil {
		return err
	}
	if err := k.check(current, i); err != nil {
		return err
	}
	k.data.versions[i]++
	next.Metadata.ResourceVersion = current.Metadata.ResourceVersion
	return k.call("PUT", path, next, nil)
}

// list checks all objects, and returns the resource version of the list.
func (k kubeStore) list(t *testing.T) string {
	t.Helper()
	for next, token := 0, ""; ; {
		var page struct {
			Metadata objectMeta
			Items    []configMap
		}
		harness.Must(t, k.call("GET", configMaps+"?limit=100&continue="+url.QueryEscape(token), nil, &page))
		for _, item := range page.Items {
			harness.Must(t, k.check(item, next))
			next++
		}
		if token = page.Metadata.Continue; token == "" {
			if next != k.data.keys() {
				t.Fatalf("listed %d of %d objects", next, k.data.keys())
			}
			return page.Metadata.ResourceVersion
		}
	}
}

func (k kubeStore) updateUnderWatch(t *testing.T, from string, objects []int) {
	t.Helper()
	stream, err := k.api.Watch(bounded(t), configMaps+"?watch=1&resourceVersion="+from)
	harness.Must(t, err)
	defer stream.Close()
	events := json.NewDecoder(stream)
	for _, i := range objects {
		harness.Must(t, k.update(i))
		var event struct {
			Type   string
			Object configMap
		}
		harness.Must(t, events.Decode(&event))
		if err := k.check(event.Object, i); err != nil || event.Type != "MODIFIED" {
			t.Fatalf("event %s: %v", event.Type, err)
		}
	}
}

func TestKubeAPIServer(t *testing.T) {
	shareMachine(t)
	limit := 24 * mib
	if harness.Proving() {
		limit = 256 * mib
	}
	z := sizesFor(4*limit, limit)
	s := harness.Start(t, z.options(harness.Native))
	defer sampleServer(t, s, z.bound).check(t)
	data := &dataset{seed: harness.Seed(t), versions: make([]int64, z.store/configMapBytes)}
	k := kubeStore{data, kube.StartAPIServer(t, kube.StoreFlags(s)...)}
	harness.Must(t, inParallel(data.keys(), k.create))
	if size := metric(t, s, "etcd_mvcc_db_total_size_in_use_in_bytes"); size < float64(z.store) {
		t.Fatalf("the store has %.0f bytes, want %d", size, z.store)
	}
	from := k.list(t)
	expectColdReads(t, s, func() { k.updateUnderWatch(t, from, data.sample(100, 0)) })

	// The new API server fills its watch cache from evicted values.
	s.Kill()
	harness.Must(t, s.Start())
	expectColdReads(t, s, func() {
		harness.Must(t, k.api.Restart())
		from = k.list(t)
	})
	k.updateUnderWatch(t, from, data.sample(100, 1))
	expectNoAlarm(t, harness.Connect(t, s))
}
