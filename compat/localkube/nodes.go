package localkube

import (
	"context"
	"crypto/x509/pkix"
	_ "embed"
	"errors"
	"fmt"
	"net/http"
	"syscall"
)

// ControlPlaneTools and NodeTools list what compat/tools/build must have built, and NodePackages the Debian packages
// that the latter and the nodes need.
var (
	ControlPlaneTools = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"}
	NodeTools         = []string{"kubelet", "kube-proxy", "containerd", "containerd-shim-runc-v2", "runc", "coredns", "pause"}
	NodePackages      = []string{"busybox", "containernetworking-plugins", "gcc", "iproute2", "iptables", "libseccomp-dev", "pkg-config"}
)

//go:embed coredns.yaml
var coreDNSManifest string

const kubeletSettings = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: %d
resolvConf: ""
clusterDomain: cluster.local
clusterDNS: [10.96.0.10]
# The disk and the memory are the host's, so evicting pods or images would not free them.
evictionHard: {memory.available: 0%%, nodefs.available: 0%%, nodefs.inodesFree: 0%%, imagefs.available: 0%%}
imageGCHighThresholdPercent: 100
registryPullQPS: 0
syncFrequency: 10s # changes to Secrets and ConfigMaps reach their volumes sooner
`

// KubeletSettings is a KubeletConfiguration with what a kubelet needs to run on a Machine.
func KubeletSettings() (string, error) {
	var openFiles syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &openFiles)
	return fmt.Sprintf(kubeletSettings, min(openFiles.Max, 1_000_000)), err
}

// StartNodes starts machines with a kubelet and kube-proxy each, and returns when they and CoreDNS are ready.
// The registry is that of NewRegistry.
func (c *ControlPlane) StartNodes(ctx context.Context, count int, registry http.Handler) ([]*Machine, error) {
	machines, err := c.StartMachines(ctx, count, registry)
	if err != nil {
		return nil, err
	}
	for _, m := range machines {
		if err := c.join(m); err != nil {
			return nil, err
		}
	}
	for _, m := range machines {
		if err := c.AwaitPath(ctx, m.Name+"-kubelet", "/api/v1/nodes/"+m.Name); err != nil {
			return nil, err
		}
	}
	timeout := "--timeout=" + startTimeout.String()
	if _, err := Run(ctx, "", "kubectl", "wait", "nodes", "--all", "--for=condition=Ready", timeout); err != nil {
		return nil, fmt.Errorf("%w; see %s", err, c.LogFile("node-*"))
	}
	if _, err := Run(ctx, coreDNSManifest, "kubectl", "create", "--filename=-"); err != nil {
		return nil, err
	}
	if _, err := Run(ctx, "", "kubectl", "rollout", "status", "--namespace=kube-system", "deployment/coredns", timeout); err != nil {
		return nil, fmt.Errorf("%w; see %s", err, c.LogFile("node-*"))
	}
	return machines, nil
}

func (c *ControlPlane) join(m *Machine) error {
	settings, settingsErr := KubeletSettings()
	kubelet, kubeletErr := c.Kubeconfig(APIServerAddress,
		pkix.Name{CommonName: "system:node:" + m.Name, Organization: []string{"system:nodes"}})
	proxy, proxyErr := c.Kubeconfig(APIServerAddress, pkix.Name{CommonName: "system:kube-proxy"})
	ca, caErr := readFiles(c.certs.CAFile)
	if err := errors.Join(settingsErr, kubeletErr, proxyErr, caErr); err != nil {
		return err
	}
	err := m.WriteFiles(map[string]string{
		"/etc/kubernetes/ca.crt":          ca[0],
		"/etc/kubernetes/kubelet.conf":    kubelet,
		"/etc/kubernetes/kube-proxy.conf": proxy,
		"/etc/kubernetes/kubelet.yaml":    settings + "authentication: {x509: {clientCAFile: /etc/kubernetes/ca.crt}}\n",
	})
	if err != nil {
		return err
	}
	return errors.Join(
		m.Start("kubelet", "kubelet", "--config=/etc/kubernetes/kubelet.yaml", "--kubeconfig=/etc/kubernetes/kubelet.conf",
			"--node-ip="+m.Address),
		// The zeros keep it from changing settings of the host.
		m.Start("kube-proxy", "kube-proxy", "--kubeconfig=/etc/kubernetes/kube-proxy.conf", "--proxy-mode=iptables",
			"--cluster-cidr="+podRange, "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0",
			"--conntrack-tcp-timeout-close-wait=0", "--oom-score-adj=0"))
}
