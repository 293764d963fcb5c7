package archive

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

// TestCRCInstructions looks at what qemu translates while a server creates its WAL, and another processor reads it.
func TestCRCInstructions(t *testing.T) {
	t.Parallel()
	server := harness.PrepareForTest(t, harness.Options{Kind: harness.Native, Binary: filepath.Join(Unpack(t, "amd64"), "etcd")})
	for _, processor := range []string{"Nehalem", "kvm64"} {
		trace := filepath.Join(t.TempDir(), "trace")
		server.Before = []string{"qemu-x86_64", "-cpu", processor, "-d", "in_asm", "-D", trace}
		harness.Must(t, server.Start())
		putAndGet(t, server)
		harness.Must(t, server.Stop())
		if used := bytes.Contains(harness.MustValue(os.ReadFile(trace))(t), []byte(" crc32q ")); used != (processor == "Nehalem") {
			t.Errorf("on %s, the use of CRC-32C instructions is %t", processor, used)
		}
	}
}
