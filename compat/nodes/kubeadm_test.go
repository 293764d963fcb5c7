package nodes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/localkube/registry"
)

// kubeletService does what kubeadm expects of the kubelet's systemd unit.
const kubeletService = `while sleep 1; do
  [ -f /var/lib/kubelet/config.yaml ] && . /var/lib/kubelet/kubeadm-flags.env || continue
  kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf \
    --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS --node-ip=$1
done`

const (
	patches = " --patches /etc/kubernetes/patches"
	// These checks reject cgroup v1, and a cluster without CoreDNS.
	ignoredChecks = " --ignore-preflight-errors=SystemVerification,CoreDNSUnsupportedPlugins,CoreDNSMigration"
	// The images of kube-proxy and CoreDNS are not built, and the control plane needs neither.
	withoutAddons = " --skip-phases=addon"
)

// kubeadmCluster is three control plane nodes with deploy/examples/kubeadm.
type kubeadmCluster struct {
	*sandbox
	machines []*localkube.Machine
	version  string // of kubeadm; the example has an earlier patch version
}

func TestKubeadm(t *testing.T) {
	inSandbox(t, func(s *sandbox) {
		k := &kubeadmCluster{sandbox: s, version: s.run("kubeadm version --output=short")}
		k.startMachines()
		k.step("init", k.init)
		writer := createConfigMaps(t, localkube.AdministratorKubeconfig())
		k.step("join", k.join)
		k.expectMembers(3, regexp.MustCompile(`localhost/keelson:\S+`).FindString(k.example("patches/etcd+strategic.yaml")))
		k.step("upgrade", k.upgrade)
		k.expectMembers(3, "localhost/keelson:"+nextTag)
		k.step("reset", func() {
			k.run("kubeadm reset --force", k.machines[2].Command()...)
			k.run("kubectl delete node node-3; kubectl delete pods --namespace=kube-system --force --field-selector=spec.nodeName=node-3")
		})
		k.expectMembers(2, "localhost/keelson:"+nextTag)
		acknowledged, _ := writer.results(t)
		for _, m := range k.machines[:2] {
			expectWrites(t, acknowledged, k.etcdctl(m, "get --prefix --keys-only /registry/configmaps/default/"))
		}
	})
}

func (k *kubeadmCluster) example(name string) string {
	return string(harness.MustValue(os.ReadFile(filepath.Join(harness.Root(), "deploy", "examples", "kubeadm", name)))(k))
}

func (k *kubeadmCluster) startMachines() {
	config := k.example("kubeadm.yaml")
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		for _, tag := range []string{regexp.MustCompile(`kubernetesVersion: (\S+)`).FindStringSubmatch(config)[1], k.version} {
			harness.Must(k, k.registry.Add(registry.Image{Name: "registry.k8s.io/" + name + ":" + tag,
				Layers: []registry.Layer{localkube.ToolLayer(name, "/usr/local/bin/"+name)}}))
		}
	}
	// kubeadm pulls these before it applies the patch or skips the phase. The pause program would not pass as etcd.
	for _, name := range regexp.MustCompile(`\S+/(etcd|coredns|kube-proxy):\S+`).FindAllString(k.run(
		"kubeadm config images list --kubernetes-version="+k.version), -1) {
		harness.Must(k, k.registry.Alias(name, localkube.PauseImage))
	}
	k.machines = harness.MustValue(k.StartMachines(k.ctx, 3, k.registry))(k)
	first := k.machines[0]
	config = strings.NewReplacer("10.0.0.1", first.Address, "cp1", first.Name).Replace(config) +
		"controlPlaneEndpoint: " + first.Address + "\n---\n" + harness.MustValue(localkube.KubeletSettings())(k)
	for _, m := range k.machines {
		harness.Must(k, m.WriteFiles(map[string]string{"/kubeadm.yaml": config,
			"/patches/etcd+strategic.yaml": k.example("patches/etcd+strategic.yaml")}))
		harness.Must(k, m.Start("kubelet", "sh", "-c", kubeletService, "sh", m.Address))
		k.run(harness.DocumentedCommands(k, "kubernetes.md", "kubeadm")[0], m.Command()...)
	}
}

func (k *kubeadmCluster) init() {
	first := k.machines[0]
	k.run(harness.DocumentedCommands(k, "kubernetes.md", "kubeadm")[1]+ignoredChecks+withoutAddons, first.Command()...)
	harness.Must(k, os.Symlink(filepath.Join(first.Root, "etc/kubernetes/admin.conf"), localkube.AdministratorKubeconfig()))
}

func (k *kubeadmCluster) join() {
	first := k.machines[0].Command()
	key := k.run("kubeadm init phase upload-certs --upload-certs --config /kubeadm.yaml | tail -1", first...)
	command := k.run("kubeadm token create --print-join-command --certificate-key "+key, first...)
	for _, m := range k.machines[1:] {
		k.run(command+" --apiserver-advertise-address "+m.Address+patches+ignoredChecks, m.Command()...)
	}
}

func (k *kubeadmCluster) upgrade() {
	for i, m := range k.machines {
		k.run("sed -i 's/keelson:.*/keelson:"+nextTag+"/' /etc/kubernetes/patches/*", m.Command()...)
		command := "kubeadm upgrade node"
		if i == 0 {
			command = "kubeadm upgrade apply --yes " + k.version
		}
		k.run(command+patches+ignoredChecks+withoutAddons, m.Command()...)
	}
}

func (k *kubeadmCluster) etcdctl(m *localkube.Machine, arguments string) string {
	k.Helper()
	return k.run("cd /etc/kubernetes/pki/etcd; etcdctl --cacert=ca.crt --cert=healthcheck-client.crt --key=healthcheck-client.key "+
		arguments, m.Command()...)
}

// expectMembers checks that the store has this many healthy voting members, which run this image.
func (k *kubeadmCluster) expectMembers(count int, image string) {
	k.Helper()
	k.await(fmt.Sprintf(`[ $(kubectl get pods --namespace=kube-system --selector=component=etcd --template='{{range .items}}`+
		`{{(index .spec.containers 0).image}} {{(index .status.containerStatuses 0).ready}}{{"\n"}}{{end}}' | grep -cFx '%s true') = %d ]`,
		image, count))
	k.etcdctl(k.machines[0], "endpoint health --cluster")
	if members := k.etcdctl(k.machines[0], "member list"); strings.Count(members, "\n")+1 != count || strings.Contains(members, "true") {
		k.Errorf("expected %d voting members:\n%s", count, members)
	}
}
