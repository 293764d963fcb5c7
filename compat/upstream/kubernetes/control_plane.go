package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"keelson/compat/harness"
	"keelson/compat/upstream/netns"
)

const (
	apiServerURL   = "https://127.0.0.1:6443" // the default port is free in a new namespace
	startTimeout   = 5 * time.Minute
	kubeconfigFile = "kubeconfig"
)

const kubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: admin, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
`

// controlPlane starts the components inside the worker's namespace.
type controlPlane struct {
	job
	certs  *harness.TLS // ClientKey signs the service account tokens
	token  string       // the administrator's
	client *http.Client
	fail   context.CancelCauseFunc
}

// startControlPlane returns when the cluster can run specs. It calls `fail`, then or later, if a component exits.
func startControlPlane(ctx context.Context, j job, fail context.CancelCauseFunc) error {
	certs, err := harness.NewTLS(j.WorkDir)
	if err != nil {
		return err
	}
	tlsConfig, err := certs.ClientConfig(false)
	if err != nil {
		return err
	}
	c := controlPlane{job: j, certs: certs, token: rand.Text(), fail: fail,
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: tlsConfig}, Timeout: requestTimeout}}
	for _, step := range []func(context.Context) error{c.startAPIServer, c.startNodes, c.startControllers} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c controlPlane) startAPIServer(ctx context.Context) error {
	tokens, egress := c.path("tokens.csv"), c.path("egress.yaml")
	for path, content := range map[string]string{
		tokens:                 c.token + ",admin,admin,system:masters\n",
		egress:                 fmt.Sprintf(egressConfig, c.path(tunnelSocket)),
		c.path(kubeconfigFile): fmt.Sprintf(kubeconfig, apiServerURL, c.certs.CAFile, c.token),
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			return err
		}
	}
	flags := append(c.Store.apiServerFlags(),
		"--egress-selector-config-file="+egress, fmt.Sprintf("--watch-cache=%t", c.WatchCache),
		"--advertise-address="+netns.Address, "--service-cluster-ip-range=10.96.0.0/16",
		"--tls-cert-file="+c.certs.ServerCert, "--tls-private-key-file="+c.certs.ServerKey,
		"--token-auth-file="+tokens, "--authorization-mode=Node,RBAC", "--allow-privileged",
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file="+c.certs.ClientKey, "--service-account-signing-key-file="+c.certs.ClientKey)
	if err := c.start("kube-apiserver", flags...); err != nil {
		return err
	}
	return c.await(ctx, "kube-apiserver", "/readyz")
}

func (c controlPlane) startControllers(ctx context.Context) error {
	// The long leases and grace period let the cluster survive a busy machine.
	common := []string{"--kubeconfig=" + c.path(kubeconfigFile), "--secure-port=0", "--kube-api-qps=200",
		"--kube-api-burst=400", "--leader-elect-lease-duration=2m", "--leader-elect-renew-deadline=100s"}
	err := errors.Join(
		c.start("kube-scheduler", common...),
		c.start("kube-controller-manager", append(common, "--node-monitor-grace-period=2m",
			"--root-ca-file="+c.certs.CAFile, "--service-account-private-key-file="+c.certs.ClientKey,
			"--use-service-account-credentials",
			"--concurrent-namespace-syncs=50",       // every spec leaves a namespace to delete, and some wait in that queue
			"--resource-quota-sync-period=30s")...)) // a spec waits for it
	if err != nil {
		return err
	}
	return c.await(ctx, "kube-controller-manager", "/api/v1/namespaces/default/configmaps/kube-root-ca.crt")
}

func (c controlPlane) start(tool string, flags ...string) error {
	daemon, err := harness.StartDaemon(append([]string{c.Tools[tool]}, flags...), c.logFile(tool))
	if err != nil {
		return fmt.Errorf("cannot start %s: %w", tool, err)
	}
	go cancelOnExit(daemon.Exited(), c.fail, tool, c.logFile(tool))
	return nil
}

// await polls an API path whose existence shows that the tool is ready.
func (c controlPlane) await(ctx context.Context, tool, path string) error {
	return harness.Poll(startTimeout, func() error {
		if err := c.request(ctx, http.MethodGet, path, ""); err != nil {
			return cmp.Or(harness.Permanent(context.Cause(ctx)), fmt.Errorf("%s is not ready: %w; see %s", tool, err, c.logFile(tool)))
		}
		return nil
	})
}

func (c controlPlane) request(ctx context.Context, method, path, yaml string) error {
	request, err := http.NewRequestWithContext(ctx, method, apiServerURL+path, strings.NewReader(yaml))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/yaml")
	response, err := c.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %.500s", method, path, response.Status, body)
	}
	return err
}
