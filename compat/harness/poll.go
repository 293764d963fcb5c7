package harness

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// Timeout bounds a wait for something that must happen. Only a failing test waits that long, so it leaves room for a
// busy machine and a server built with a sanitizer.
const Timeout = 3 * time.Minute

// attemptTimeout is short of Timeout, because a request to a leader that has just died is never answered.
const attemptTimeout = 20 * time.Second

type permanentError struct{ error }

// Permanent marks an error that ends Poll at once. It returns nil for nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

// Poll calls check until it returns nil or a Permanent error. After the timeout it returns the last error.
func Poll(timeout time.Duration, check func() error) error {
	for start := time.Now(); ; {
		err := check()
		if permanent, ok := errors.AsType[permanentError](err); ok {
			return permanent.error
		}
		if err == nil {
			return nil
		}
		waited := time.Since(start)
		if waited > timeout {
			return fmt.Errorf("timed out after %s: %w", timeout, err)
		}
		// A short wait ends promptly, and a long one leaves the CPU to the servers.
		time.Sleep(min(time.Millisecond+waited/4, 200*time.Millisecond))
	}
}

// Eventually ends the test unless check returns nil within Timeout.
func Eventually(t testing.TB, check func() error) {
	t.Helper()
	Must(t, Poll(Timeout, check))
}

// Await is Eventually for a condition.
func Await(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Eventually(t, func() error { return Expect(condition(), "waiting for: %s", what) })
}

// Retry is Eventually for requests. Each attempt has its own deadline.
func Retry(t testing.TB, attempt func(context.Context) error) {
	t.Helper()
	Eventually(t, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		return attempt(ctx)
	})
}

// Expect returns the formatted error unless ok is true.
func Expect(ok bool, format string, arguments ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, arguments...)
}
