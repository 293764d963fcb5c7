package deploy

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

func example(t *testing.T, name string) string {
	t.Helper()
	return string(read(t, harness.Root(), "deploy", "examples", name))
}

// machine is a host with its own root directory.
type machine struct {
	sandbox
	t    *testing.T
	root string
}

func newMachine(n *node, name string) *machine {
	root := filepath.Join(n.dir, name)
	harness.Must(n.t, os.Mkdir(root, 0o755))
	mounts := map[string]string{"/etc": filepath.Join(root, "etc"), "/var": filepath.Join(root, "var")}
	return &machine{sandbox{node: n, name: name, mounts: mounts}, n.t, root}
}

func (m *machine) write(path, content string) {
	m.t.Helper()
	harness.Must(m.t, os.MkdirAll(filepath.Dir(m.root+path), 0o755))
	harness.Must(m.t, os.WriteFile(m.root+path, []byte(content), 0o600))
}

// writeTLS stores a TLS Secret as BASE.crt and BASE.key, and its CA.
func (m *machine) writeTLS(secret map[string][]byte, base, caFile string) {
	m.t.Helper()
	m.write(base+".crt", string(secret["tls.crt"]))
	m.write(base+".key", string(secret["tls.key"]))
	m.write(caFile, string(secret["ca.crt"]))
}

func (m *machine) clientTLS(caFile, certFile, keyFile string) *tls.Config {
	m.t.Helper()
	return clientTLS(m.t, map[string][]byte{"ca.crt": read(m.t, m.root, caFile), "tls.crt": read(m.t, m.root, certFile),
		"tls.key": read(m.t, m.root, keyFile)}, "")
}

// kubeadm validates a configuration, and runs phases of `kubeadm init` that only write files.
func (m *machine) kubeadm(config string, phases ...string) {
	m.t.Helper()
	m.write("/kubeadm.yaml", config)
	commands := []string{"config validate"}
	for _, phase := range phases {
		commands = append(commands, "init phase "+phase)
	}
	for _, words := range commands {
		command := exec.Command(tool(m.t, "kubeadm"), append(strings.Fields(words), "--rootfs="+m.root, "--config=/kubeadm.yaml")...)
		command.Env = []string{}
		if output, err := command.CombinedOutput(); err != nil {
			m.t.Fatalf("kubeadm %s: %v\n%s", words, err, output)
		}
	}
}

var localEtcdPhases = []string{"certs etcd-ca", "certs etcd-server", "certs etcd-peer", "certs apiserver-etcd-client", "etcd local"}

func (m *machine) installPatch() {
	m.t.Helper()
	m.write("/etc/kubernetes/patches/etcd+strategic.yaml", example(m.t, "kubeadm/patches/etcd+strategic.yaml"))
}

func (m *machine) manifest(name string) object {
	m.t.Helper()
	return parseYAML(m.t, string(read(m.t, m.root, "etc/kubernetes/manifests", name+".yaml")))[0]
}

// startStaticPod runs a manifest with the program that its image holds.
func (m *machine) startStaticPod(name string) *pod {
	m.t.Helper()
	spec := convert[podSpec](m.t, m.manifest(name)["spec"])
	c := spec.Containers[0]
	program := m.node.keelson
	if strings.HasPrefix(c.Image, "registry.k8s.io/etcd:") {
		program = tool(m.t, "etcd")
	} else if want := "localhost/keelson:" + projectVersion(m.t); c.Image != want {
		m.t.Fatalf("%s has the image %s, expected %s", name, c.Image, want)
	}
	args := c.Args
	if len(c.Command) > 0 {
		if c.Command[0] != "etcd" { // compat/packaging runs this command in the image
			m.t.Fatalf("%s runs %q", name, c.Command)
		}
		args = slices.Concat(c.Command[1:], args)
	}
	box := sandbox{node: m.node, name: name, mounts: map[string]string{}}
	for _, mount := range c.VolumeMounts {
		v := spec.Volumes[slices.IndexFunc(spec.Volumes, func(v volume) bool { return v.Name == mount.Name })]
		box.mounts[mount.MountPath] = m.root + v.HostPath.Path
		harness.Must(m.t, os.MkdirAll(m.root+v.HostPath.Path, 0o700))
	}
	p := &pod{box.start(program, args, nil), c}
	p.awaitReady()
	return p
}

