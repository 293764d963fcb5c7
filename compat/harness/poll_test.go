package harness

import (
	"errors"
	"io"
	"testing"
	"time"
)

func TestPollEndsAtSuccessOrAPermanentError(t *testing.T) {
	for _, want := range []error{nil, io.EOF} {
		calls := 0
		err := Poll(Timeout, func() error {
			if calls++; calls < 3 {
				return errors.New("not yet")
			}
			return Permanent(want)
		})
		if err != want || calls != 3 {
			t.Errorf("got %v after %d calls, want %v after 3", err, calls, want)
		}
	}
}

func TestPollReturnsTheLastErrorAfterTheTimeout(t *testing.T) {
	if err := Poll(time.Millisecond, func() error { return io.EOF }); !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}
