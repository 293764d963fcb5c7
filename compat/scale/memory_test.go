// Chooses the size of the large stores, and samples the anonymous memory of their servers.

package scale

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"keelson/compat/harness"
)

// sizes are in bytes.
type sizes struct {
	store int // of the values
	limit int // --memory-limit-bytes
	bound int // on RssAnon
}

// largeSizes gives 8 GiB, 1 GiB and 2 GiB in the long form. KEELSON_SCALE_MIB overrides the first.
func largeSizes(t *testing.T) sizes {
	store := 384
	if harness.Proving() {
		store = 8192
	}
	if text := os.Getenv("KEELSON_SCALE_MIB"); text != "" {
		var err error
		store, err = strconv.Atoi(text)
		harness.Must(t, err)
	}
	return sizesFor(store*mib, store*mib/8)
}

// Buffers for requests and the log do not shrink with a small limit.
func sizesFor(store, limit int) sizes { return sizes{store, limit, limit + max(limit, 144*mib)} }

func (z sizes) options(kind harness.Kind) harness.Options {
	return harness.Options{Kind: kind, ReadyTimeout: patience(), Flags: []string{fmt.Sprint("--memory-limit-bytes=", z.limit)}}
}

// shareMachine runs the large tests in parallel in the short form. The long form has disk space for one at a time.
func shareMachine(t *testing.T) {
	if !harness.Proving() {
		t.Parallel()
	}
}

// anonymousBytes is 0 for a process that does not run.
func anonymousBytes(pid int) int64 {
	size, _ := harness.StatusMiB(pid, "RssAnon")
	return int64(size * (1 << 20))
}

// sampler follows a program through its restarts until the test ends.
type sampler struct {
	name  string
	pid   func() int
	bound int
	peak  atomic.Int64
}

func sampleServer(t *testing.T, s *harness.Server, bound int) *sampler {
	return startSampler(t, "the server "+s.Name, s.Pid, bound)
}

// runBounded runs a command that must succeed within a bound on its anonymous memory.
func runBounded(t *testing.T, bound int, program string, arguments ...string) {
	t.Helper()
	var output bytes.Buffer
	command := exec.CommandContext(bounded(t), program, arguments...)
	command.Stdout, command.Stderr = &output, &output
	harness.Must(t, command.Start())
	pid := command.Process.Pid
	defer startSampler(t, "the command "+arguments[0], func() int { return pid }, bound).check(t)
	if err := command.Wait(); err != nil {
		t.Fatalf("%s %v: %v\n%s", program, arguments, err, &output)
	}
}

func startSampler(t *testing.T, name string, pid func() int, bound int) *sampler {
	m := &sampler{name: name, pid: pid, bound: bound}
	go func() {
		for tick := time.Tick(20 * time.Millisecond); t.Context().Err() == nil; <-tick {
			if used := anonymousBytes(pid()); used > m.peak.Load() {
				m.peak.Store(used)
			}
		}
	}()
	return m
}

// check compares the peak since the last call with the bound.
func (m *sampler) check(t *testing.T) {
	t.Helper()
	peak := max(m.peak.Swap(0), anonymousBytes(m.pid()))
	t.Logf("%s: at most %d MiB of anonymous memory", m.name, peak/mib)
	if peak == 0 || peak > int64(m.bound) {
		t.Errorf("%s used %d MiB of anonymous memory, want at most %d", m.name, peak/mib, m.bound/mib)
	}
}
