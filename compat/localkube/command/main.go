// Command kube is `./dev kube`: a local Kubernetes cluster whose store can be swapped. See docs/local_kubernetes.md.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/stores"
)

const usage = `usage: ./dev kube [BACKEND] [--image FILE]... [--faults FILE] [--dir DIR]
       ./dev kube swap BACKEND [--dir DIR]

Starts a Kubernetes cluster with two real nodes, and removes it on Ctrl-C. It needs root (docs/local_kubernetes.md).
BACKEND is native (default), sqlite, postgres, mysql or memory; or, for comparison, etcd or kine.

swap moves the running cluster to a new store by live migration, while its pods keep running.
That store cannot be memory or kine.

  --image FILE   an image archive in OCI's layout for the pods, which cannot reach any other registry
  --faults FILE  rules by which the store injects faults, until a swap; edits apply at once (docs/experiments.md)
  --dir DIR      for the kubeconfig and the logs; each cluster needs its own (default: build/kube)

KEELSON_BIN names a server to use instead of the release build; KEELSON_TOOLS a directory of prebuilt tools.
`

const exitUsage = 2

// options is a valid command line, with absolute paths.
type options struct {
	Swap    bool
	Backend harness.Kind
	Faults  string
	Images  []string
	Dir     string
}

func defaultDir() string { return filepath.Join(harness.Root(), "build", "kube") }

func (o options) store() stores.Spec { return stores.Spec{Kind: o.Backend, FaultRules: o.Faults} }

func (o options) kubeconfig() string { return filepath.Join(o.Dir, "kubeconfig") }
func (o options) logDir() string     { return filepath.Join(o.Dir, "logs") }

// workspaceLink leads to the control socket.
func (o options) workspaceLink() string { return filepath.Join(o.Dir, "workspace") }

func main() {
	if len(os.Args) == 3 && os.Args[1] == workerArgument {
		exit(runWorker(os.Args[2]))
	}
	o, err := parseOptions(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		fmt.Print(usage)
		return
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "kube: %v\nSee ./dev kube --help.\n", err)
		os.Exit(exitUsage)
	}
	if ctx := harness.InterruptContext(); o.Swap {
		exit(requestSwap(ctx, o))
	} else {
		exit(runCluster(ctx, o))
	}
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "kube:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func parseOptions(arguments []string) (options, error) {
	o := options{Backend: harness.Native, Dir: defaultDir()}
	flags := flag.NewFlagSet("kube", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Func("dir", "", func(path string) (err error) {
		o.Dir, err = filepath.Abs(path)
		return err
	})
	flags.Func("image", "", func(path string) error {
		absolute, err := filepath.Abs(path)
		o.Images = append(o.Images, absolute)
		_, statErr := os.Stat(absolute)
		return errors.Join(err, statErr)
	})
	faults := flags.String("faults", "", "")
	words, err := harness.ParseMixed(flags, arguments)
	if err != nil {
		return o, err
	}
	backends := stores.Kinds
	if len(words) > 0 && words[0] == "swap" {
		o.Swap, words, backends = true, words[1:], localkube.SwapDestinations
	}
	if o.Swap || len(words) > 0 {
		o.Backend = harness.Kind(strings.Join(words, " "))
	}
	if !slices.Contains(backends, o.Backend) {
		return o, fmt.Errorf("the backend must be one of %v, not %q", backends, o.Backend)
	}
	if o.Swap && (len(o.Images) > 0 || *faults != "") {
		return o, errors.New("--image and --faults cannot be used with swap")
	}
	if *faults != "" {
		store := o.store()
		err = store.UseFaults(*faults)
		o.Faults = store.FaultRules
	}
	return o, err
}
