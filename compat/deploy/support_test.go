package deploy

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	yaml "go.yaml.in/yaml/v2"

	"keelson/compat/harness"
)

const timeout = harness.Timeout

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	harness.Must(t, err)
	return content
}

func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := harness.Tool(name)
	harness.Must(t, err)
	return path
}

// object is a Kubernetes object or another YAML mapping.
type object = map[string]any

// field follows a path of keys, and returns nil if one is missing.
func field(value any, path ...string) any {
	for _, key := range path {
		parent, _ := value.(object)
		value = parent[key]
	}
	return value
}

func encode(t *testing.T, value any) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	harness.Must(t, err)
	return text
}

// convert fills a struct from an object.
func convert[T any](t *testing.T, value any) (out T) {
	t.Helper()
	harness.Must(t, json.Unmarshal(encode(t, value), &out))
	return out
}

// parseYAML returns the documents that are not empty. A duplicate key fails the test.
func parseYAML(t *testing.T, text string) (documents []object) {
	t.Helper()
	decoder := yaml.NewDecoder(strings.NewReader(text))
	decoder.SetStrict(true)
	for {
		var document any
		err := decoder.Decode(&document)
		if err == io.EOF {
			return documents
		}
		harness.Must(t, err)
		if document != nil {
			documents = append(documents, withStringKeys(document).(object))
		}
	}
}

func withStringKeys(value any) any {
	switch value := value.(type) {
	case map[any]any:
		out := object{}
		for key, item := range value {
			out[fmt.Sprint(key)] = withStringKeys(item)
		}
		return out
	case []any:
		for i, item := range value {
			value[i] = withStringKeys(item)
		}
	}
	return value
}

// httpGet fails for any status but 200.
func httpGet(url string, config *tls.Config) (string, error) {
	client := http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	response, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, response.Status, body)
	}
	return string(body), err
}

func connect(t *testing.T, url string, config *tls.Config) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: config, Logger: zap.NewNop()})
	harness.Must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// put returns the revision of the write.
func put(t *testing.T, client *clientv3.Client, key, value string) (revision int64) {
	t.Helper()
	harness.Retry(t, func(ctx context.Context) error {
		response, err := client.Put(ctx, key, value)
		if err == nil {
			revision = response.Header.Revision
		}
		return err
	})
	return revision
}

func get(t *testing.T, client *clientv3.Client, key string, options ...clientv3.OpOption) (response *clientv3.GetResponse) {
	t.Helper()
	harness.Retry(t, func(ctx context.Context) (err error) {
		response, err = client.Get(ctx, key, options...)
		return err
	})
	return response
}

func expectValue(t *testing.T, client *clientv3.Client, key, want string) {
	t.Helper()
	if found := get(t, client, key).Kvs; len(found) != 1 || string(found[0].Value) != want {
		t.Fatalf("%s has %v, expected %s=%s", client.Endpoints(), found, key, want)
	}
}
