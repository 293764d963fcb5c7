package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"keelson/compat/harness"
)

// Informer is client-go's informer on the ConfigMaps of one namespace.
type Informer struct{ log string }

// StartInformer runs it until the test ends.
func (a *APIServer) StartInformer(t testing.TB, namespace string) *Informer {
	t.Helper()
	informer := &Informer{filepath.Join(t.TempDir(), "informer.log")}
	command := []string{harness.MustValue(harness.Tool("informer"))(t), harness.MustValue(a.Kubeconfig())(t), namespace}
	t.Cleanup(harness.MustValue(harness.StartDaemon(command, informer.log))(t).Kill)
	return informer
}

var cacheLine = regexp.MustCompile(`(?m)^cache: (.*)$`)

// Await waits until the cache is `wanted`: sorted NAME=VALUE pairs, separated by spaces.
func (i *Informer) Await(t testing.TB, wanted string) {
	t.Helper()
	harness.Eventually(t, func() error {
		text := harness.MustValue(os.ReadFile(i.log))(t)
		all := cacheLine.FindAllSubmatch(text, -1)
		return harness.Expect(len(all) > 0 && string(all[len(all)-1][1]) == wanted,
			"the informer has not converged on %q:\n%s", wanted, text)
	})
}

// ConfigMap is the JSON of an object that an Informer shows as name=value.
func ConfigMap(name, value string) string {
	return fmt.Sprintf(`{"metadata":{"name":%q},"data":{"value":%q}}`, name, value)
}

// MustDo repeats a request with a JSON body while the API server reconnects to the store.
func (a *APIServer) MustDo(t testing.TB, method, path, body string) (response []byte) {
	t.Helper()
	harness.Eventually(t, func() (err error) {
		var code int
		code, response, err = a.Do(method, path, "application/json", []byte(body))
		return harness.Expect(err == nil && (code < 300 || method == "POST" && code == 409),
			"%s %s: %d %s %v", method, path, code, response, err)
	})
	return response
}
