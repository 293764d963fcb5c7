// Package builder builds what the commands `./dev conformance` and `./dev kube` run. Output goes to standard error.
package builder

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"keelson/compat/harness"
)

// Backends lists the stores that the commands can start.
var Backends = slices.Concat(harness.DurableBackends, []harness.Kind{harness.Memory, harness.Etcd, harness.Kine})

// Server builds the backend's server, unless the environment provides it. Other kinds, such as an existing store,
// need none.
func Server(ctx context.Context, backend harness.Kind) error {
	// Programs are started in other directories.
	for _, variable := range []string{"KEELSON_BIN", "KEELSON_TOOLS"} {
		if err := makeAbsolute(variable); err != nil {
			return err
		}
	}
	switch {
	case !slices.Contains(Backends, backend):
		return nil
	case backend == harness.Etcd || backend == harness.Kine:
		return Tools(ctx, string(backend))
	case os.Getenv("KEELSON_BIN") != "":
		_, err := harness.KeelsonBinary()
		return err
	default:
		// The lock keeps two runs from building in one directory.
		build := filepath.Join(harness.Root(), "cmake", "build")
		return runBuild(ctx, "flock", build, build, "release", "installed")
	}
}

func makeAbsolute(variable string) error {
	if os.Getenv(variable) == "" {
		return nil
	}
	path, err := filepath.Abs(os.Getenv(variable))
	if err != nil {
		return err
	}
	return os.Setenv(variable, path)
}

// Tools builds the tools that are missing or outdated, unless KEELSON_TOOLS names another directory.
func Tools(ctx context.Context, names ...string) error {
	compat := filepath.Join(harness.Root(), "compat")
	if dir := os.Getenv("KEELSON_TOOLS"); len(names) == 0 || dir != "" && dir != filepath.Join(compat, "bin") {
		return nil
	}
	return runBuild(ctx, filepath.Join(compat, "tools", "build"), names...)
}

// Packages installs the Debian packages that are missing.
func Packages(ctx context.Context, names ...string) error {
	return runBuild(ctx, filepath.Join(harness.Root(), "deploy", "install_packages"), names...)
}

func runBuild(ctx context.Context, program string, arguments ...string) error {
	command := exec.CommandContext(ctx, program, arguments...)
	command.Stdout, command.Stderr = os.Stderr, os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGTERM) }
	if err := command.Run(); err != nil {
		return fmt.Errorf("%s failed: %w", command, err)
	}
	return nil
}
