package packaging

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// build has CPack make a package of the built server.
func build(t *testing.T, release int) string {
	t.Helper()
	folder, config := t.TempDir(), filepath.Join(harness.BuildFolder(), "CPackConfig.cmake")
	harness.Execute(t, "cpack", "--config", config, "-B", folder, "-D", fmt.Sprintf("CPACK_DEBIAN_PACKAGE_RELEASE=%d", release))
	found, err := filepath.Glob(filepath.Join(folder, "*.deb"))
	if err != nil || len(found) != 1 {
		t.Fatalf("CPack made %q, %v", found, err)
	}
	return found[0]
}

func TestPackage(t *testing.T) {
	first, second := build(t, 1), build(t, 2)
	t.Run("prefix", func(t *testing.T) { comparePrefix(t, first) })
	t.Run("hardening", func(t *testing.T) { checkHardening(t, first) })
	t.Run("life", func(t *testing.T) { live(t, first, second) })
}

// live does what an administrator does: installs, configures, uses, upgrades, removes and purges.
func live(t *testing.T, first, second string) {
	m := newMachine(t)
	m.install(first)
	if asked := m.asked(); asked != "daemon-reload, start keelson.service" {
		t.Errorf("at the installation systemd was asked for %q", asked)
	}
	for name, want := range map[string]string{"/var/lib/keelson": "keelson:keelson:700", "/etc/default/keelson": "root:root:640"} {
		if got := m.owner(name); got != want {
			t.Errorf("%s is %s, expected %s", name, got, want)
		}
	}
	complete := ". /usr/share/bash-completion/completions/keelson; COMP_WORDS=(keelson --backend s); COMP_CWORD=2; " +
		"_keelson; echo ${COMPREPLY[*]}"
	if offered := m.run("bash", "-c", complete); offered != "sqlite\n" {
		t.Errorf("bash offers %q", offered)
	}
	client := configure(t, m)
	use(t, m, func() {
		_, err := client.Put(t.Context(), "kept", "over the upgrade")
		harness.Must(t, err)
	})

	m.install(second)
	if asked := m.asked(); asked != "daemon-reload, restart keelson.service" {
		t.Errorf("at the upgrade systemd was asked for %q", asked)
	}
	if version := m.run("dpkg-query", "--show", "--showformat=${Version}", "keelson"); !strings.HasSuffix(version, "-2") {
		t.Fatalf("version %s is installed", version)
	}
	use(t, m, func() {
		answer, err := client.Get(t.Context(), "kept")
		harness.Must(t, err)
		if len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != "over the upgrade" {
			t.Errorf("the upgraded server has %v", answer.Kvs)
		}
	})
	remove(t, m, second)
}

// configure gives the service free ports, in the file that is meant for that, and a client.
func configure(t *testing.T, m *machine) *clientv3.Client {
	t.Helper()
	var urls []any
	for range 2 {
		port, err := harness.FreePort()
		harness.Must(t, err)
		urls = append(urls, fmt.Sprintf("http://127.0.0.1:%d", port))
	}
	settings := fmt.Sprintf(`ETCD_LISTEN_CLIENT_URLS="%[1]s"
ETCD_ADVERTISE_CLIENT_URLS="%[1]s"
ETCD_LISTEN_PEER_URLS="%[2]s"
DAEMON_ARGS="--log-level=info --max-txn-ops=200"
`, urls...)
	m.write("/etc/default/keelson", m.read("/etc/default/keelson")+settings, 0o640)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{urls[0].(string)}, DialTimeout: 10 * time.Second,
		Context: context.Background()})
	harness.Must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// use runs the service meanwhile.
func use(t *testing.T, m *machine, do func()) {
	t.Helper()
	daemon, err := m.start()
	harness.Must(t, err)
	defer daemon.Kill()
	do()
	harness.Must(t, daemon.Stop(20*time.Second))
	if !m.has("/var/lib/keelson/default/member/wal") {
		t.Error("its data is elsewhere")
	}
}

// remove takes the package away, and keeps the data unless the administrator has asked a purge to delete it.
func remove(t *testing.T, m *machine, again string) {
	t.Helper()
	m.run("apt-get", "remove", "--yes", "keelson")
	if asked := m.asked(); asked != "stop keelson.service, daemon-reload" {
		t.Errorf("at the removal systemd was asked for %q", asked)
	}
	const data, settings = "/var/lib/keelson/default/member", "/etc/default/keelson"
	if !m.has(data) || !m.has(settings) {
		t.Fatal("removed with the package: the data or its settings")
	}
	// What an installation of 0.6.0 leaves if nobody is asked.
	m.run("sh", "-c", `printf 'keelson keelson/remove_data %s\n' 'boolean true' 'seen false' | debconf-set-selections`)
	m.run("apt-get", "purge", "--yes", "keelson")
	if !m.has(data) || m.has(settings) {
		t.Error("purged without the administrator's word: the data; or not purged: the settings")
	}
	m.install(again)
	m.run("sh", "-c", "echo keelson keelson/remove_data boolean true | debconf-set-selections")
	m.run("apt-get", "purge", "--yes", "keelson")
	for _, name := range []string{"/var/lib/keelson", settings, "/usr/share/doc/keelson", "/etc/systemd/system/multi-user.target.wants/keelson.service"} {
		if m.has(name) {
			t.Errorf("%s is left behind", name)
		}
	}
}

// comparePrefix has `cmake --install` put under a prefix what the package holds, with places of its own.
func comparePrefix(t *testing.T, file string) {
	t.Helper()
	prefix := t.TempDir()
	harness.Execute(t, "cmake", "--install", harness.BuildFolder(), "--prefix", prefix)
	var installed []string
	harness.Must(t, filepath.WalkDir(prefix, func(path string, entry os.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			installed = append(installed, strings.TrimPrefix(path, prefix))
		}
		return err
	}))
	listed, err := exec.Command("dpkg-deb", "--fsys-tarfile", file).Output()
	harness.Must(t, err)
	command := exec.Command("tar", "--list")
	command.Stdin = strings.NewReader(string(listed))
	names, err := command.Output()
	harness.Must(t, err)
	var packed []string
	for name := range strings.FieldsSeq(string(names)) {
		if !strings.HasSuffix(name, "/") {
			name = strings.TrimPrefix(strings.TrimPrefix(name, "."), "/usr")
			packed = append(packed, strings.Replace(name, "zsh/vendor-completions", "zsh/site-functions", 1))
		}
	}
	slices.Sort(installed)
	slices.Sort(packed)
	if !slices.Equal(installed, packed) {
		t.Errorf("installed are\n%q\npacked are\n%q", installed, packed)
	}
	for _, name := range []string{"/lib/systemd/system/keelson.service", "/share/man/man1/keelson.1.gz", "/etc/default/keelson"} {
		if !slices.Contains(installed, name) {
			t.Errorf("%s is not there", name)
		}
	}
	service, err := os.ReadFile(filepath.Join(prefix, "lib/systemd/system/keelson.service"))
	harness.Must(t, err)
	for _, place := range []string{"ExecStart=" + prefix + "/bin/keelson ", "EnvironmentFile=-" + prefix + "/etc/default/keelson\n"} {
		if !strings.Contains(string(service), place) {
			t.Errorf("the unit lacks %s", place)
		}
	}
}
