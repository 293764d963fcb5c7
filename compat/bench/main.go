// bench compares Keelson with etcd 3.7.4 on this machine in one run: `./dev bench`.
//
// Every phase runs on both servers in turn, with the same loader, and the table shows the median of
// the rounds. The figure to trust is the server's CPU time per operation, from the scheduler's count
// of nanoseconds: the loader shares the machine with both servers.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"

	"keelson/compat/figures"
)

const usage = `usage: ./dev bench [FLAG...]
       ./dev bench plot DIRECTORY FILE...   draw the results of -json as SVG files
       ./dev bench report DIRECTORY FILE    write the results of -run all into DIRECTORY/performance.md,
                                            DIRECTORY/images and the README.md above DIRECTORY

Runs, for -run:
  headline     three members with mTLS, 4 KiB objects, 100 callers and one
  steady       the same members while they rewrite -objects objects, with watchers and compactions
  small        a store of 1 MB while it is idle, and its restart: one member, three, and SQLite against kine
  single       one member in plaintext, 1 KiB objects; also encryption, authentication, backup and quotas
  large-store  memory, restart, slowest write and bytes written with -objects objects
  growth       Keelson's CPU per create and hot get with -objects objects, and with a tenth of them
  cluster      the load of a Kubernetes cluster of -nodes nodes, at a fixed rate
  tenants      the latency of 19 tenants beside one that floods the store
  ordinary     uneven syncs, busy cores, both, and 2 ms between members; -only chooses among them
  disks        slow and stalled disks, a frozen leader and a broken link; -only chooses among them
  undo         keelson history over -objects archived changes, and the pause of keelson undo of 10,000 objects
  all          everything that docs/performance.md shows: the above but undo, -members 3 and -kine. Some phases are
               smaller, so a missed goal does not fail it

Flags:
`

var (
	runNames = flag.String("run", "", "comma-separated runs (default headline,single; with -only, single)")
	short    = flag.Bool("short", false, "small sizes and one round, to see that it works")
	rounds   = flag.Int("rounds", 0,
		"rounds of every phase (default 5; 3 for headline, steady, tenants, ordinary and -kine; 1 for small, large-store, growth, cluster and disks, and with "+
			"-short; -run all has 3 for headline, steady, single, tenants and ordinary, 9 for the cost of features, and otherwise 1)")
	only = flag.String("only", "",
		"regular expression: phases of single, headline or -members to run; creates of other phases run as needed")
	folder = flag.String("dir", "", "where the data folders go (default: the temporary folder); a real disk")
	kine   = flag.Bool("kine", false, "measure the SQL backends against kine 0.17.6 instead")
	many   = flag.Int("members", 1,
		"measure plaintext clusters of 2 to 9 members, with leader kills; with -run, the members of headline and cluster")
	peers       = flag.Bool("etcd-only", false, "measure etcd alone, to hold the loader against another")
	keelsonOnly = flag.Bool("keelson-only", false, "measure Keelson alone")
	baseline    = flag.String("baseline", "", "compare with this other build of keelson instead of etcd or kine")
	jsonFile    = flag.String("json", "", "also write the results to this file")

	authToken = flag.String("auth-token", "simple", "the server's --auth-token in the phase \"authenticated\"")

	objects = flag.Int("objects", 0,
		"objects of steady (default 20,000), of large-store (default 400,000) and of growth (default 2,000,000); changes of undo (default 1,000,000)")
	valueBytes = flag.Int("value-bytes", 0,
		"size of an object in headline, steady, large-store and cluster (default 4096), and in growth (default 1024)")
	memoryLimit = flag.Int64("memory-limit-bytes", 0, "Keelson's --memory-limit-bytes, against etcd and in growth")
	coldRestart = flag.Bool("cold", false, "large-store: evict the data files from the page cache before the restart")
	nodes       = flag.Int("nodes", 0, "cluster: nodes, each of which renews its lease every 10 s (default 100,000)")
	duration    = flag.Duration("duration", 0,
		"how long a load lasts in cluster and small (default 1m), tenants (default 20s), ordinary (default 6s) and disks (default 15s)")
)

// A run prints its tables and tells whether all their goals were met.
type run func() (bool, error)

var runs = map[string]run{
	"headline": headline, "single": againstEtcd, "large-store": largeStore, "growth": growth, "cluster": clusterLoad,
	"tenants": tenants, "ordinary": ordinary, "disks": disks, "undo": undoRun, "steady": steady, "small": small,
}

// allRuns are those of -run all.
var allRuns = []run{headline, steady, small, againstEtcd, largeStore, growth, clusterLoad, tenants, ordinary, disks, clusters(3), againstKine}

