package registry

import (
	"archive/tar"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
)

// Load adds the images of an archive in OCI's image layout, such as `./dev image` and `docker save` write.
// It returns their names.
func (r *Registry) Load(archivePath string) (names []string, err error) {
	manifests, err := r.storeArchive(archivePath)
	if err != nil {
		return nil, fmt.Errorf("cannot load %s: %w", archivePath, err)
	}
	for _, manifest := range manifests {
		name := cmp.Or(manifest.Annotations["io.containerd.image.name"], manifest.Annotations["org.opencontainers.image.ref.name"])
		if architecture := r.architecture(manifest); architecture != "" && architecture != runtime.GOARCH {
			return nil, fmt.Errorf("%s has an image for %s, but this machine is %s", archivePath, architecture, runtime.GOARCH)
		}
		if strings.Contains(name, ":") {
			r.tags[withoutHost(name)] = manifest
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s has no image with a name and a tag in OCI's layout; "+
			"use `docker save NAME:TAG` of Docker 25 or later, or `podman save --format oci-archive NAME:TAG`", archivePath)
	}
	return names, nil
}

// architecture is empty for an index of several platforms, from which containerd chooses.
func (r *Registry) architecture(manifest descriptor) string {
	var fields struct {
		Config       descriptor // of a manifest
		Architecture string     // of its config
	}
	read := func(blob descriptor) {
		content, _ := os.ReadFile(filepath.Join(r.dir, filepath.Base(blob.Digest))) // containerd reports a bad blob
		_ = json.Unmarshal(content, &fields)
	}
	read(manifest)
	read(fields.Config)
	return fields.Architecture
}

// storeArchive stores the blobs, and returns the entries of the index.
func (r *Registry) storeArchive(archivePath string) ([]descriptor, error) {
	file, err := os.Open(archivePath)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var index struct{ Manifests []descriptor }
	for archive := tar.NewReader(file); ; {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return index.Manifests, nil
		case err != nil:
			err = fmt.Errorf("not a complete, uncompressed tar file: %w", err)
		case path.Clean(header.Name) == "index.json":
			err = json.NewDecoder(archive).Decode(&index)
		case header.Typeflag == tar.TypeReg:
			_, err = r.store("", func(w io.Writer) error {
				_, err := io.Copy(w, archive)
				return err
			})
		}
		if err != nil {
			return nil, err
		}
	}
}
