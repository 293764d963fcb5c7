package archive

import (
	"debug/buildinfo"
	"debug/elf"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/packaging"
)

func TestMain(m *testing.M) { harness.MainWithMounts(m) }

func TestContents(t *testing.T) { checkContents(t, runtime.GOARCH) }

func TestLabIsASeparateDownload(t *testing.T) {
	if found, _ := filepath.Glob(filepath.Join(Unpack(t, runtime.GOARCH), "*lab*")); len(found) > 0 {
		t.Errorf("the release archive has %v", found)
	}
	release, unpacked := File(t, runtime.GOARCH), t.TempDir()
	dir := filepath.Join(filepath.Dir(release), "lab")
	harness.Execute(t, "env", "--chdir="+dir, "sha256sum", "--check", "SHA256SUMS")
	file := filepath.Join(dir, strings.Replace(filepath.Base(release), "keelson", "keelson-lab", 1))
	harness.Execute(t, "tar", "-xzf", file, "--strip-components=1", "-C", unpacked)
	rules := harness.TempFile(t, "rules.yaml", "rules: [{action: fail-before, operations: write, count: 1}]")
	server := harness.Start(t, harness.Options{Kind: harness.Native, Binary: filepath.Join(unpacked, "keelson-lab"),
		Env: []string{"ETCD_FAULT_RULES=" + rules}})
	if _, err := harness.Connect(t, server).Put(t.Context(), "key", "value"); err == nil {
		t.Error("the first write has not failed")
	}
	putAndGet(t, server)
}

// TestArm64 needs `./dev archive --arch arm64`. Only the suite arm64 runs it.
func TestArm64(t *testing.T) {
	emulator := []string{"qemu-aarch64", "-cpu", "cortex-a72"}
	server := filepath.Join(checkContents(t, "arm64", emulator...), "etcd")
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			files := harness.MustValue(harness.NewTLS(t.TempDir()))(t)
			putAndGet(t, harness.Start(t, harness.Options{Kind: kind, TLS: files, Binary: server, Before: emulator}))
		})
	}
	t.Run("crash", func(t *testing.T) { readCrashReport(t, "arm64", server, emulator...) })
}

func putAndGet(t *testing.T, server *harness.Server) {
	t.Helper()
	client := harness.MustValue(server.Client())(t)
	defer client.Close()
	harness.MustValue(client.Put(t.Context(), "key", "value"))(t)
	if got := harness.MustValue(client.Get(t.Context(), "key"))(t).Kvs; len(got) != 1 || string(got[0].Value) != "value" {
		t.Errorf("it has %v", got)
	}
}

// checkContents returns the archive's folder.
func checkContents(t *testing.T, architecture string, emulator ...string) string {
	file, folder := File(t, architecture), Unpack(t, architecture)
	sums := harness.Execute(t, "env", "--chdir="+filepath.Dir(file), "sha256sum", "--check", "SHA256SUMS")
	if !strings.Contains(sums, filepath.Base(file)) {
		t.Errorf("the checksums are those of %s", sums)
	}
	run := func(program, argument string) string {
		return harness.Execute(t, slices.Concat(emulator, []string{filepath.Join(folder, program), argument})...)
	}
	printed := run("etcd", "--version")
	versions := regexp.MustCompile(`^etcd Version: (\S+)\nKeelson Version: (\S+)\n`).FindStringSubmatch(printed)
	if versions == nil {
		t.Fatalf("etcd --version prints %q", printed)
	}
	for _, pair := range [][2]string{
		{filepath.Base(folder), fmt.Sprintf("etcd-v%s-linux-%s", versions[1], architecture)},
		{filepath.Base(file), fmt.Sprintf("keelson-%s-linux-%s.tar.gz", versions[2], architecture)},
		{run("keelson", "--version"), "Keelson Version: " + versions[2]},
		{run("etcdctl", "version"), "etcdctl version: " + versions[1]},
		{run("etcdutl", "version"), "etcdutl version: " + versions[1]},
	} {
		if got, _, _ := strings.Cut(pair[0], "\n"); got != pair[1] {
			t.Errorf("found %q, expected %q", got, pair[1])
		}
	}

	server := harness.MustValue(elf.Open(filepath.Join(folder, "etcd")))(t)
	defer server.Close()
	packaging.ExpectHardened(t, server, map[string]bool{"static linking": !packaging.HasSegment(server, elf.PT_INTERP, 0)})
	checkComponents(t, folder)
	return folder
}

// checkComponents expects the main libraries and all Go modules in the SBOM, and a licence for each.
func checkComponents(t *testing.T, folder string) {
	sbom := readBOM(t, folder)
	versions := map[string]string{}
	licences := []string{"../LICENSE", "go/LICENSE", "debian/common-licenses/LGPL-2.1"}
	for _, component := range sbom.Components {
		versions[component.Name] = component.Version
		if strings.HasPrefix(component.Purl, "pkg:deb/") {
			licences = append(licences, "debian/"+component.Name+".copyright")
		}
	}
	for _, name := range []string{"debian", "libc6-dev", "libssl-dev", "libgrpc-dev", "libpq-dev", "libmariadb-dev",
		"libsqlite3-dev", "libcurl4-openssl-dev", "libjemalloc-dev", "libjs-chart.js", "stdlib"} {
		if versions[name] == "" {
			t.Errorf("the SBOM lacks %s", name)
		}
	}
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		info := harness.MustValue(buildinfo.ReadFile(filepath.Join(folder, tool)))(t)
		for _, module := range append(info.Deps, &info.Main) {
			licences = append(licences, module.Path)
			if versions[module.Path] != module.Version {
				t.Errorf("%s has %s %s, and the SBOM %q", tool, module.Path, module.Version, versions[module.Path])
			}
		}
	}
	for _, name := range licences {
		if _, err := os.Stat(filepath.Join(folder, "licenses", name)); err != nil {
			t.Error(err)
		}
	}
}
