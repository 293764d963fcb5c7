package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/kwok"
)

// SimulationTools are the programs that StartSimulatedNodes runs.
var SimulationTools = []string{"kube-controller-manager", "kube-scheduler", "kwok"}

// StartSimulatedNodes adds nodes, and runs the controllers and the scheduler. KWOK plays the kubelet of these nodes and of
// any that exist already. The caller calls `stop`, after an error too.
func (a *APIServer) StartSimulatedNodes(ctx context.Context, count int) (stop func(), err error) {
	var stops []func()
	stop = func() {
		for _, stopOne := range stops {
			stopOne()
		}
	}
	run := func(tool string, flags ...string) error {
		binary, err := harness.Tool(tool)
		if err != nil {
			return err
		}
		stopTool, err := harness.KeepRunning(append([]string{binary}, flags...), a.server.path(tool+".log"))
		if err == nil {
			stops = append(stops, stopTool)
		}
		return err
	}

	kubeconfig, kubeconfigErr := a.Kubeconfig()
	stages, stagesErr := kwok.StagesDir(ctx)
	if err := errors.Join(kubeconfigErr, stagesErr, parallel(objectCalls, count, a.createNode)); err != nil {
		return stop, err
	}
	stopControllers, err := a.StartControllers(15 * time.Second)
	if err != nil {
		return stop, err
	}
	stops = append(stops, stopControllers)
	// No pod runs, so these addresses are only written into objects.
	kwokFlags := []string{"--kubeconfig=" + kubeconfig, "--manage-all-nodes", "--node-lease-duration-seconds=40",
		"--node-ip=10.0.0.1", "--cidr=10.128.0.1/9"}
	for _, stage := range kwok.Stages {
		kwokFlags = append(kwokFlags, "--config="+filepath.Join(stages, stage))
	}
	err = errors.Join(run("kwok", kwokFlags...),
		run("kube-scheduler", "--kubeconfig="+kubeconfig, "--secure-port=0", "--kube-api-qps=200", "--kube-api-burst=400"))
	if err != nil {
		return stop, err
	}
	return stop, harness.Poll(readyTimeout, func() error { return cmp.Or(harness.Permanent(ctx.Err()), a.checkSimulation(count)) })
}

func simulatedNode(i int) string { return fmt.Sprintf("simulated-%d", i+1) }

func (a *APIServer) createNode(i int) error {
	code, body, err := a.Do(http.MethodPost, "/api/v1/nodes", "application/yaml", []byte(kwok.NodeManifest(simulatedNode(i))))
	if err != nil || code == http.StatusCreated || code == http.StatusConflict { // the store may start with an earlier run's
		return err
	}
	return &apiError{code, string(body)}
}

// checkSimulation returns nil once pods can be scheduled on the new nodes.
func (a *APIServer) checkSimulation(count int) error {
	for _, leader := range []string{"kube-controller-manager", "kube-scheduler"} {
		if _, err := a.client.get("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/" + leader); err != nil {
			return fmt.Errorf("%s does not lead: %w", leader, err)
		}
	}
	nodes, err := a.client.list("/api/v1/nodes", 0)
	if err != nil {
		return err
	}
	untainted := map[string]bool{}
	for _, node := range nodes.items {
		untainted[node.text("name")] = at(node, "spec", "taints") == nil
	}
	for i := range count {
		if !untainted[simulatedNode(i)] {
			return fmt.Errorf("node %s is not ready", simulatedNode(i))
		}
	}
	return nil
}
