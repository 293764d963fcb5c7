package harness

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

// ColdValues tells whether KEELSON_COLD_VALUES is set and this server can evict values. It then runs without a value
// cache, so that a suite reads its values from disk.
func (s *Server) ColdValues() bool {
	return os.Getenv("KEELSON_COLD_VALUES") != "" && slices.Contains(DurableBackends, s.Kind)
}

// AwaitEviction waits until a server with --value-cache-bytes=1 has evicted all but that byte. Nobody may write
// meanwhile.
func (s *Server) AwaitEviction() error {
	return Poll(Timeout, func() error {
		cached, err := s.Metric("keelson_value_cache_bytes")
		if err != nil {
			return Permanent(err)
		}
		return Expect(cached <= 1, "harness: %s still caches %.0f bytes of values", s.Kind, cached)
	})
}

// EvictIfCold is AwaitEviction with ColdValues, and does nothing otherwise. Without it, a read that closely follows
// its write finds the value in memory.
func (s *Server) EvictIfCold() error {
	if !s.ColdValues() {
		return nil
	}
	return s.AwaitEviction()
}

// ExpectColdReads fails the test if the server has ColdValues, but has read none from disk since its last start.
func ExpectColdReads(t testing.TB, s *Server) {
	t.Helper()
	if !s.ColdValues() {
		return
	}
	if count, err := s.ColdReads(); count == 0 {
		t.Errorf("%s read no value from disk: %v", s.Kind, err)
	}
}

// ColdReads is the number of values that the running process has read from disk.
func (s *Server) ColdReads() (int, error) {
	count, err := s.Metric("keelson_value_read_duration_seconds_count")
	return int(count), err
}

// ReadCold runs `read`, which must read at least one value. With ColdValues it evicts all values first, and fails
// unless `read` got one from disk.
func (s *Server) ReadCold(read func() error) error {
	if !s.ColdValues() {
		return read()
	}
	if err := s.AwaitEviction(); err != nil {
		return err
	}
	before, err := s.ColdReads()
	if err == nil {
		err = read()
	}
	if err != nil {
		return err
	}
	after, err := s.ColdReads()
	if err == nil && after == before {
		err = fmt.Errorf("harness: %s read no value from disk", s.Kind)
	}
	return err
}
