package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"keelson/compat/harness"
	"keelson/compat/localkube"
)

const (
	// workerArgument starts the process inside the namespaces. Its options follow as JSON.
	workerArgument = "internal-worker"
	// apiSocket is the worker's file descriptor of a listener on the host's loopback interface.
	apiSocket = 3
	nodeCount = 2
)

const readyMessage = `
The cluster is ready. Ctrl-C removes it. In another terminal:

  export KUBECONFIG=%q PATH=%q:$PATH
  kubectl get nodes
  kubectl create deployment web --image=busybox --replicas=2 -- httpd -f -h /etc
  ./dev kube swap postgres%s

Logs: %s
`

// runWorker returns only if the cluster fails.
func runWorker(encodedOptions string) error {
	var o options
	if err := json.Unmarshal([]byte(encodedOptions), &o); err != nil {
		return err
	}
	inherited := os.NewFile(apiSocket, "API socket")
	listener, err := net.FileListener(inherited)
	if err != nil {
		return err
	}
	_ = inherited.Close() // the listener has a copy that children do not inherit
	ctx, supervisor := localkube.Supervise(context.Background(), o.logDir())
	controlPlane, store, err := startCluster(ctx, supervisor, o)
	if err != nil {
		return err
	}
	localkube.NewRelay(listener, localkube.APIServerAddress)
	kubeconfig, err := controlPlane.Kubeconfig(listener.Addr().String(), localkube.Administrator)
	if err != nil {
		return err
	}
	if err := serveSwaps(ctx, controlPlane, store); err != nil {
		return err
	}
	if err := os.WriteFile(o.kubeconfig(), []byte(kubeconfig), 0o600); err != nil {
		return err
	}
	dirFlag := ""
	if o.Dir != defaultDir() {
		dirFlag = fmt.Sprintf(" --dir %q", o.Dir)
	}
	fmt.Printf(readyMessage, o.kubeconfig(), harness.ToolsDir(), dirFlag, o.logDir())
	<-ctx.Done()
	return context.Cause(ctx)
}

func startCluster(ctx context.Context, supervisor *localkube.Supervisor, o options) (*localkube.ControlPlane, *localkube.SwappableStore, error) {
	start := time.Now()
	progress := func(text string) { fmt.Printf("%3.0fs  %s\n", time.Since(start).Seconds(), text) }
	progress("building the images")
	registry, err := localkube.NewRegistry(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, archive := range o.Images {
		names, err := registry.Load(archive)
		if err != nil {
			return nil, nil, err
		}
		progress("loaded " + strings.Join(names, ", "))
	}
	progress(fmt.Sprintf("starting the store (%s)", o.Backend))
	first, err := supervisor.StartStore(o.store())
	if err != nil {
		return nil, nil, err
	}
	store, err := localkube.NewSwappableStore(first)
	if err != nil {
		return nil, nil, err
	}
	progress("starting the control plane")
	controlPlane, err := supervisor.StartControlPlane(ctx, "--etcd-servers="+strings.Join(store.Endpoints(), ","))
	if err != nil {
		return nil, nil, err
	}
	progress(fmt.Sprintf("starting %d nodes and CoreDNS", nodeCount))
	_, err = controlPlane.StartNodes(ctx, nodeCount, registry)
	return controlPlane, store, err
}
