package harness

import (
	"io"
	"strings"
	"testing"
	"time"
)

// etcd makes its system calls without the C library.
func TestUnevenSyncsDelayEtcd(t *testing.T) {
	s := Start(t, Options{Kind: Etcd, Before: MustValue(UnevenSyncs(t.TempDir()))(t)})
	c := MustValue(s.Client())(t)
	defer c.Close()
	const puts = 100
	start := time.Now()
	for range puts {
		MustValue(c.Put(t.Context(), "key", ""))(t)
	}
	// The mean is 5.5 ms.
	if took := time.Since(start); took < puts*3*time.Millisecond {
		t.Errorf("%d puts took only %s", puts, took)
	}
	Must(t, s.Stop())
}

func TestDelayedBytesArriveWholeAndLate(t *testing.T) {
	const latency = 50 * time.Millisecond
	sent, start := strings.Repeat("0123456789", 100_000), time.Now()
	received := MustValue(io.ReadAll(delayed(strings.NewReader(sent), latency)))(t)
	if took := time.Since(start); string(received) != sent || took < latency {
		t.Errorf("%d of %d bytes came, after %s", len(received), len(sent), took)
	}
}
