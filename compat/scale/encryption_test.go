// Reads evicted values of an encrypted store through a key rotation.

package scale

import (
	"bytes"
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

func TestEncryptedValuesStayEncryptedOnDisk(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	configure := func(keys ...string) {
		harness.Must(t, harness.WriteEncryptionConfig(config, "resources: [secrets]", keys...))
	}
	configure("old")
	s, c := startNative(t, noCache, "--encryption-config="+config)
	d := newDataset(t, 8*mib)
	check := func() {
		t.Helper()
		harness.Must(t, s.AwaitEviction())
		expectColdReads(t, s, func() { d.list(t, c, d.keys()) })
		content := readFile(t, databaseFile(s))
		if len(content) < d.keys()*meanValue*9/10 {
			t.Fatalf("a file of %d bytes cannot hold the values", len(content))
		}
		for _, i := range d.sample(50, 0) {
			for _, version := range []int64{1, d.versions[i]} {
				if bytes.Contains(content, d.value(i, version)[:32]) {
					t.Fatalf("the file has the plaintext of %s", key(i))
				}
			}
		}
	}
	d.writeAll(t, c)
	check()

	// Rows of both keys are read and written while the file is re-encrypted.
	configure("new", "old")
	rotated := make(chan error, 1)
	go func() { rotated <- s.AwaitOnlyKey("new", patience()) }()
	for round := uint64(1); len(rotated) == 0; round++ {
		d.write(t, c, d.sample(20, round))
		check()
	}
	harness.Must(t, <-rotated)
	check()

	configure("new")
	s.Kill()
	harness.Must(t, s.Start())
	c = harness.Connect(t, s)
	check()
	expectNoAlarm(t, c)
}
