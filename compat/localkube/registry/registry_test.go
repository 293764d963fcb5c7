package registry

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// pull checks the digest of a response, as containerd does.
func pull(t *testing.T, r *Registry, path string) (int, []byte) {
	t.Helper()
	response := httptest.NewRecorder()
	r.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/v2/"+path, nil))
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(response.Body.Bytes()))
	if got := response.Header().Get("Docker-Content-Digest"); response.Code == http.StatusOK && got != digest {
		t.Errorf("%s has the digest %s, but announced %s", path, digest, got)
	}
	return response.Code, response.Body.Bytes()
}

func TestPull(t *testing.T) {
	r := New(t.TempDir())
	harness.Must(t, r.Add(Image{Name: "example.com/team/app:1", Layers: []Layer{{"/file": {Text: "content", Mode: 0o4755}}}}))
	harness.Must(t, r.Alias("app:2", "example.com/team/app:1"))
	_, content := pull(t, r, "library/app/manifests/2")
	var manifest struct{ Layers []descriptor }
	harness.Must(t, json.Unmarshal(content, &manifest))
	_, layer := pull(t, r, "team/app/blobs/"+manifest.Layers[0].Digest)
	if header, err := tar.NewReader(bytes.NewReader(layer)).Next(); err != nil || header.Name != "file" || header.Mode != 0o4755 {
		t.Errorf("the layer has %+v, %v", header, err)
	}
	for _, path := range []string{"team/app/manifests/2", "team/app/blobs/..", "team/app/blobs/sha256:" + strings.Repeat("0", 64)} {
		if status, _ := pull(t, r, path); status != http.StatusNotFound {
			t.Errorf("%s: status %d", path, status)
		}
	}
}

func TestLoad(t *testing.T) {
	config := fmt.Sprintf(`{"architecture": %q}`, runtime.GOARCH)
	manifest := func() string {
		return fmt.Sprintf(`{"config": {"digest": "sha256:%x"}}`, sha256.Sum256([]byte(config)))
	}
	index := func(annotation string) string {
		return fmt.Sprintf(`{"manifests": [{"digest": "sha256:%x", "annotations": {%s}}]}`, sha256.Sum256([]byte(manifest())), annotation)
	}
	load := func(index string, cut int) (*Registry, error) {
		var archive bytes.Buffer
		harness.Must(t, Layer{"/./index.json": {Text: index}, "/blobs/manifest": {Text: manifest()}, "/blobs/config": {Text: config}}.writeTar(&archive))
		path, r := filepath.Join(t.TempDir(), "image.tar"), New(t.TempDir())
		harness.Must(t, os.WriteFile(path, archive.Bytes()[:archive.Len()-cut], 0o600))
		_, err := r.Load(path)
		return r, err
	}
	named := index(`"io.containerd.image.name": "docker.io/library/app:1", "org.opencontainers.image.ref.name": "1"`)
	if _, content := pull(t, harness.MustValue(load(named, 0))(t), "library/app/manifests/1"); string(content) != manifest() {
		t.Errorf("the manifest is %q", content)
	}
	if _, err := load(named, 1530); err == nil || !strings.Contains(err.Error(), "unexpected EOF") {
		t.Errorf("a truncated archive: %v", err)
	}
	if _, err := load(index(`"org.opencontainers.image.ref.name": "1"`), 0); err == nil || !strings.Contains(err.Error(), "no image with a name") {
		t.Errorf("an image without a name: %v", err)
	}
	config = `{"architecture": "s390x"}`
	if _, err := load(index(`"io.containerd.image.name": "app:1"`), 0); err == nil || !strings.Contains(err.Error(), "an image for s390x") {
		t.Errorf("an image for another machine: %v", err)
	}
}