func runningAll() bool { return *runNames == "all" }

func main() {
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	// The loader's heap is small and turns over fast. Collecting it less often leaves more of the cores to the servers.
	debug.SetGCPercent(400)
	chosen, err := chooseRuns()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(2)
	}
	status := 0
	for _, one := range chosen {
		met, err := one()
		if err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
			os.Exit(1)
		}
		if !met && !runningAll() {
			status = 3
		}
	}
	os.Exit(status)
}

func chooseRuns() ([]run, error) {
	if description := os.Getenv(floodVariable); description != "" {
		return []run{func() (bool, error) { return true, runFlood(description) }}, nil
	}
	if flag.Arg(0) == "plot" && flag.NArg() >= 3 {
		return []run{func() (bool, error) { return true, plot(flag.Arg(1), flag.Args()[2:]) }}, nil
	}
	if flag.Arg(0) == "report" && flag.NArg() == 3 {
		return []run{func() (bool, error) { return true, writeReport(flag.Arg(1), flag.Arg(2)) }}, nil
	}
	if err := checkFlags(); err != nil {
		return nil, err
	}
	if *jsonFile != "" {
		recorded.Origin = figures.CurrentOrigin(commandLine())
	}
	switch {
	case runningAll():
		return allRuns, nil
	case *runNames != "":
	case *kine:
		return []run{againstKine}, nil
	case *many != 1:
		return []run{clusters(*many)}, nil
	case *only != "":
		return []run{againstEtcd}, nil
	default:
		return []run{headline, againstEtcd}, nil
	}
	var chosen []run
	for name := range strings.SplitSeq(*runNames, ",") {
		if runs[name] == nil {
			return nil, fmt.Errorf("-run: there is no run %q; -help lists them", name)
		}
		chosen = append(chosen, runs[name])
	}
	return chosen, nil
}

// checkFlags finds mistakes before minutes are spent on measuring.
func checkFlags() error {
	if _, err := regexp.Compile(*only); err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	switch {
	case flag.NArg() > 0:
		return errors.New(`the commands are "plot DIRECTORY FILE..." and "report DIRECTORY FILE"; -help lists the flags`)
	case runningAll() && (*only != "" || *baseline != "" || *peers || *keelsonOnly):
		return errors.New("-run all cannot be combined with -only, -baseline, -etcd-only or -keelson-only")
	case *kine && *runNames != "":
		return errors.New("-kine cannot be combined with -run")
	case *peers && *keelsonOnly:
		return errors.New("-etcd-only cannot be combined with -keelson-only")
	case *many < 1 || *many >= connections:
		return fmt.Errorf("-members: %d is not from 1 to %d", *many, connections-1)
	case *objects != 0 && *objects < 100, *nodes != 0 && *nodes < 100:
		return errors.New("-objects and -nodes must be at least 100")
	case *valueBytes != 0 && (*valueBytes < minValueBytes || *valueBytes > 1<<20):
		return fmt.Errorf("-value-bytes: %d is not from %d to %d", *valueBytes, minValueBytes, 1<<20)
	case *duration != 0 && duration.Seconds() < 1:
		return errors.New("-duration must be at least 1s")
	case *memoryLimit < 0:
		return errors.New("-memory-limit-bytes must not be negative")
	}
	if *jsonFile == "" {
		return nil
	}
	file, err := os.OpenFile(callerPath(*jsonFile), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return fmt.Errorf("-json: %w", err)
	}
	return file.Close()
}

// choose gives a flag's value if it was set, and otherwise the default of the full or of the short form.
func choose[T comparable](given, full, small T) T {
	var unset T
	switch {
	case given != unset:
		return given
	case *short:
		return small
	}
	return full
}

// productionShape is three members with mTLS and 4 KiB objects, unless flags say otherwise.
func productionShape() shape {
	s := shape{members: 3, mutualTLS: true, valueBytes: choose(*valueBytes, 4096, 4096), unique: true}
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "members" && *runNames != "" {
			s.members = *many
		}
	})
	return s
}

func keelsonFlags() []string {
	if *memoryLimit == 0 {
		return nil
	}
	return []string{fmt.Sprintf("--memory-limit-bytes=%d", *memoryLimit)}
}

// commandLine leaves out the flags that name local paths.
func commandLine() string {
	line := "./dev bench"
	flag.Visit(func(f *flag.Flag) {
		if f.Name != "json" && f.Name != "dir" {
			line += fmt.Sprintf(" -%s=%s", f.Name, f.Value)
		}
	})
	return line
}

// callerPath resolves a path against the directory in which ./dev was called; this program runs in another.
func callerPath(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(os.Getenv("KEELSON_CALLER_DIR"), path)
}
