// Package builder builds what the commands `./dev conformance`, `./dev kube` and `./dev swap` run.
// Output goes to standard error.
package builder

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"keelson/compat/harness"
)

// Keelson builds the server, unless KEELSON_BIN names one.
func Keelson(ctx context.Context) error {
	return server(ctx, "KEELSON_BIN", "installed", harness.KeelsonBinary)
}

// Lab builds keelson-lab, unless KEELSON_LAB_BIN names one.
func Lab(ctx context.Context) error {
	return server(ctx, "KEELSON_LAB_BIN", "keelson-lab", harness.LabBinary)
}

func server(ctx context.Context, variable, target string, find func() (string, error)) error {
	if err := makeAbsolute(variable); err != nil {
		return err
	}
	if os.Getenv(variable) != "" {
		_, err := find()
		return err
	}
	// The lock keeps two runs from building in one directory.
	build := filepath.Join(harness.Root(), "cmake", "build")
	return runBuild(ctx, "flock", build, build, "release", target)
}

// makeAbsolute is for programs that are started in other directories.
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
	if err := makeAbsolute("KEELSON_TOOLS"); err != nil {
		return err
	}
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
