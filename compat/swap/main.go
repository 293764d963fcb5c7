// Command swap is `./dev swap`. It runs one Kubernetes workload on several stores, through a real kube-apiserver, and
// compares them: see docs/experiments.md.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/kube"
)

const (
	exitFailed      = 1
	exitUsage       = 2
	exitInterrupted = 130
)

func main() {
	o, err := parseOptions(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		fmt.Print(usage)
		return
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "swap: %v\nSee ./dev swap -help.\n", err)
		os.Exit(exitUsage)
	}
	ctx := harness.InterruptContext()
	if err = errors.Join(build(ctx, o), placeDatabases(o)); err == nil {
		err = compare(ctx, o, os.Stdout, os.Stderr)
	}
	if ctx.Err() != nil {
		fmt.Fprintln(os.Stderr, "swap:", cmp.Or(err, context.Cause(ctx)))
		os.Exit(exitInterrupted)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "swap:", err)
		os.Exit(exitFailed)
	}
}

func build(ctx context.Context, o options) error {
	if err := builder.Packages(ctx, "iproute2"); err != nil {
		return err
	}
	if o.from != nil {
		if err := builder.Keelson(ctx); err != nil {
			return err
		}
	}
	for _, store := range o.stores {
		if err := store.Build(ctx); err != nil {
			return err
		}
	}
	tools := []string{"kube-apiserver"}
	if o.nodes > 0 {
		tools = append(tools, kube.SimulationTools...)
	}
	if _, err := exec.LookPath("kubectl"); err != nil && len(o.command) > 0 {
		tools = append(tools, "kubectl")
	}
	return builder.Tools(ctx, tools...)
}

// placeDatabases puts the database servers on the disk of the other stores, where they can use it.
func placeDatabases(o options) error {
	if o.dir == "" {
		return nil
	}
	for _, store := range o.stores {
		if server := store.DatabaseServer(); server != "" {
			if err := harness.CheckDatabaseDir(server, o.dir); err != nil {
				fmt.Fprintf(os.Stderr, "warning: the databases are in %s, perhaps on another disk: %v\n", os.TempDir(), err)
				return nil
			}
		}
	}
	return os.Setenv("TMPDIR", o.dir)
}

// experiment is one run of the command.
type experiment struct {
	options
	outputDir string
	initial   initialState
	started   time.Time
	progress  io.Writer
}

func (e *experiment) logf(format string, arguments ...any) {
	_, _ = fmt.Fprintf(e.progress, "%4.0fs  %s\n", time.Since(e.started).Seconds(), fmt.Sprintf(format, arguments...))
}

// compare measures, prints the table and writes the files. After a failure, these have the rounds that were complete.
func compare(ctx context.Context, o options, table, progress io.Writer) (err error) {
	e := &experiment{options: o, started: time.Now(), progress: progress}
	if e.outputDir, err = harness.CreateOutputDir(o.output, "swap", "run"); err != nil {
		return err
	}
	if o.from != nil {
		e.logf("reading the initial state")
		if e.initial, err = o.from.read(ctx, o.dir); err != nil {
			return fmt.Errorf("-from: %w", err)
		}
	}
	rounds, err := e.runRounds(ctx)
	if len(rounds) == 0 {
		return err
	}
	r := e.summarize(rounds)
	r.print(table)
	if writeErr := r.writeFiles(e.outputDir); writeErr != nil {
		return errors.Join(err, writeErr)
	}
	_, _ = fmt.Fprintf(table, "Plots: %s\nData:  %s\n", filepath.Join(e.outputDir, pageFile), filepath.Join(e.outputDir, dataFile))
	return err
}

// runRounds returns a sample for each round and store. Each round begins with another store, so that a drift of the
// machine meets all alike.
func (e *experiment) runRounds(ctx context.Context) (rounds [][]sample, err error) {
	for round := range e.rounds {
		samples := make([]sample, len(e.stores))
		for turn := range e.stores {
			i := (round + turn) % len(e.stores)
			if samples[i], err = e.measure(ctx, e.stores[i], round+1); err != nil {
				return rounds, fmt.Errorf("%s, round %d: %w", e.stores[i].label, round+1, err)
			}
		}
		rounds = append(rounds, samples)
	}
	return rounds, nil
}
