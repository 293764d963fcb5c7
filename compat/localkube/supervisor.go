package localkube

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"keelson/compat/harness"
)

const (
	startTimeout   = 5 * time.Minute
	requestTimeout = 30 * time.Second
)

// Supervisor starts the processes of a cluster inside a workspace's namespaces. They run until the program exits.
// It is safe for concurrent use.
type Supervisor struct {
	LogDir string
	// ControllerLease, if set, is the duration of the controller manager's Lease. It is then restarted when it exits, as
	// `keelson undo` needs. Otherwise its exit is a failure.
	ControllerLease time.Duration
	fail            context.CancelCauseFunc
}

// Supervise returns a context that is cancelled when one of the processes exits, so that nothing waits for a timeout.
// It also prepares the calling process.
func Supervise(ctx context.Context, logDir string) (context.Context, *Supervisor) {
	syscall.Umask(0o022) // with a stricter one, containerd unpacks images that only root can read
	harness.SurviveClosedOutput()
	ctx, fail := context.WithCancelCause(ctx)
	return ctx, &Supervisor{LogDir: logDir, fail: fail}
}

// Path is that of a file in the workspace.
func Path(elements ...string) string { return filepath.Join(os.TempDir(), filepath.Join(elements...)) }

// LogFile is where the process with this name writes.
func (s *Supervisor) LogFile(name string) string { return filepath.Join(s.LogDir, name+".log") }

// Start runs a command that must not exit. The test tools are on the PATH.
func (s *Supervisor) Start(name string, command ...string) (*harness.Daemon, error) {
	daemon, err := harness.StartDaemon(command, s.LogFile(name))
	if err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", name, err)
	}
	go func() {
		<-daemon.Exited()
		s.exited(name, s.LogFile(name))
	}()
	return daemon, nil
}

func (s *Supervisor) exited(name, logFile string) {
	s.fail(fmt.Errorf("%s exited unexpectedly; see %s", name, logFile))
}

// Await polls until the process with this name is ready, or ctx is cancelled.
func (s *Supervisor) Await(ctx context.Context, name string, ready func() error) error {
	return harness.Poll(startTimeout, func() error {
		if err := ready(); err != nil {
			return cmp.Or(harness.Permanent(context.Cause(ctx)), fmt.Errorf("%s is not ready: %w; see %s", name, err, s.LogFile(name)))
		}
		return nil
	})
}

// Run runs a command with this standard input, and returns its standard output. An error includes all output.
func Run(ctx context.Context, input string, arguments ...string) (string, error) {
	var output, errorOutput strings.Builder
	command := exec.CommandContext(ctx, arguments[0], arguments[1:]...)
	command.Stdin, command.Stdout, command.Stderr = strings.NewReader(input), &output, &errorOutput
	command.WaitDelay = time.Second // the children of a killed command may keep its output open
	if err := command.Run(); err != nil {
		line := strings.Join(arguments, " ")
		if _, onMachine, ok := strings.Cut(line, machinePath+" "); ok {
			line = onMachine
		}
		return output.String(), cmp.Or(context.Cause(ctx),
			fmt.Errorf("%s: %w: %s", line, err, strings.TrimSpace(output.String()+errorOutput.String())))
	}
	return output.String(), nil
}

// writeFiles creates private files, and their directories, below `dir`.
func writeFiles(dir string, files map[string]string) error {
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// readFiles returns the content of each file.
func readFiles(paths ...string) ([]string, error) {
	var contents []string
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		contents = append(contents, string(content))
	}
	return contents, nil
}
