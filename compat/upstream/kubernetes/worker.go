package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"keelson/compat/localkube"
	"keelson/compat/stores"
	"keelson/compat/upstream/netns"
	"keelson/compat/upstream/suite"
)

// WorkerArgument is the only argument of a worker process. The program's main must then call WorkerMain.
const WorkerArgument = "internal-kubernetes-worker"

// job is the worker's standard input, as JSON.
type job struct {
	Store                        stores.Spec // an external one is reached through the tunnel
	RealNodes, WatchCache        bool
	Specs                        []string
	Parallel                     int
	LogDir                       string
	KubernetesModule, KWOKStages string // directories of source
}

func (j job) logFile(name string) string { return filepath.Join(j.LogDir, name+".log") }

// event is one line of the worker's standard output, as JSON. One field is set.
type event struct {
	Progress string
	Result   *suite.Result
	Error    string
}

// send is safe for concurrent use: it writes once, and os.File serializes writes.
func send(e event) { _ = json.NewEncoder(os.Stdout).Encode(e) }

// runWorker runs the job in the workspace's namespaces. All its processes have exited when it returns.
func runWorker(ctx context.Context, workspace *localkube.Workspace, j job, report suite.Reporter) error {
	input, err := json.Marshal(j)
	if err != nil {
		return err
	}
	events, output := io.Pipe()
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		_, _ = io.Copy(io.Discard, events) // ends when the worker has exited
	}()
	command := workspace.Command(ctx, WorkerArgument)
	command.Stdin, command.Stdout, command.Stderr = bytes.NewReader(input), output, os.Stderr
	go func() { output.CloseWithError(netns.Run(command)) }()

	var workerErr error
	for decoder := json.NewDecoder(events); ; {
		var e event
		switch err := decoder.Decode(&e); {
		case err == io.EOF:
			return nil
		case err != nil:
			return cmp.Or(context.Cause(ctx), workerErr, fmt.Errorf("the worker process failed: %w", err))
		case e.Result != nil:
			report.Result(*e.Result)
		case e.Error != "":
			workerErr = errors.New(e.Error)
		default:
			report.Logf("%s", e.Progress)
		}
	}
}

// WorkerMain runs the cluster and the specs, and returns an exit status. It leaves its processes running:
// they end with the namespace.
func WorkerMain() int {
	if err := work(); err != nil {
		send(event{Error: err.Error()})
		return 1
	}
	return 0
}

func work() error {
	var j job
	if err := json.NewDecoder(os.Stdin).Decode(&j); err != nil {
		return err
	}
	ctx, supervisor := localkube.Supervise(context.Background(), j.LogDir)
	if j.Store.Kind == stores.External {
		egress := localkube.Path("egress.yaml")
		if err := os.WriteFile(egress, fmt.Appendf(nil, egressConfig, localkube.Path(tunnelSocket)), 0o600); err != nil {
			return err
		}
		return runCluster(ctx, supervisor, j, append(j.Store.Access.APIServerFlags(), "--egress-selector-config-file="+egress))
	}
	send(event{Progress: fmt.Sprintf("starting %s", j.Store.Name())})
	local, err := supervisor.StartStore(j.Store)
	if err != nil {
		return err
	}
	store := stores.Access{Endpoints: local.Endpoints(), Prefix: "/registry", Compact: true}
	if err := runCluster(ctx, supervisor, j, store.APIServerFlags()); err != nil {
		return err
	}
	return local.CheckEncryption()
}

func runCluster(ctx context.Context, supervisor *localkube.Supervisor, j job, storeFlags []string) error {
	send(event{Progress: "starting the control plane and the nodes"})
	controlPlane, err := supervisor.StartControlPlane(ctx, append(storeFlags, fmt.Sprintf("--watch-cache=%t", j.WatchCache))...)
	if err != nil {
		return err
	}
	startNodes := startSimulatedNodes
	if j.RealNodes {
		startNodes = startRealNodes
	}
	if err := startNodes(ctx, controlPlane, j); err != nil {
		return err
	}
	send(event{Progress: fmt.Sprintf("running the specs, up to %d at once", j.Parallel)})
	if err := runSpecs(ctx, j); err != nil {
		return err
	}
	return checkCacheConsistency(j.logFile("kube-apiserver"))
}
