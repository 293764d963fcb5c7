package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/upstream/etcdtests"
	"keelson/compat/upstream/kubernetes"
	"keelson/compat/upstream/suite"
)

const usage = `usage: ./dev conformance [BACKEND | --endpoints URL] [FLAG...]

Runs the test suites of Kubernetes and etcd against a store (docs/conformance.md).

BACKEND is native (default), sqlite, postgres, mysql or memory; or, for comparison, etcd or kine.

  --suite NAME,...     %s (default: all that support the backend)
  --run REGEXP         run only the tests whose names match
  --quick              leave out the slow tests
  --parallel N         tests to run at once (default: chosen by each suite)
  --output DIR         empty or new directory for the summary, JUnit XML and logs
                       (default: a new one under build/conformance)
  --nodes real         run 461 Kubernetes specs on two real nodes with rebuilt images; needs root.
                       Other suites then run only if named (default: simulated, which runs 221)
  --watch-cache=false  make kube-apiserver send every list and watch to the store

To run the Kubernetes specs against an existing store:

  --endpoints URL,...  its client URLs
  --cacert FILE        CA bundle that verifies the store's certificate
  --cert FILE          client certificate
  --key FILE           client key
  --key-prefix PATH    write under PATH/RANDOM/, and delete that afterwards (default: %s)
  --allow-compaction   let kube-apiserver discard the history of ALL keys in the store and write the key
                       compact_rev_key; one spec needs this

KEELSON_BIN names a server to test instead of the release build; KEELSON_TOOLS a directory of prebuilt tools.
Exit status: 0 success, 1 a failed or skipped test or an empty selection, 2 usage error, 130 interrupted.
`

// options is a valid command line.
type options struct {
	config      suite.Config // without the directories
	suites      []suite.Suite
	packages    []string // Debian's, to install first
	suitesNamed bool     // by --suite
	notes       []string // why suites were left out
	output      string
}

// parseOptions returns flag.ErrHelp after it has written the usage text to `help`.
func parseOptions(arguments []string, help io.Writer) (options, error) {
	var o options
	var names []string
	kube := &kubernetes.Suite{}
	all := append([]suite.Suite{kube}, etcdtests.Suites()...)

	flags := flag.NewFlagSet("conformance", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Func("suite", "", appendList(&names))
	flags.Func("run", "", func(text string) (err error) {
		o.config.Pattern, err = regexp.Compile(text)
		return err
	})
	flags.BoolVar(&o.config.Quick, "quick", false, "")
	flags.IntVar(&o.config.Parallel, "parallel", 0, "")
	flags.StringVar(&o.output, "output", "", "")
	flags.Func("nodes", "", func(text string) error {
		kube.RealNodes = text == "real"
		return harness.Expect(kube.RealNodes || text == "simulated", "choose real or simulated")
	})
	flags.BoolVar(&kube.WatchCache, "watch-cache", true, "")
	flags.Func("endpoints", "", appendList(&kube.External.Endpoints))
	flags.StringVar(&kube.External.CAFile, "cacert", "", "")
	flags.StringVar(&kube.External.CertFile, "cert", "", "")
	flags.StringVar(&kube.External.KeyFile, "key", "", "")
	flags.StringVar(&kube.External.Prefix, "key-prefix", "", "")
	flags.BoolVar(&kube.External.Compact, "allow-compaction", false, "")

	positional, err := harness.ParseMixed(flags, arguments)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(help, usage, strings.Join(suiteNames(all), ", "), kubernetes.DefaultPrefix)
	}
	if err != nil {
		return o, err
	}
	if o.config.Parallel < 0 {
		return o, errors.New("--parallel must not be negative")
	}
	if o.config.Backend, err = chooseBackend(positional, &kube.External); err != nil {
		return o, err
	}
	if kube.RealNodes && len(names) == 0 {
		names = []string{kube.Name()}
	}
	if kube.RealNodes && !slices.Contains(names, kube.Name()) {
		return o, errors.New("--nodes real needs the suite kubernetes")
	}
	o.packages = kube.Packages()
	err = o.chooseSuites(all, names)
	return o, err
}

func appendList(list *[]string) func(string) error {
	return func(text string) error {
		*list = append(*list, strings.Split(text, ",")...)
		return nil
	}
}

func chooseBackend(positional []string, external *kubernetes.Store) (harness.Kind, error) {
	switch {
	case len(external.Endpoints) > 0 && len(positional) > 0:
		return "", errors.New("give either a backend or --endpoints, not both")
	case len(external.Endpoints) > 0:
		return suite.External, external.Normalize()
	case external.CAFile+external.CertFile+external.KeyFile+external.Prefix != "" || external.Compact:
		return "", errors.New("--cacert, --cert, --key, --key-prefix and --allow-compaction need --endpoints")
	case len(positional) == 0:
		return harness.Native, nil
	case len(positional) > 1 || !slices.Contains(builder.Backends, harness.Kind(positional[0])):
		return "", fmt.Errorf("unknown backend %q; choose one of %v", strings.Join(positional, " "), builder.Backends)
	default:
		return harness.Kind(positional[0]), nil
	}
}

func (o *options) chooseSuites(all []suite.Suite, names []string) error {
	for _, name := range names {
		if !slices.Contains(suiteNames(all), name) {
			return fmt.Errorf("unknown suite %q; choose from %v", name, suiteNames(all))
		}
	}
	o.suitesNamed = len(names) > 0
	for _, s := range all {
		if o.suitesNamed && !slices.Contains(names, s.Name()) {
			continue
		}
		switch err := s.Supports(o.config.Backend); {
		case err == nil:
			o.suites = append(o.suites, s)
		case o.suitesNamed:
			return fmt.Errorf("cannot run %s: %w", s.Name(), err)
		default:
			o.notes = append(o.notes, fmt.Sprintf("Not running %s: %v", s.Name(), err))
		}
	}
	return nil
}

func suiteNames(suites []suite.Suite) (names []string) {
	for _, s := range suites {
		names = append(names, s.Name())
	}
	return names
}
