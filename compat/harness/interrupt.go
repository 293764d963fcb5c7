package harness

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// SurviveClosedOutput makes a write to a closed standard output fail, instead of ending the program.
func SurviveClosedOutput() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// InterruptContext is cancelled by Ctrl-C, SIGTERM or SIGHUP, so that a command can clean up. A later signal ends
// the program at once.
func InterruptContext() context.Context {
	SurviveClosedOutput()
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, restoreSignals := signal.NotifyContext(context.Background(), signals...)
	// The delay is for wrappers, such as timeout(1), that send two signals at once.
	context.AfterFunc(ctx, func() { time.AfterFunc(time.Second, restoreSignals) })
	return ctx
}
