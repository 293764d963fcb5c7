// Package registry builds container images from local files, and serves them to containerd.
package registry

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const manifestType = "application/vnd.oci.image.manifest.v1+json"

var (
	pullPath   = regexp.MustCompile(`^/v2/(.+)/(?:manifests|blobs)/([^/]+)$`)
	digestForm = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
)

// descriptor refers to a blob, as in the OCI image specification.
type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int64             `json:"size"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// Registry is the pull side of the OCI distribution API. It ignores the host in an image's name.
// Add all images before it serves.
type Registry struct {
	dir    string
	tags   map[string]descriptor // by REPOSITORY:TAG
	layers map[string]descriptor // by a description of their files
}

// New returns an empty registry that keeps its blobs in `dir`.
func New(dir string) *Registry {
	return &Registry{dir: dir, tags: map[string]descriptor{}, layers: map[string]descriptor{}}
}

// ServeHTTP is safe for concurrent use.
func (r *Registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	match := pullPath.FindStringSubmatch(request.URL.Path)
	if match == nil {
		http.NotFound(w, request)
		return
	}
	digest := match[2]
	if manifest, ok := r.tags[match[1]+":"+match[2]]; ok {
		digest = manifest.Digest
	}
	if !digestForm.MatchString(digest) {
		http.NotFound(w, request)
		return
	}
	for _, manifest := range r.tags {
		if manifest.Digest == digest {
			w.Header().Set("Content-Type", manifest.MediaType)
		}
	}
	w.Header().Set("Docker-Content-Digest", digest)
	http.ServeFile(w, request, filepath.Join(r.dir, digest))
}

// Alias gives an image a further name.
func (r *Registry) Alias(name, existing string) error {
	manifest, ok := r.tags[withoutHost(existing)]
	if !ok {
		return fmt.Errorf("there is no image %s", existing)
	}
	r.tags[withoutHost(name)] = manifest
	return nil
}

// withoutHost returns the REPOSITORY:TAG that a container runtime requests for an image's name.
func withoutHost(name string) string {
	host, path, ok := strings.Cut(name, "/")
	if !ok {
		return "library/" + name
	}
	if host == "localhost" || strings.ContainsAny(host, ".:") {
		return path
	}
	return name
}

// store saves what `write` produces as a blob.
func (r *Registry) store(mediaType string, write func(io.Writer) error) (descriptor, error) {
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		return descriptor{}, err
	}
	file, err := os.CreateTemp(r.dir, "")
	if err != nil {
		return descriptor{}, err
	}
	hash := sha256.New()
	writeErr := write(io.MultiWriter(file, hash))
	size, sizeErr := file.Seek(0, io.SeekCurrent)
	blob := descriptor{MediaType: mediaType, Digest: fmt.Sprintf("sha256:%x", hash.Sum(nil)), Size: size}
	if err := errors.Join(writeErr, sizeErr, file.Close()); err != nil {
		return descriptor{}, err
	}
	return blob, os.Rename(file.Name(), filepath.Join(r.dir, blob.Digest))
}

func (r *Registry) storeJSON(mediaType string, value any) (descriptor, error) {
	return r.store(mediaType, func(w io.Writer) error { return json.NewEncoder(w).Encode(value) })
}
