// Chooses the size of the large stores, and samples the anonymous memory of their servers.

package scale

import (
	"fmt"
	"os"
	"strconv"
	"strings"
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
		must(t, err)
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
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nRssAnon:")
	var kib int64
	_, _ = fmt.Sscan(rest, &kib)
	return kib << 10
}

// sampler follows a server through its restarts until the test ends.
type sampler struct {
	server *harness.Server
	bound  int
	peak   atomic.Int64
}

func startSampler(t *testing.T, s *harness.Server, bound int) *sampler {
	m := &sampler{server: s, bound: bound}
	go func() {
		for tick := time.Tick(20 * time.Millisecond); t.Context().Err() == nil; <-tick {
			if used := anonymousBytes(s.Pid()); used > m.peak.Load() {
				m.peak.Store(used)
			}
		}
	}()
	return m
}

// check compares the peak since the last call with the bound.
func (m *sampler) check(t *testing.T) {
	t.Helper()
	peak := max(m.peak.Swap(0), anonymousBytes(m.server.Pid()))
	t.Logf("%s: at most %d MiB of anonymous memory", m.server.Name, peak/mib)
	if peak == 0 || peak > int64(m.bound) {
		t.Errorf("%s used %d MiB of anonymous memory, want at most %d", m.server.Name, peak/mib, m.bound/mib)
	}
}
