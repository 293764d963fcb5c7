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
	"keelson/compat/stores"
	"keelson/compat/upstream/etcdtests"
	"keelson/compat/upstream/kubernetes"
	"keelson/compat/upstream/suite"
)

const usage = `usage: ./dev conformance [BACKEND | --endpoints URL] [FLAG...]

Runs the test suites of Kubernetes and etcd against a store (docs/conformance.md).

BACKEND is native (default), sqlite, postgres, mysql or memory; or etcd, kine, kine-postgres or kine-mysql; or the
path of a program with etcd's flags; or a URL, which is short for --endpoints. In quotes, flags may follow each:
'native --value-cache-bytes=1'. Paths in those flags must be absolute.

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
	var external stores.Access
	flags.Func("endpoints", "", appendList(&external.Endpoints))
	external.AddFlags(flags)

	positional, err := harness.ParseMixed(flags, arguments)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(help, usage, strings.Join(suiteNames(all), ", "), stores.DefaultPrefix)
	}
	if err != nil {
		return o, err
	}
	if o.config.Parallel < 0 {
		return o, errors.New("--parallel must not be negative")
	}
	if o.config.Store, err = chooseStore(positional, external); err != nil {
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

func chooseStore(positional []string, external stores.Access) (stores.Spec, error) {
	if len(positional) == 1 && len(external.Endpoints) == 0 && isOnlyURLs(positional[0]) {
		external.Endpoints, positional = strings.Split(positional[0], ","), nil
	}
	switch {
	case len(external.Endpoints) > 0 && len(positional) > 0:
		return stores.Spec{}, errors.New("give either a backend or --endpoints, not both")
	case len(external.Endpoints) > 0:
		err := external.Normalize()
		return stores.Spec{Kind: stores.External, Access: external}, err
	case external.CAFile+external.CertFile+external.KeyFile+external.Prefix != "" || external.Compact:
		return stores.Spec{}, errors.New("--cacert, --cert, --key, --key-prefix and --allow-compaction need --endpoints")
	case len(positional) == 0:
		return stores.Spec{Kind: harness.Native}, nil
	case len(positional) > 1:
		return stores.Spec{}, errors.New("unknown backend of several words; name one, and put its flags in quotes with it")
	default:
		return stores.Parse(positional[0])
	}
}

func isOnlyURLs(text string) bool {
	return strings.Contains(text, "://") && !strings.Contains(text, " ")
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
		switch err := s.Supports(o.config.Store.Kind); {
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
