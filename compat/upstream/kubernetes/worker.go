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

	"keelson/compat/upstream/netns"
	"keelson/compat/upstream/suite"
)

// WorkerArgument is the only argument of a worker process. The program's main must then call WorkerMain.
const WorkerArgument = "internal-kubernetes-worker"

// job is the worker's standard input, as JSON.
type job struct {
	Store           Store
	Specs           []string
	Parallel        int
	WatchCache      bool
	LogDir, WorkDir string
	KWOKModule      string            // the directory of KWOK's source
	Tools           map[string]string // paths by name
}

func (j job) path(name string) string    { return filepath.Join(j.WorkDir, name) }
func (j job) logFile(name string) string { return filepath.Join(j.LogDir, name+".log") }

// event is one line of the worker's standard output, as JSON. One field is set.
type event struct {
	Progress string
	Result   *suite.Result
	Error    string
}

// send is safe for concurrent use: it writes once, and os.File serializes writes.
func send(e event) { _ = json.NewEncoder(os.Stdout).Encode(e) }

// runWorker runs the job in a new network namespace. All its processes have exited when it returns.
func runWorker(ctx context.Context, j job, report suite.Reporter) error {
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
	command := netns.Command(ctx, "/proc/self/exe", WorkerArgument)
	command.Stdin, command.Stdout, command.Stderr = bytes.NewReader(input), output, os.Stderr
	command.Dir = j.WorkDir
	// The user's kubeconfig, proxies and other settings must not reach the specs.
	command.Env = []string{"HOME=" + j.WorkDir, "TMPDIR=" + j.WorkDir,
		"PATH=" + filepath.Dir(j.Tools["kubectl"]) + ":" + os.Getenv("PATH")}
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

// WorkerMain runs the control plane and the specs, and returns an exit status. It leaves its processes running:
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
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	send(event{Progress: "starting the control plane"})
	if err := startControlPlane(ctx, j, cancel); err != nil {
		return err
	}
	send(event{Progress: fmt.Sprintf("running the specs, up to %d at once", j.Parallel)})
	return runSpecs(ctx, j)
}
