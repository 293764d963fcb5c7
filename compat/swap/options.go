package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"keelson/compat/harness"
	"keelson/compat/kube"
	"keelson/compat/stores"
)

const usage = `usage: ./dev swap [FLAG...] STORE... [-- COMMAND [ARGUMENT...]]

Runs one workload through a real kube-apiserver on each store, and compares each with the first (docs/experiments.md).

STORE is one of these. Flags may follow it in the same argument, and LABEL= may precede it: 'cold=native --value-cache-bytes=1'

  native, postgres, mysql, sqlite, memory            Keelson's backends
  etcd, kine-postgres, kine-mysql, kine-sqlite
  ./PROGRAM                                          any server that takes etcd's flags
  http://HOST:PORT,...                               a running server; takes --cacert, --cert, --key and --key-prefix

COMMAND is the workload. It gets KUBECONFIG, KUBE_SERVER, KUBE_TOKEN, SWAP_STORE and SWAP_ROUND.

  -rounds N           runs on each store (default 5); a difference needs at least 3
  -watch-cache=false  make kube-apiserver send every list and watch to the store
  -apiserver FLAGS    more flags for kube-apiserver
  -nodes N            simulate nodes, and run the controllers and the scheduler
  -from SOURCE        start each store with the cluster in a snapshot or a backup: '/mnt/backups --to-revision=615'
  -faults FILE        inject the faults of a rule file into all stores; one store takes --fault-rules=FILE
  -output DIR         empty or new directory for the page, JSON, plots and logs (default: a new one under build/swap)
  -dir DIR            where the data goes; a real disk (default: the temporary directory)

Without a command, the built-in workload runs:

  -objects N          ConfigMaps, Secrets, Pods and Leases, of each (default 500)
  -callers N          concurrent clients of the API server (default 16)
  -lists N            lists of a whole kind, in pages of 500 (default 40)
  -watchers N         watches of the ConfigMaps (default 10)

Exit status: 0 success, 1 a store or the workload failed, 2 usage error, 130 interrupted.
`

// options is a valid command line.
type options struct {
	arguments      []string
	stores         []store
	command        []string // empty for the built-in workload
	builtIn        kube.Workload
	rounds, nodes  int
	watchCache     bool
	apiServerFlags []string
	from           *source // nil if the stores start empty
	output, dir    string
}

// store has a label that no other one has.
type store struct {
	stores.Spec
	label string
	rules string // the text of FaultRules. It is read once, so that all rounds have the same
}

func parseOptions(arguments []string) (options, error) {
	o := options{arguments: arguments}
	if end := slices.Index(arguments, "--"); end >= 0 {
		arguments, o.command = arguments[:end], arguments[end+1:]
		if err := checkCommand(o.command); err != nil {
			return o, err
		}
	}
	flags := flag.NewFlagSet("swap", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.IntVar(&o.builtIn.Objects, "objects", 500, "")
	flags.IntVar(&o.builtIn.Callers, "callers", 16, "")
	flags.IntVar(&o.builtIn.Lists, "lists", 40, "")
	flags.IntVar(&o.builtIn.Watchers, "watchers", 10, "")
	flags.IntVar(&o.rounds, "rounds", 5, "")
	flags.IntVar(&o.nodes, "nodes", 0, "")
	flags.BoolVar(&o.watchCache, "watch-cache", true, "")
	flags.Func("apiserver", "", func(text string) error {
		words, err := harness.SplitWords(text)
		o.apiServerFlags = append(o.apiServerFlags, words...)
		return err
	})
	flags.Func("from", "", func(text string) (err error) {
		o.from, err = parseSource(text)
		return err
	})
	flags.StringVar(&o.output, "output", "", "")
	flags.StringVar(&o.dir, "dir", "", "")
	faults := flags.String("faults", "", "")
	named, err := harness.ParseMixed(flags, arguments)
	if err != nil {
		return o, err
	}
	if err := o.checkFlags(flags); err != nil {
		return o, err
	}
	if o.dir != "" {
		if o.dir, err = filepath.Abs(o.dir); err != nil {
			return o, err
		}
	}
	o.stores, err = parseStores(named, *faults)
	return o, err
}

func checkCommand(command []string) error {
	if len(command) == 0 {
		return errors.New("a command must follow --")
	}
	if _, err := exec.LookPath(command[0]); err != nil && command[0] != "kubectl" { // that one is built if it is missing
		return err
	}
	return nil
}

// reservedAPIServerFlags are the starts of flags that would falsify the results, or write outside a run's own keys.
var reservedAPIServerFlags = map[string]string{
	"--watch-cache":  "pass -watch-cache to this command",
	"--etcd-servers": "name each store as an argument",
	"--etcd-prefix":  "a source takes it inside -from, and a running store takes --key-prefix",
	"--audit-":       "the latencies come from the audit log",
}

func (o options) checkFlags(flags *flag.FlagSet) (err error) {
	flags.Visit(func(f *flag.Flag) {
		if len(o.command) > 0 && slices.Contains([]string{"objects", "callers", "lists", "watchers"}, f.Name) {
			err = fmt.Errorf("-%s is for the built-in workload, which a command replaces", f.Name)
		}
	})
	if o.dir != "" {
		_, dirErr := os.ReadDir(o.dir)
		err = cmp.Or(err, dirErr)
	}
	for _, word := range o.apiServerFlags {
		for start, reason := range reservedAPIServerFlags {
			err = cmp.Or(err, harness.Expect(!strings.HasPrefix(word, start), "-apiserver cannot have %s: %s", start, reason))
		}
	}
	return cmp.Or(err,
		harness.Expect(min(o.rounds, o.builtIn.Objects, o.builtIn.Callers) > 0, "-rounds, -objects and -callers must be at least 1"),
		harness.Expect(min(o.nodes, o.builtIn.Lists, o.builtIn.Watchers) >= 0, "-nodes, -lists and -watchers must not be negative"))
}

var labelled = regexp.MustCompile(`(?s)^(\w[\w.-]*)=(.*)`)

func parseStores(arguments []string, faults string) (parsed []store, err error) {
	if len(arguments) == 0 {
		return nil, errors.New("name at least one store")
	}
	taken := map[string]bool{}
	for i, text := range arguments {
		var s store
		if match := labelled.FindStringSubmatch(text); match != nil {
			s.label, text = match[1], match[2]
		}
		if s.Spec, err = stores.Parse(text); err == nil && faults != "" && s.FaultRules == "" {
			err = s.UseFaults(faults)
		}
		if err == nil && s.FaultRules != "" {
			var rules []byte
			rules, err = os.ReadFile(s.FaultRules)
			s.rules = string(rules)
		}
		if err != nil {
			return nil, fmt.Errorf("store %d: %w", i+1, err)
		}
		if taken[s.label] {
			return nil, fmt.Errorf("two stores have the label %s", s.label)
		}
		s.label = cmp.Or(s.label, s.Name())
		for n := 2; taken[s.label]; n++ {
			s.label = fmt.Sprintf("%s-%d", s.Name(), n)
		}
		taken[s.label] = true
		parsed = append(parsed, s)
	}
	return parsed, nil
}
