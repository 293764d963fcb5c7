package harness

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// InterruptContext is cancelled by Ctrl-C, SIGTERM or SIGHUP, so that a command can clean up. A later signal ends
// the program at once.
func InterruptContext() context.Context {
	// A closed standard output must not end the program before it has cleaned up.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, restoreSignals := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	// The delay is for wrappers, such as timeout(1), that send two signals at once.
	context.AfterFunc(ctx, func() { time.AfterFunc(time.Second, restoreSignals) })
	return ctx
}