// startAPIServer uses the store flags of kubeadm's manifest.
func (m *machine) startAPIServer() *kube.APIServer {
	m.t.Helper()
	return kube.StartAPIServer(m.t, m.localizeAll(m.storeFlags())...)
}

func (m *machine) storeFlags() []string {
	m.t.Helper()
	command := convert[podSpec](m.t, m.manifest("kube-apiserver")["spec"]).Containers[0].Command
	return slices.DeleteFunc(command, func(flag string) bool { return !strings.HasPrefix(flag, "--etcd-") })
}

func (m *machine) kubeadmClient(url string) *clientv3.Client {
	m.t.Helper()
	const pki = "/etc/kubernetes/pki/"
	return connect(m.t, m.localize(url), m.clientTLS(pki+"etcd/ca.crt", pki+"apiserver-etcd-client.crt", pki+"apiserver-etcd-client.key"))
}

// startService runs the server with the variables of an environment file.
func (m *machine) startService(file string) {
	m.t.Helper()
	var env []string
	for line := range strings.Lines(file) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			env = append(env, line)
		}
	}
	// The default peer port is fixed, and tests use free ones.
	if !strings.Contains(file, "ETCD_LISTEN_PEER_URLS=") {
		env = append(env, "ETCD_LISTEN_PEER_URLS=http://localhost:2380")
	}
	p := m.start(m.node.keelson, nil, env)
	m.t.Cleanup(func() {
		if strings.Contains(p.log(), "unrecognized environment variable") {
			m.t.Errorf("%s has an unknown variable", m.name)
		}
	})
}

// TestKubeadmStaticPod starts etcd from kubeadm's manifest, and then Keelson from the patched one.
func TestKubeadmStaticPod(t *testing.T) {
	t.Parallel()
	m, config := newMachine(newNode(t), "cp1"), example(t, "kubeadm/kubeadm.yaml")
	harness.Must(t, os.MkdirAll(m.root+"/etc/kubernetes/patches", 0o755))
	m.kubeadm(config, localEtcdPhases...)
	original, etcd := string(encode(t, m.manifest("etcd"))), m.startStaticPod("etcd")
	client := m.kubeadmClient("https://127.0.0.1:2379")
	put(t, client, "written", "by etcd")
	harness.Must(t, etcd.Stop(timeout))

	m.installPatch()
	m.kubeadm(config, "etcd local")
	keelson := m.startStaticPod("etcd")
	patched := string(encode(t, m.manifest("etcd")))
	if keelson.Image == etcd.Image || patched != strings.Replace(original, etcd.Image, keelson.Image, 1) {
		t.Errorf("the patch must change the image only:\n%s\n%s", original, patched)
	}
	expectValue(t, client, "written", "by etcd")
}

func TestEventsStore(t *testing.T) {
	t.Parallel()
	m := newMachine(newNode(t), "cp1")
	m.installPatch()
	m.kubeadm(example(t, "events/kubeadm.yaml"), append(slices.Clone(localEtcdPhases), "control-plane apiserver")...)
	m.write("/etc/kubernetes/manifests/keelson-events.yaml", example(t, "events/keelson-events.yaml"))
	m.startStaticPod("etcd")
	eventsPod := m.startStaticPod("keelson-events")
	api := m.startAPIServer()
	harness.Eventually(t, func() error { // waits for the namespace and priority class
		return validate(api, "kube-system", m.manifest("keelson-events"))
	})
	create := func(path, name string, o object) {
		t.Helper()
		o["metadata"] = object{"name": name}
		_, err := call(api, http.MethodPost, path, o)
		harness.Must(t, err)
	}
	regarding := object{"kind": "Pod", "namespace": "kube-system", "name": "a"}
	create(collection("kube-system", "Event"), "core", object{"involvedObject": regarding})
	create("/apis/events.k8s.io/v1/namespaces/kube-system/events", "new", object{"regarding": regarding, "type": "Normal",
		"eventTime": "2026-01-31T09:52:00.000000Z", "action": "Test", "reason": "Test", "reportingController": "test",
		"reportingInstance": "test"})
	create(collection("kube-system", "ConfigMap"), "before", object{})

	main, events := m.kubeadmClient("https://127.0.0.1:2379"), m.kubeadmClient("https://127.0.0.1:2479")
	for key, store := range map[string]*clientv3.Client{"events/kube-system/core": events, "events/kube-system/new": events,
		"configmaps/kube-system/before": main} {
		for _, client := range []*clientv3.Client{main, events} {
			if found := get(t, client, "/registry/"+key).Count == 1; found != (client == store) {
				t.Errorf("%s is in the store at %s: %t", key, client.Endpoints(), found)
			}
		}
	}
	eventsPod.Kill()
	create(collection("kube-system", "ConfigMap"), "without-events", object{})
}

