package scale

import (
	"os"
	"testing"

	"keelson/compat/harness"
)

// etcd must find the right versions in a file from which a pass has removed rows, and Keelson must continue etcd's
// file without a copy.
func TestEtcdAndKeelsonContinueAFileWithReusedPages(t *testing.T) {
	t.Parallel()
	s, c := startNative(t, noCache)
	keelson, etcd := s.Binary, harness.MustValue(harness.Tool("etcd"))(t)
	d := newDataset(t, 16*mib)
	d.writeAll(t, c)
	updateHalf := func() {
		d.write(t, c, span(0, d.keys()/2))
		compact(t, c, revision(t, c)-5)
	}
	for range 10 {
		updateHalf()
	}
	awaitCheckpoint(t, s)
	if size := stat(t, databaseFile(s)).Size(); size > 80*mib || metric(t, s, "keelson_database_reclaimed_bytes_total") == 0 {
		t.Errorf("the file has %d MiB after 96 MiB of writes", size/mib)
	}
	c = d.switchTo(t, s, harness.Etcd, etcd)
	updateHalf()
	d.list(t, c, d.keys())
	c = d.switchTo(t, s, harness.Native, keelson, noCache)
	etcds := stat(t, databaseFile(s))
	for range 6 {
		updateHalf()
	}
	awaitCheckpoint(t, s)
	d.list(t, c, d.keys())
	if !os.SameFile(etcds, stat(t, databaseFile(s))) || metric(t, s, rewrites) != 0 {
		t.Error("etcd's file was replaced")
	}
	c = d.switchTo(t, s, harness.Etcd, etcd)
	updateHalf()
	d.list(t, c, d.keys())
}
