// Checks what a security team and a release manager look for in the image.

package packaging

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func (i image) has(name string) bool {
	_, err := os.Stat(filepath.Join(i.root, name))
	return err == nil
}

func review(t *testing.T, built image) {
	for _, name := range []string{"etc/apt", "etc/hostname", "etc/resolv.conf", "var/cache", "var/lib/apt", "var/log"} {
		if built.has(name) {
			t.Errorf("it has the builder's /%s", name)
		}
	}
	if release := harness.Execute(t, "cat", filepath.Join(built.root, "etc/os-release")); !strings.Contains(release, "ID=debian") {
		t.Errorf("its release is %q", release)
	}
	listed := harness.Execute(t, "dpkg-query", "--admindir="+filepath.Join(built.root, "var/lib/dpkg"), "--show")
	for _, entry := range harness.MustValue(os.ReadDir(filepath.Join(built.root, "usr/share/doc")))(t) {
		if !regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(entry.Name()) + `(:\w+)?\t\d`).MatchString(listed) {
			t.Errorf("its package list lacks %s", entry.Name())
		}
	}
	for _, name := range []string{"doc/libc6/copyright", "common-licenses/LGPL-2.1", "common-licenses/GPL-3", "common-licenses/Apache-2.0"} {
		if !built.has("usr/share/" + name) {
			t.Errorf("it lacks /usr/share/%s", name)
		}
	}
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		info := harness.MustValue(buildinfo.ReadFile(filepath.Join(built.root, "usr/local/bin", tool)))(t)
		for _, module := range append(info.Deps, &info.Main) {
			if !built.has("usr/local/share/licenses/" + module.Path) {
				t.Errorf("it lacks the licence of %s, which is in %s", module.Path, tool)
			}
		}
	}
}

// checkVersion expects the server's version in the package, the image's name, the chart and the changelog.
func checkVersion(t *testing.T, deb string, built image) {
	printed := built.run(t, "--version")
	match := regexp.MustCompile(`^Keelson Version: (\S+)\n.*\nGit SHA: [0-9a-f]{12}(-dirty)?\n`).FindStringSubmatch(printed)
	if match == nil {
		t.Fatalf("--version prints %q", printed)
	}
	version := regexp.QuoteMeta(match[1])
	for pattern, text := range map[string]string{
		`^` + version + `-\d+\n`:                                    harness.Execute(t, "dpkg-deb", "--field", deb, "Version"),
		`^localhost/keelson:` + version + `$`:                       built.name,
		`\nversion: ` + version + `\nappVersion: ` + version + `\n`: harness.Execute(t, "cat", filepath.Join(harness.Root(), "deploy/helm/keelson/Chart.yaml")),
		`^## ` + version + `\s`:                                     harness.Execute(t, "grep", "--max-count=1", `^## [0-9]`, filepath.Join(harness.Root(), "CHANGELOG.md")),
	} {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("%q does not match %s", text, pattern)
		}
	}
}