func TestKubeadmExternal(t *testing.T) {
	t.Parallel()
	n, ca := newNode(t), newIssuer(t)
	own, common, _ := strings.Cut(example(t, "kubeadm-external/keelson.env"), "\n\n")
	for i := 1; i <= 3; i++ {
		member := newMachine(n, fmt.Sprint("m", i))
		member.writeTLS(ca.issue(memberCertificate), "/etc/keelson/member", "/etc/keelson/ca.crt")
		member.startService(strings.NewReplacer("m1", member.name, "10.0.1.1", fmt.Sprint("10.0.1.", i)).Replace(own) + "\n" + common)
	}
	m := newMachine(n, "cp1")
	m.writeTLS(ca.issue(clientCertificate), "/etc/kubernetes/pki/apiserver-etcd-client", "/etc/kubernetes/pki/etcd/ca.crt")
	m.kubeadm(example(t, "kubeadm-external/kubeadm.yaml"), "control-plane apiserver")
	put(t, m.kubeadmClient("https://10.0.1.1:2379"), "cluster", "is up")
	_, err := call(m.startAPIServer(), http.MethodPost, "/api/v1/namespaces", object{"metadata": object{"name": "a"}})
	harness.Must(t, err)
	if get(t, m.kubeadmClient("https://10.0.1.3:2379"), "/registry/namespaces/a").Count != 1 {
		t.Error("the third member lacks the namespace")
	}
}

// TestKind gives kubeadm the example's patch, as kind would, and follows the result to the server.
func TestKind(t *testing.T) {
	t.Parallel()
	m := newMachine(newNode(t), "kind")
	m.resolve = func(host string) string { return strings.Replace(host, "0.0.0.0", "keelson", 1) }
	patch := convert[[]string](t, parseYAML(t, example(t, "kind/cluster.yaml"))[0]["kubeadmConfigPatches"])[0]
	documents := parseYAML(t, example(t, "kubeadm/kubeadm.yaml"))
	delete(documents[0], "patches")
	maps.Copy(documents[1], parseYAML(t, patch)[0])
	m.kubeadm(fmt.Sprintf("%s\n---\n%s\n", encode(t, documents[0]), encode(t, documents[1])), "control-plane apiserver")
	flags := m.storeFlags()
	if len(flags) != 1 {
		t.Fatalf("kube-apiserver would get %q", flags)
	}
	m.startService(example(t, "kind/keelson.env"))
	put(t, connect(t, m.localize(strings.TrimPrefix(flags[0], "--etcd-servers=")), nil), "a", "b")
}

// TestK3s connects with the settings of k3s's file. k3s itself does not run.
func TestK3s(t *testing.T) {
	t.Parallel()
	m, ca := newMachine(newNode(t), "k3s"), newIssuer(t)
	m.writeTLS(ca.issue(memberCertificate), "/etc/keelson/member", "/etc/keelson/ca.crt")
	m.writeTLS(ca.issue(clientCertificate), "/etc/keelson/client", "/etc/keelson/ca.crt")
	m.startService(example(t, "k3s/keelson.env"))
	config := convert[map[string]string](t, parseYAML(t, example(t, "k3s/config.yaml"))[0])
	put(t, connect(t, m.localize(config["datastore-endpoint"]),
		m.clientTLS(config["datastore-cafile"], config["datastore-certfile"], config["datastore-keyfile"])), "a", "b")
}
