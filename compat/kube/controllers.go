package kube

import (
	"net/http"
	"time"

	"keelson/compat/harness"
)

// StartControllers runs kube-controller-manager until `stop` is called, and restarts it when it exits. It returns once
// the controllers act. There is no scheduler, so pods stay without a node.
func (a *APIServer) StartControllers(lease time.Duration) (stop func(), err error) {
	binary, err := harness.Tool("kube-controller-manager")
	if err != nil {
		return nil, err
	}
	kubeconfig, err := a.Kubeconfig()
	if err != nil {
		return nil, err
	}
	command := []string{binary, "--kubeconfig=" + kubeconfig, "--secure-port=0", "--kube-api-qps=200", "--kube-api-burst=400",
		"--service-account-private-key-file=" + a.server.path("sa.key"), "--root-ca-file=" + a.server.path("certs/apiserver.crt"),
		// The API server would refuse its bundle again and again, because that file has a certificate that is no CA's.
		"--controllers=*,-kube-apiserver-serving-clustertrustbundle-publisher-controller",
		"--flex-volume-plugin-dir=" + a.server.path("volume-plugins")} // it would create the default on the host
	stop, err = harness.KeepRunning(append(command, LeaderElectionFlags(lease)...), a.server.path("controllers.log"))
	if err != nil {
		return nil, err
	}
	err = harness.Poll(readyTimeout, func() error {
		code, _, err := a.Do(http.MethodGet, "/api/v1/namespaces/default/serviceaccounts/default", "", nil)
		return harness.Expect(code == http.StatusOK, "the controllers do not act: %d, %v", code, err)
	})
	if err != nil {
		stop()
		return nil, err
	}
	return stop, nil
}

// LeaderElectionFlags give a component a Lease of this duration. With 15 s, they are its defaults.
func LeaderElectionFlags(lease time.Duration) []string {
	return []string{"--leader-elect-lease-duration=" + lease.String(), "--leader-elect-renew-deadline=" + (lease * 2 / 3).String(),
		"--leader-elect-retry-period=" + min(2*time.Second, lease*2/15).String()}
}
