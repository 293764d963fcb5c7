package localkube

import (
	"cmp"
	"context"
	"crypto/x509/pkix"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"keelson/compat/harness"
	"keelson/compat/kube"
	"keelson/compat/upstream/netns"
)

// APIServerAddress is where kube-apiserver listens. The default port is free in a new namespace.
const APIServerAddress = netns.Address + ":6443"

const (
	kubeconfigFile      = "kubeconfig" // the administrator's, in the workspace
	certificateLifetime = 365 * 24 * time.Hour
)

const kubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: keelson, cluster: {server: "https://%s", certificate-authority-data: %s}}]
users: [{name: keelson, user: {client-certificate-data: %s, client-key-data: %s}}]
contexts: [{name: keelson, context: {cluster: keelson, user: keelson}}]
current-context: keelson
`

// Administrator may do everything.
var Administrator = pkix.Name{CommonName: "admin", Organization: []string{"system:masters"}}

// AdministratorKubeconfig is the path in $KUBECONFIG. StartControlPlane writes the file.
func AdministratorKubeconfig() string { return Path(kubeconfigFile) }

// ControlPlane is a running kube-apiserver, controller manager and scheduler. It is safe for concurrent use.
type ControlPlane struct {
	*Supervisor
	certs  *harness.TLS // the client is the administrator; its key also signs the service account tokens
	client *http.Client
}

// StartControlPlane returns when the controllers run. `apiServerFlags` must name the store.
func (s *Supervisor) StartControlPlane(ctx context.Context, apiServerFlags ...string) (*ControlPlane, error) {
	certs, err := harness.NewTLSValidFor(Path(), certificateLifetime)
	if err != nil {
		return nil, err
	}
	admin, err := certs.Issue(Administrator)
	if err != nil {
		return nil, err
	}
	certs.ClientCert, certs.ClientKey = admin.Cert, admin.Key
	tlsConfig, err := certs.ClientConfig(true)
	if err != nil {
		return nil, err
	}
	c := &ControlPlane{Supervisor: s, certs: certs,
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: tlsConfig}, Timeout: requestTimeout}}
	config, err := c.Kubeconfig(APIServerAddress, Administrator)
	if err != nil {
		return nil, err
	}
	if err := writeFiles(Path(), map[string]string{kubeconfigFile: config}); err != nil {
		return nil, err
	}
	if err := c.startAPIServer(ctx, apiServerFlags); err != nil {
		return nil, err
	}
	return c, c.startControllers(ctx)
}

// Kubeconfig returns the text of a self-contained kubeconfig for a user who reaches kube-apiserver at HOST:PORT.
func (c *ControlPlane) Kubeconfig(address string, user pkix.Name) (string, error) {
	pair, err := c.certs.Issue(user)
	if err != nil {
		return "", err
	}
	files, err := readFiles(c.certs.CAFile, pair.Cert, pair.Key)
	values := []any{address}
	for _, content := range files {
		values = append(values, base64.StdEncoding.EncodeToString([]byte(content)))
	}
	return fmt.Sprintf(kubeconfig, values...), err
}

func (c *ControlPlane) startAPIServer(ctx context.Context, flags []string) error {
	const serviceName, proxyName = "kubernetes.default.svc.cluster.local", "front-proxy"
	server, err := c.certs.Issue(pkix.Name{CommonName: "kube-apiserver"}, netns.Address, "127.0.0.1", "10.96.0.1",
		"kubernetes", "kubernetes.default", "kubernetes.default.svc", serviceName)
	if err != nil {
		return err
	}
	proxy, err := c.certs.Issue(pkix.Name{CommonName: proxyName})
	if err != nil {
		return err
	}
	_, err = c.Start("kube-apiserver", append([]string{"kube-apiserver",
		"--advertise-address=" + netns.Address, "--service-cluster-ip-range=" + serviceRange,
		"--tls-cert-file=" + server.Cert, "--tls-private-key-file=" + server.Key,
		"--client-ca-file=" + c.certs.CAFile, "--authorization-mode=Node,RBAC", "--allow-privileged",
		"--service-account-issuer=https://" + serviceName,
		"--service-account-key-file=" + c.certs.ClientKey, "--service-account-signing-key-file=" + c.certs.ClientKey,
		"--kubelet-client-certificate=" + c.certs.ClientCert, "--kubelet-client-key=" + c.certs.ClientKey,
		"--kubelet-preferred-address-types=InternalIP",
		"--enable-aggregator-routing", // no kube-proxy runs beside it
		"--proxy-client-cert-file=" + proxy.Cert, "--proxy-client-key-file=" + proxy.Key,
		"--requestheader-client-ca-file=" + c.certs.CAFile, "--requestheader-allowed-names=" + proxyName,
		"--requestheader-username-headers=X-Remote-User", "--requestheader-group-headers=X-Remote-Group",
		"--requestheader-extra-headers-prefix=X-Remote-Extra-"}, flags...)...)
	if err != nil {
		return err
	}
	return c.AwaitPath(ctx, "kube-apiserver", "/readyz")
}

func (c *ControlPlane) startControllers(ctx context.Context) error {
	common := []string{"--kubeconfig=" + AdministratorKubeconfig(), "--secure-port=0", "--kube-api-qps=200", "--kube-api-burst=400"}
	// The long leases and grace period let the cluster survive a busy machine.
	const longLease = 2 * time.Minute
	if _, err := c.Start("kube-scheduler", slices.Concat([]string{"kube-scheduler"}, common, kube.LeaderElectionFlags(longLease))...); err != nil {
		return err
	}
	manager := []string{"kube-controller-manager", "--node-monitor-grace-period=2m", "--root-ca-file=" + c.certs.CAFile,
		"--service-account-private-key-file=" + c.certs.ClientKey, "--use-service-account-credentials",
		"--flex-volume-plugin-dir=" + Path("volume-plugins"), // it would create the default on the host
		"--concurrent-namespace-syncs=50",                    // every spec leaves a namespace to delete
		"--resource-quota-sync-period=30s"}                   // a spec waits for it
	manager = slices.Concat(manager, common, kube.LeaderElectionFlags(cmp.Or(c.ControllerLease, longLease)))
	if c.ControllerLease == 0 {
		if _, err := c.Start(manager[0], manager...); err != nil {
			return err
		}
	} else if _, err := harness.KeepRunning(manager, c.LogFile(manager[0])); err != nil {
		return err
	}
	return c.AwaitPath(ctx, "kube-controller-manager", "/api/v1/namespaces/default/configmaps/kube-root-ca.crt")
}

// AwaitPath polls an API path whose existence shows that the process with this name is ready.
func (c *ControlPlane) AwaitPath(ctx context.Context, name, path string) error {
	return c.Await(ctx, name, func() error {
		_, err := c.Request(ctx, http.MethodGet, path, "")
		return err
	})
}

// Request sends YAML, or a JSON merge patch, as the administrator. It returns the JSON of a successful response.
func (c *ControlPlane) Request(ctx context.Context, method, path, body string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "https://"+APIServerAddress+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/yaml")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s: %.500s", method, path, response.Status, content)
	}
	return content, err
}
