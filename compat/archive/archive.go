// Package archive unpacks the release archive, and runs its server on other systems and processors.
package archive

import (
	"os"
	"path/filepath"
	"testing"

	"keelson/compat/harness"
)

func only(t testing.TB, pattern string) string {
	t.Helper()
	found := harness.MustValue(filepath.Glob(pattern))(t)
	if len(found) != 1 {
		t.Fatalf("%s matches %q; run ./dev archive", pattern, found)
	}
	return found[0]
}

// File is the archive that `./dev archive` has built for this architecture.
func File(t testing.TB, architecture string) string {
	t.Helper()
	return only(t, filepath.Join(harness.Root(), "build/package/keelson-*-linux-"+architecture+".tar.gz"))
}

// Unpack returns the archive's folder.
func Unpack(t testing.TB, architecture string) string {
	t.Helper()
	folder := t.TempDir()
	harness.Execute(t, "tar", "--extract", "--file="+File(t, architecture), "--directory="+folder)
	return only(t, folder+"/*")
}

// Host is the root folder of a Debian that has none of the server's libraries but glibc. Its nsswitch.conf names
// modules that it has, and that crash a static program which loads them.
type Host string

// NewHost unpacks a release of Debian, such as "trixie".
func NewHost(t testing.TB, release string) Host {
	t.Helper()
	host := Host(filepath.Join(t.TempDir(), "root"))
	harness.Execute(t, "env", "KEELSON_DEBIAN="+release, filepath.Join(harness.Root(), "deploy/image/fresh_debian"), string(host),
		"--variant=extract", "--include=libnss-myhostname")
	if _, err := os.Stat(host.Path("/lib")); err != nil { // Debian 13's packages rely on this link
		harness.Must(t, os.Symlink("usr/lib", host.Path("/lib")))
	}
	host.Write(t, "/etc/nsswitch.conf", "hosts: myhostname files\npasswd: compat\nservices: hesiod files\n")
	host.Write(t, "/etc/hosts", "127.0.0.1 localhost node1\n")
	host.Write(t, "/etc/resolv.conf", "nameserver 127.0.0.1\n")
	return host
}

// Path is that of one of its files, seen from outside.
func (h Host) Path(name string) string { return filepath.Join(string(h), name) }

// Write creates a file and its folders.
func (h Host) Write(t testing.TB, name, text string) {
	t.Helper()
	harness.Must(t, os.MkdirAll(filepath.Dir(h.Path(name)), 0o755))
	harness.Must(t, os.WriteFile(h.Path(name), []byte(text), 0o644))
}

// Enter returns the words before a command that runs there. It shares the network, the temporary files and the
// working directory, and its mounts end with it.
func (h Host) Enter() []string {
	const script = `for path in /proc /sys /dev "${TMPDIR:-/tmp}" "$PWD"; do mkdir -p "$0$path"; mount --rbind "$path" "$0$path"; done
		exec env -u SSL_CERT_FILE -u SSL_CERT_DIR -u AWS_CA_BUNDLE unshare --root="$0" --wd="$PWD" "$@"`
	return []string{"unshare", "--mount", "sh", "-ec", script, string(h)}
}
