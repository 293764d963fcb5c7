package registry

import (
	"archive/tar"
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// Image describes an image to build.
type Image struct {
	Name                string // with a tag
	Layers              []Layer
	Entrypoint, Command []string
}

// Layer holds files by their absolute path in the image. The path of a directory ends with a slash; missing parents
// are created.
type Layer map[string]File

// File is a copy of a local file, a symbolic link or a text. It belongs to root.
type File struct {
	Source, Link, Text string
	Mode               int64 // default: 0755
}

var libraryPath = regexp.MustCompile(`(?m)\s(/\S+) \(0x`)

// Programs returns a layer with these local programs and their shared libraries, at the same paths.
func Programs(paths ...string) (Layer, error) {
	libraries, err := exec.Command("ldd", paths...).CombinedOutput()
	if err != nil && !strings.Contains(string(libraries), "not a dynamic executable") {
		return nil, fmt.Errorf("cannot list the libraries of %v: %w: %s", paths, err, libraries)
	}
	layer := Layer{}
	for _, match := range libraryPath.FindAllStringSubmatch(string(libraries), -1) {
		paths = append(paths, match[1])
	}
	for _, path := range paths {
		layer[path] = File{Source: path}
	}
	return layer, nil
}

// Add builds images. Those with equal layers share them.
func (r *Registry) Add(images ...Image) error {
	for _, image := range images {
		manifest, err := r.build(image)
		if err != nil {
			return fmt.Errorf("cannot build the image %s: %w", image.Name, err)
		}
		r.tags[withoutHost(image.Name)] = manifest
	}
	return nil
}

func (r *Registry) build(image Image) (descriptor, error) {
	var layers []descriptor
	var digests []string
	for _, layer := range image.Layers {
		key := fmt.Sprint(layer)
		if _, ok := r.layers[key]; !ok {
			blob, err := r.store("application/vnd.oci.image.layer.v1.tar", layer.writeTar)
			if err != nil {
				return descriptor{}, err
			}
			r.layers[key] = blob
		}
		layers, digests = append(layers, r.layers[key]), append(digests, r.layers[key].Digest)
	}
	config, err := r.storeJSON("application/vnd.oci.image.config.v1+json", map[string]any{
		"os": "linux", "architecture": runtime.GOARCH, "rootfs": map[string]any{"type": "layers", "diff_ids": digests},
		"config": map[string]any{"Entrypoint": image.Entrypoint, "Cmd": image.Command,
			"Env":    []string{"PATH=/usr/local/bin:/usr/bin:/usr/sbin:/bin"},
			"Labels": map[string]string{"name": image.Name}}, // equal images would have one ID, and pods show either name
	})
	if err != nil {
		return descriptor{}, err
	}
	return r.storeJSON(manifestType, map[string]any{"schemaVersion": 2, "mediaType": manifestType, "config": config, "layers": layers})
}

func (l Layer) writeTar(w io.Writer) error {
	archive := tar.NewWriter(w)
	for _, path := range slices.Sorted(maps.Keys(l)) {
		file := l[path]
		header := tar.Header{Name: path[1:], Mode: cmp.Or(file.Mode, 0o755), Linkname: file.Link}
		content := []byte(file.Text)
		if file.Link != "" {
			header.Typeflag = tar.TypeSymlink
		} else if file.Source != "" {
			var err error
			if content, err = os.ReadFile(file.Source); err != nil {
				return err
			}
		}
		header.Size = int64(len(content))
		if err := archive.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := archive.Write(content); err != nil {
			return err
		}
	}
	return archive.Close()
}
