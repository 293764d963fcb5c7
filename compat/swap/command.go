package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

const heartbeatInterval = 30 * time.Second

// runCommand runs the user's workload in the current directory, with its output in a log file.
func (t *trial) runCommand(ctx context.Context) error {
	kubeconfig, err := t.api.Kubeconfig()
	if err != nil {
		return err
	}
	logFile := filepath.Join(t.logDir, "command.log")
	log, err := os.Create(logFile)
	if err != nil {
		return err
	}
	defer log.Close()
	// env looks the program up in the new PATH.
	command := exec.CommandContext(ctx, "env", append([]string{"--"}, t.command...)...)
	command.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "KUBE_SERVER="+t.api.URL(), "KUBE_TOKEN="+kube.Token,
		"SWAP_STORE="+t.store.label, fmt.Sprint("SWAP_ROUND=", t.round), "KUBECACHEDIR="+filepath.Join(t.dataDir, "kubectl"),
		"PATH="+os.Getenv("PATH")+":"+harness.ToolsDir())
	command.Stdout, command.Stderr = log, log
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGTERM) }
	command.WaitDelay = 5 * time.Second // for its own cleanup
	if err := command.Start(); err != nil {
		return err
	}
	// What it leaves in the background would load the next store's round.
	defer func() { _ = syscall.Kill(-command.Process.Pid, syscall.SIGKILL) }()

	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	for {
		select {
		case <-time.After(heartbeatInterval):
			t.logf("the command is still running; it writes to %s", logFile)
		case err := <-ended:
			if err == nil {
				return nil
			}
			output, _ := os.ReadFile(logFile)
			return fmt.Errorf("the command failed (%w):\n%s", err, output[max(0, len(output)-2000):])
		}
	}
}
