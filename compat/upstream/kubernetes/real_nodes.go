package kubernetes

import (
	"context"
	"errors"
	"maps"
	"path/filepath"

	"keelson/compat/localkube"
	"keelson/compat/localkube/registry"
)

const realNodeCount = 2

// What the images are made of. docs/conformance.md lists how they differ from the originals.
var (
	imageTools    = []string{"agnhost", "nonewprivs", "sample-apiserver", "etcd"}
	imagePackages = []string{"bind9-dnsutils", "curl", "netcat-openbsd"}
)

func startRealNodes(ctx context.Context, controlPlane *localkube.ControlPlane, j job) error {
	images, err := specImages(ctx, filepath.Join(j.KubernetesModule, "test", "images"))
	if err != nil {
		return err
	}
	r, err := localkube.NewRegistry(ctx)
	if err != nil {
		return err
	}
	if err := r.Add(images...); err != nil {
		return err
	}
	_, err = controlPlane.StartNodes(ctx, realNodeCount, r)
	return err
}

// specImages describes the images that the specs pull. `sources` is the directory test/images of Kubernetes.
func specImages(ctx context.Context, sources string) ([]registry.Image, error) {
	busybox, busyboxErr := localkube.BusyboxLayer(ctx)
	bash, bashErr := registry.Programs("/bin/bash")
	network, networkErr := registry.Programs("/usr/bin/curl", "/usr/bin/dig", "/usr/bin/nslookup", "/usr/bin/getent",
		"/usr/bin/ip", "/usr/bin/ss", "/usr/bin/nc")
	if err := errors.Join(busyboxErr, bashErr, networkErr); err != nil {
		return nil, err
	}
	// Debian's ash drops variables with a hyphen in the name, which specs print with `sh -c env`. Another spec
	// expects ash's error message from /bin/sh.
	bashAsSh := maps.Clone(bash)
	bashAsSh["/usr/local/bin/sh"] = registry.File{Link: "/bin/bash"}

	source := func(path string) registry.File { return registry.File{Source: filepath.Join(sources, path)} }
	agnhost := localkube.ToolLayer("agnhost", "/agnhost")
	agnhost["/agnhost-2"] = registry.File{Link: "agnhost"}
	agnhost["/uploads/"] = registry.File{}
	agnhost["/localhost.crt"], agnhost["/localhost.key"] = source("agnhost/porter/localhost.crt"), source("agnhost/porter/localhost.key")
	website := func(name string) registry.Layer {
		return registry.Layer{"/data.json": source(name + "/html/data.json"), "/" + name + ".jpg": source(name + "/html/" + name + ".jpg"),
			"/etc/os-release": {Text: "NAME=\"not Alpine Linux\"\n"}} // a spec looks for the last two words in kitten's
	}
	setuid := localkube.ToolLayer("nonewprivs", "/usr/local/bin/nnp")
	setuid["/usr/local/bin/nnp"] = registry.File{Source: setuid["/usr/local/bin/nnp"].Source, Mode: 0o4755}

	image := func(name string, command []string, layers ...registry.Layer) registry.Image {
		return registry.Image{Name: "registry.k8s.io/e2e-test-images/" + name, Layers: layers, Command: command}
	}
	withAgnhost := func(name, subcommand string, more ...registry.Layer) registry.Image {
		i := image(name, []string{subcommand}, append([]registry.Layer{busybox, bash, network, agnhost}, more...)...)
		i.Entrypoint = []string{"/agnhost"}
		return i
	}
	apiServer := image("sample-apiserver:1.29.2", nil, busybox, localkube.ToolLayer("sample-apiserver", "/sample-apiserver"))
	apiServer.Entrypoint = []string{"/sample-apiserver"}
	return []registry.Image{
		withAgnhost("agnhost:2.66.1", "pause"),
		withAgnhost("agnhost:2.55", "pause"),
		withAgnhost("kitten:1.8", "test-webserver", website("kitten")),
		withAgnhost("nautilus:1.8", "test-webserver", website("nautilus")),
		image("busybox:1.37.0-2", []string{"sh"}, busybox, bashAsSh),
		image("glibc-dns-testing:2.1.1", []string{"bash"}, busybox, bash, network),
		image("nginx:1.27.0-2", []string{"httpd", "-f"}, busybox),
		image("nginx:1.28.0-2", []string{"httpd", "-f"}, busybox),
		image("nonewprivs:1.4", []string{"nnp"}, busybox, setuid),
		apiServer,
		{Name: "registry.k8s.io/etcd:3.7.0-0", Layers: []registry.Layer{busybox, localkube.ToolLayer("etcd", "/usr/local/bin/etcd")}},
	}, nil
}
