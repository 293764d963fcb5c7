package harness

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"time"
)

// UnevenSyncs gives an Options.Before under which each sync of a server first waits as on a network volume: 4 ms at
// the median and 25 ms at the 99th percentile, whatever the load. It compiles a program into `dir`.
func UnevenSyncs(dir string) ([]string, error) {
	program, err := buildInterceptor(dir)
	if err != nil {
		return nil, err
	}
	return []string{program, syncDelayFile(dir)}, SetSyncDelay(dir, 4*time.Millisecond, 25*time.Millisecond)
}

// buildInterceptor returns the path of the program of UnevenSyncs.
func buildInterceptor(dir string) (string, error) {
	program := filepath.Join(dir, "uneven_syncs")
	source := filepath.Join(Root(), "compat", "harness", "testdata", "uneven_syncs.c")
	if output, err := exec.Command("cc", "-O", "-o", program, source, "-pthread", "-lm").CombinedOutput(); err != nil {
		return "", fmt.Errorf("harness: cc: %w\n%s", err, output)
	}
	return program, nil
}

func syncDelayFile(dir string) string { return filepath.Join(dir, "sync_delay") }

// SetSyncDelay changes the delay of UnevenSyncs(dir), also for syncs that already wait. A median of 0 ends it.
func SetSyncDelay(dir string, median, p99 time.Duration) error {
	return replaceFile(syncDelayFile(dir), fmt.Appendf(nil, "%d %d", median.Milliseconds(), p99.Milliseconds()))
}

// OccupyCores runs a busy program for each core until `stop`.
func OccupyCores() (stop func(), err error) {
	var programs []*Daemon
	stop = func() {
		for _, program := range programs {
			program.Kill()
		}
	}
	for range runtime.NumCPU() {
		program, err := StartDaemon([]string{"sh", "-c", "while :; do :; done"}, os.DevNull)
		if err != nil {
			stop()
			return nil, err
		}
		programs = append(programs, program)
	}
	return stop, nil
}

// delayed gives what `from` has read after `latency`, and keeps reading meanwhile, as a long line does.
func delayed(from io.Reader, latency time.Duration) io.ReadCloser {
	if latency == 0 {
		return io.NopCloser(from)
	}
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	chunks := make(chan chunk, 64)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, 1<<16); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(latency)}
		}
	}()
	reader, writer := io.Pipe()
	go func() {
		defer writer.Close()
		for c := range chunks {
			time.Sleep(time.Until(c.due))
			_, _ = writer.Write(c.bytes) // fails only once the reader has left
		}
	}()
	return reader
}
