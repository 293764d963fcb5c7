package harness

import (
	"fmt"
	"sync"
	"syscall"
	"time"
)

// Daemon is any other program that a test needs to run for a while; it ends with the test's process.
type Daemon struct{ process *process }

// StartDaemon runs a command; its output goes to the end of `logFile`.
func StartDaemon(arguments []string, logFile string) (*Daemon, error) {
	p, err := start(arguments, nil, logFile)
	if err != nil {
		return nil, err
	}
	p.ignoreLines()
	return &Daemon{p}, nil
}

// Pid is the process's id.
func (d *Daemon) Pid() int { return d.process.command.Process.Pid }

// Exited is closed once it has ended.
func (d *Daemon) Exited() <-chan struct{} { return d.process.done }

// Ending tells how it ended, once it has.
func (d *Daemon) Ending() string { return d.process.command.ProcessState.String() }

// Succeeded reports whether its exit status was 0. Requires: Exited is closed.
func (d *Daemon) Succeeded() bool { return d.process.command.ProcessState.Success() }

// Err is nil while it runs, and then says how it ended.
func (d *Daemon) Err() error {
	select {
	case <-d.Exited():
		return fmt.Errorf("%s has ended: %s", d.process.command.Path, d.Ending())
	default:
		return nil
	}
}

// Stop asks it to end; after `limit` it is killed, which is an error.
func (d *Daemon) Stop(limit time.Duration) error {
	d.process.signal(syscall.SIGTERM)
	if d.process.ended(limit) {
		return nil
	}
	d.Kill()
	return fmt.Errorf("harness: did not end within %s of SIGTERM", limit)
}

// Kill ends it by SIGKILL and waits until it is gone.
func (d *Daemon) Kill() {
	d.process.signal(syscall.SIGKILL)
	d.process.ended(20 * time.Second)
}

// KeepRunning starts a command, and again a second after each exit, as a kubelet does with a static pod. `stop` kills it
// for good.
func KeepRunning(arguments []string, logFile string) (stop func(), err error) {
	daemon, err := StartDaemon(arguments, logFile)
	if err != nil {
		return nil, err
	}
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stopping:
				daemon.Kill()
				return
			case <-daemon.Exited():
			}
			time.Sleep(time.Second)
			if next, err := StartDaemon(arguments, logFile); err == nil {
				daemon = next
			}
		}
	}()
	return sync.OnceFunc(func() {
		close(stopping)
		<-stopped
	}), nil
}
