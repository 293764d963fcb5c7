package soak

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

const secrets = "/api/v1/namespaces/default/secrets"

// kubeClient counts up a few Secrets through kube-apiserver. No count may fall, and its watch must see each one.
type kubeClient struct {
	r                *round
	server           *kube.APIServer
	written, watched atomic.Int64 // resource versions
}

type secret struct {
	Metadata struct {
		Name    string `json:"name,omitempty"`
		Version int64  `json:"resourceVersion,string,omitempty"`
		Labels  struct {
			Count int `json:"count,string"`
		} `json:"labels"`
	} `json:"metadata"`
	Data  map[string][]byte `json:"data"`
	Items []secret          `json:"items,omitempty"` // of a list
}

func startKube(r *round) *kubeClient {
	// The soak compacts by itself, behind the watches that check the history.
	return &kubeClient{r: r, server: kube.StartAPIServer(r.t, append(kube.StoreFlags(r.servers()...), "--etcd-compaction-interval=0")...)}
}

// call returns the status code, or 0 without a response.
func (k *kubeClient) call(method, path string, body []byte) (out secret, code int) {
	code, response, err := k.server.Do(method, path, "application/json", body)
	if err != nil || code/100 == 2 && json.Unmarshal(response, &out) != nil {
		return out, 0
	}
	return out, code
}

func (k *kubeClient) write(ctx context.Context) {
	acknowledged := map[string]int{}
	for i := 0; sleep(ctx, 100*time.Millisecond); i++ {
		name := fmt.Sprint("soak-", i%8)
		method, path := "PUT", secrets+"/"+name
		s, code := k.call("GET", path, nil)
		if code == http.StatusNotFound {
			method, path = "POST", secrets
		} else if code != http.StatusOK {
			continue
		}
		if s.Metadata.Labels.Count < acknowledged[name] {
			k.r.failf("kube-apiserver returns count %d of Secret %s after it has acknowledged %d", s.Metadata.Labels.Count, name, acknowledged[name])
			return
		}
		s.Metadata.Name, s.Data = name, map[string][]byte{"value": newValue(nil, 2048)}
		s.Metadata.Labels.Count++
		body, _ := json.Marshal(s)
		if s, code = k.call(method, path, body); code/100 == 2 {
			acknowledged[name] = s.Metadata.Labels.Count
			k.written.Store(s.Metadata.Version)
		}
	}
}

// watch lists and then watches, as an informer does.
func (k *kubeClient) watch(ctx context.Context) {
	for sleep(ctx, 200*time.Millisecond) {
		list, code := k.call("GET", secrets, nil)
		if code != http.StatusOK {
			continue
		}
		counts := map[string]int{}
		for _, s := range list.Items {
			counts[s.Metadata.Name] = s.Metadata.Labels.Count
		}
		k.watched.Store(list.Metadata.Version)
		k.follow(ctx, counts)
	}
}

func (k *kubeClient) follow(ctx context.Context, counts map[string]int) {
	body, err := k.server.Watch(ctx, fmt.Sprintf("%s?watch=1&resourceVersion=%d", secrets, k.watched.Load()))
	if err != nil {
		return
	}
	defer body.Close()
	for decoder := json.NewDecoder(body); ; {
		var event struct {
			Type   string
			Object secret
		}
		if decoder.Decode(&event) != nil || event.Type == "ERROR" {
			return
		}
		meta := event.Object.Metadata
		if counts[meta.Name]++; meta.Labels.Count != counts[meta.Name] {
			k.r.failf("the watch of kube-apiserver has count %d of Secret %s, expected %d", meta.Labels.Count, meta.Name, counts[meta.Name])
			return
		}
		k.watched.Store(meta.Version)
	}
}

// awaitProgress allows more than a recovery, because kube-apiserver backs off before it connects again.
func (k *kubeClient) awaitProgress() {
	before := k.written.Load()
	k.r.await("kube-apiserver writes and watches", max(harness.Timeout, recovery), func() error {
		return cmp.Or(harness.Expect(k.written.Load() > before, "no write has succeeded after %d", before),
			harness.Expect(k.watched.Load() > before, "the watch is at %d, expected more than %d", k.watched.Load(), before))
	})
}
