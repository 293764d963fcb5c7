package conformance

import (
	"maps"
	"path/filepath"
	"runtime"
	"testing"

	"keelson/compat/archive"
	"keelson/compat/harness"
)

// TestArchive runs the scripts on the static server, with TLS, encryption and a backup to S3. The short form
// takes one host and one backend. Only the suite archive runs it.
func TestArchive(t *testing.T) {
	binary, seed := filepath.Join(archive.Unpack(t, runtime.GOARCH), "etcd"), harness.Seed(t)
	files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
	encryption := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(encryption, "all: true", "first"))
	s3 := harness.StartMoto(t)

	hosts := []string{"bookworm", "trixie"}
	if runtime.GOARCH == "amd64" {
		hosts = append(hosts, "kvm64")
	}
	if !harness.Proving() {
		hosts = []string{hosts[seed%uint64(len(hosts))]}
	}
	for _, host := range hosts {
		before := []string{"qemu-x86_64", "-cpu", host}
		if host != "kvm64" {
			before = archive.NewHost(t, host).Enter()
		}
		for _, kind := range harness.Turn(t, seed, harness.Backends...) {
			t.Run(host+"_"+string(kind), func(t *testing.T) {
				scripts := parseAll(t)
				maps.DeleteFunc(scripts, func(_ string, script *Script) bool { return !script.RunsOn(kind) })
				for name, script := range scripts {
					t.Run(name, func(t *testing.T) {
						t.Parallel()
						options := harness.Options{Kind: kind, Binary: binary, Before: before, Env: s3.Env(),
							Flags: append([]string{"--backup-url=" + s3.URL(t.Name())}, script.Flags...)}
						if name != "headers" { // it writes frames to a plain socket
							options.TLS = files
						}
						if kind != harness.Memory {
							options.Flags = append(options.Flags, "--encryption-config="+encryption)
						}
						runScript(t, script, options)
						harness.Await(t, "a backup is in S3", func() bool { return len(s3.List(t.Name()+"/")) > 0 })
					})
				}
			})
		}
	}
}
