package packaging

import (
	"bytes"
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// TestArm64 checks what `./dev image --arch arm64` builds. Only the suite arm64 runs it.
func TestArm64(t *testing.T) {
	command := exec.Command(filepath.Join(harness.Root(), "dev"), "image", "--arch", "arm64")
	var log strings.Builder
	command.Stderr = &log
	printed, err := command.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, &log)
	}
	archive := filepath.Join(harness.Root(), strings.TrimSpace(string(printed)))
	deb := strings.TrimSuffix(archive, ".image.tar") + ".deb"
	built := unpackArchive(t, archive)

	t.Run("package", func(t *testing.T) { compareWithNative(t, deb, build(t, 1)) })
	t.Run("hardening", func(t *testing.T) { checkHardening(t, deb) })
	t.Run("image", func(t *testing.T) { checkArm64Image(t, built) })
	t.Run("CRC instructions", func(t *testing.T) { checkCRCInstructions(t, built) })
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, "all: true", "first"))
	for _, kind := range []harness.Kind{harness.Native, harness.SQLite} {
		t.Run("move "+string(kind), func(t *testing.T) { moveData(t, built, harness.Options{Kind: kind}) })
		t.Run("move encrypted "+string(kind), func(t *testing.T) {
			moveData(t, built, harness.Options{Kind: kind, Flags: []string{"--encryption-config=" + config}})
		})
	}
}

// emulator returns the words before a program of an arm64 image. It finds only the image's libraries.
func (i image) emulator() []string {
	return []string{"qemu-aarch64", "-cpu", "cortex-a72", "-L", i.root}
}

func (i image) program(name string) string { return filepath.Join(i.root, "usr/bin", name) }

var leastVersion = regexp.MustCompile(` \(>= [^)]+\)`)

// compareWithNative expects the dependencies and, but for the server, the files of this machine's package.
func compareWithNative(t *testing.T, deb, native string) {
	field := func(file, name string) string {
		return strings.TrimSpace(harness.Execute(t, "dpkg-deb", "--field", file, name))
	}
	if got := field(deb, "Architecture"); got != "arm64" {
		t.Errorf("its architecture is %s", got)
	}
	got, want := field(deb, "Depends"), field(native, "Depends")
	if leastVersion.ReplaceAllString(got, " (>=)") != leastVersion.ReplaceAllString(want, " (>=)") {
		t.Errorf("it depends on\n%s\nand this machine's package on\n%s", got, want)
	}
	ours, theirs := t.TempDir(), t.TempDir()
	harness.Execute(t, "dpkg-deb", "--extract", deb, ours)
	harness.Execute(t, "dpkg-deb", "--extract", native, theirs)
	for _, root := range []string{ours, theirs} {
		harness.Must(t, os.Remove(filepath.Join(root, "usr/bin/keelson")))
		// These two have the date of the build.
		harness.Execute(t, "gunzip", filepath.Join(root, "usr/share/man/man1/keelson.1.gz"),
			filepath.Join(root, "usr/share/doc/keelson/changelog.Debian.gz"))
	}
	harness.Execute(t, "diff", "--recursive", `--ignore-matching-lines=^\.TH \|^ -- `, ours, theirs)
}

func checkArm64Image(t *testing.T, built image) {
	if built.architecture != "arm64" {
		t.Errorf("its configuration says %q", built.architecture)
	}
	for _, words := range [][]string{{"kine", "--version"}, {"sh", "-c", "true"}, {"cp", "--version"}, {"chmod", "--version"}} {
		file := harness.MustValue(elf.Open(built.program(words[0])))(t)
		defer file.Close()
		if file.Machine != elf.EM_AARCH64 {
			t.Errorf("%s is for %s", words[0], file.Machine)
		}
		// A kernel with pages of 64 KiB cannot load a program that is aligned to smaller ones.
		if slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_LOAD && p.Align < 64<<10 }) {
			t.Errorf("%s needs pages below 64 KiB", words[0])
		}
		harness.Execute(t, slices.Concat(built.emulator(), []string{built.program(words[0])}, words[1:])...)
	}
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		harness.Execute(t, append(built.emulator(), filepath.Join(built.root, "usr/local/bin", tool), "version")...)
	}
}

// checkCRCInstructions looks at the instructions that qemu translates while a server creates its WAL.
func checkCRCInstructions(t *testing.T, built image) {
	trace := filepath.Join(t.TempDir(), "trace")
	server := harness.Start(t, harness.Options{Kind: harness.Native, Binary: built.program("keelson"),
		Before: append(built.emulator(), "-d", "in_asm", "-D", trace)})
	harness.Must(t, server.Stop())
	if !bytes.Contains(harness.MustValue(os.ReadFile(trace))(t), []byte("crc32cx")) {
		t.Error("the server ran no CRC-32C instruction")
	}
}

// moveData passes a data directory from this machine's server to the image's and back. Each leaves some of its
// writes in a checkpoint, and the rest only in the log.
func moveData(t *testing.T, built image, options harness.Options) {
	server := harness.Start(t, options)
	own := server.Binary
	client := harness.MustValue(server.Client())(t)
	defer client.Close()
	database := filepath.Join(server.DataDir, "member/snap/db")
	for round, arm64 := range []bool{true, false, true} {
		writeSample(t, client, 2*round)
		harness.Must(t, server.Stop())
		// An encrypted server notes a checkpoint in its WAL after it starts, and would refuse the older file. There it
		// is left to the kill to come before the next checkpoint, which takes up to two seconds.
		var checkpoint []byte
		if server.Kind == harness.Native && len(options.Flags) == 0 {
			checkpoint = harness.MustValue(os.ReadFile(database))(t)
		}
		harness.Must(t, server.Start())
		writeSample(t, client, 2*round+1)
		want := describe(t, server, client)
		server.Kill()
		if checkpoint != nil { // as if it had been killed before its next checkpoint
			harness.Must(t, os.WriteFile(database, checkpoint, 0o600))
		}

		server.Binary, server.Before = own, nil
		if arm64 {
			server.Binary, server.Before = built.program("keelson"), built.emulator()
		}
		harness.Must(t, server.Start())
		if got := describe(t, server, client); got != want {
			t.Fatalf("after the move to %s it has %s, and had %s", server.Binary, got, want)
		}
	}
	harness.Must(t, server.Stop())
}

// writeSample puts, overwrites and deletes keys with bytes above 127, whose order depends on the sign of char.
func writeSample(t *testing.T, client *clientv3.Client, sample int) {
	lease := harness.MustValue(client.Grant(t.Context(), 3600))(t).ID
	for i := range 40 {
		key := string([]byte{'/', byte(i*37 + sample*74)})
		value := strings.Repeat(key, i*i*4+sample) // up to several pages
		harness.MustValue(client.Put(t.Context(), key, value, clientv3.WithLease(lease*clientv3.LeaseID(i%2))))(t)
	}
	harness.MustValue(client.Delete(t.Context(), string([]byte{'/', byte(sample * 74)})))(t)
}

func describe(t *testing.T, server *harness.Server, client *clientv3.Client) string {
	keys := harness.MustValue(client.Get(t.Context(), "/", clientv3.WithPrefix(), clientv3.WithKeysOnly()))(t)
	leases := harness.MustValue(client.Leases(t.Context()))(t).Leases
	hash := harness.MustValue(client.HashKV(t.Context(), server.ClientURL, 0))(t).Hash
	return fmt.Sprintf("revision %d, %d keys, %d leases and HashKV %d", keys.Header.Revision, len(keys.Kvs), len(leases), hash)
}
