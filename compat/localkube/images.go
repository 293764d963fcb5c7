package localkube

import (
	"context"
	"path/filepath"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/localkube/registry"
)

// PauseImage is the name that the kubelet, kubeadm and Kubernetes' tests expect.
const PauseImage = "registry.k8s.io/pause:3.10.2"

// ToolLayer has one statically linked test tool at `path`.
func ToolLayer(tool, path string) registry.Layer {
	return registry.Layer{path: {Source: filepath.Join(harness.ToolsDir(), tool)}}
}

// BusyboxLayer is a small root file system around Debian's busybox.
func BusyboxLayer(ctx context.Context) (registry.Layer, error) {
	layer, err := registry.Programs("/bin/busybox")
	if err != nil {
		return nil, err
	}
	applets, err := Run(ctx, "", "/bin/busybox", "--list")
	for _, name := range strings.Fields(applets) {
		if name != "busybox" {
			layer["/bin/"+name] = registry.File{Link: "busybox"}
		}
	}
	layer["/etc/passwd"] = registry.File{Text: "root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"}
	layer["/etc/group"] = registry.File{Text: "root:x:0:\nnobody:x:65534:\n"}
	layer["/etc/nsswitch.conf"] = registry.File{Text: "hosts: files dns\n"}
	layer["/tmp/"] = registry.File{Mode: 0o1777}
	return layer, err
}

// NewRegistry returns a registry in the workspace with the images that every cluster has: pause, CoreDNS and busybox.
func NewRegistry(ctx context.Context) (*registry.Registry, error) {
	busybox, err := BusyboxLayer(ctx)
	if err != nil {
		return nil, err
	}
	r := registry.New(Path("registry"))
	return r, r.Add(
		registry.Image{Name: PauseImage, Layers: []registry.Layer{ToolLayer("pause", "/pause")}, Entrypoint: []string{"/pause"}},
		registry.Image{Name: "localhost/coredns:local", Layers: []registry.Layer{ToolLayer("coredns", "/coredns")},
			Entrypoint: []string{"/coredns"}},
		registry.Image{Name: "busybox:latest", Layers: []registry.Layer{busybox}, Command: []string{"sh"}})
}
