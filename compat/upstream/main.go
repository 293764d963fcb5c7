// Command upstream is `./dev conformance`. It runs the test suites of Kubernetes and etcd against a store:
// see docs/conformance.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"keelson/compat/harness"
	"keelson/compat/harness/builder"
	"keelson/compat/localkube"
	"keelson/compat/upstream/kubernetes"
	"keelson/compat/upstream/suite"
)

const (
	exitFailed      = 1
	exitUsage       = 2
	exitInterrupted = 130
)

func main() {
	if len(os.Args) == 2 && os.Args[1] == kubernetes.WorkerArgument {
		os.Exit(kubernetes.WorkerMain())
	}
	options, err := parseOptions(os.Args[1:], os.Stdout)
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "conformance: %v\nSee ./dev conformance --help.\n", err)
		os.Exit(exitUsage)
	}
	ctx := harness.InterruptContext()
	if err := run(ctx, options); err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", err)
		if ctx.Err() != nil {
			os.Exit(exitInterrupted)
		}
		os.Exit(exitFailed)
	}
}

func run(ctx context.Context, options options) error {
	output, err := harness.CreateOutputDir(options.output, "conformance", string(options.config.Store.Kind))
	if err != nil {
		return fmt.Errorf("cannot use the output directory: %w", err)
	}
	fmt.Println("Results and logs:", output)
	for _, note := range options.notes {
		fmt.Println(note)
	}
	if err := builder.Packages(ctx, options.packages...); err != nil {
		return err
	}
	if err := options.config.Store.Build(ctx); err != nil {
		return err
	}
	var reports []*report
	for _, s := range options.suites {
		config := options.config
		config.LogDir = filepath.Join(output, s.Name())
		r := newReport(s.Name(), config.Store.Kind, os.Stdout)
		r.finish(runSuite(ctx, s, config, r))
		reports = append(reports, r)
		if ctx.Err() != nil {
			break
		}
	}
	text := summary(reports)
	fmt.Printf("\n%s\nResults and logs: %s\n", text, output)
	return errors.Join(context.Cause(ctx), verdict(reports, options.suitesNamed),
		os.WriteFile(filepath.Join(output, "summary.md"), []byte(text), 0o644),
		writeJUnit(filepath.Join(output, "junit.xml"), reports))
}

func runSuite(ctx context.Context, s suite.Suite, config suite.Config, r *report) (err error) {
	defer r.startHeartbeat()()
	if err := builder.Tools(ctx, s.Tools(config.Store.Kind)...); err != nil {
		return err
	}
	if err := os.Mkdir(config.LogDir, 0o755); err != nil {
		return err
	}
	if config.Workspace, err = localkube.NewWorkspace(); err != nil {
		return err
	}
	config.WorkDir = config.Workspace.Dir
	return errors.Join(s.Run(ctx, config, r), config.Workspace.Remove())
}
