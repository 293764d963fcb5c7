package archive

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// TestUnderSystemd follows docs/operating/installation.md on a booted Debian, so the server has every restriction of its unit.
func TestUnderSystemd(t *testing.T) {
	t.Parallel()
	host, archive := Boot(t), File(t, runtime.GOARCH)
	harness.Execute(t, "cp", archive, filepath.Join(filepath.Dir(archive), "SHA256SUMS"), host.Path("/root"))
	install := strings.Join(harness.DocumentedCommands(t, "installation.md", "Release archive"), "\n")
	host.Run(strings.ReplaceAll(install, "keelson-VERSION-linux-amd64", strings.TrimSuffix(filepath.Base(archive), ".tar.gz")))
	expect := func(script, want string) {
		t.Helper()
		if got := host.Run(script); !strings.Contains(got, want) {
			t.Fatalf("%s prints no %q, but\n%s\nThe journal has\n%s", script, want, got, host.Run("journalctl -u keelson"))
		}
	}
	const pid = "$(systemctl show --property=MainPID --value keelson)"

	// The unit has waited for readiness.
	expect("etcdctl put key value", "OK")
	expect("cat /proc/"+pid+"/status", "\nSeccomp:\t2\n")
	host.Run("awk '/^Max open files/ { exit $4 <= 1024 }' /proc/" + pid + "/limits") // systemd's soft limit
	expect("ps -L -o comm "+pid, "jemalloc_bg_thd")

	host.Run("kill -SEGV " + pid)
	harness.Eventually(t, func() error { return host.Try("journalctl -u keelson | grep 'Scheduled restart job'") })
	host.Run("systemctl start keelson") // waits for that job
	expect("etcdctl get key", "value")
	expect("journalctl -u keelson", "crashed with SIGSEGV")
	expect("journalctl -u keelson", " keelson::")

	for _, backend := range []harness.Kind{harness.Native, harness.SQLite} {
		state := "/var/lib/keelson/" + string(backend)
		host.Write(t, "/etc/default/keelson", "ETCD_LOG_OUTPUTS=systemd/journal\nETCD_DATA_DIR="+state+"\n"+
			"DAEMON_ARGS=--backend="+string(backend)+" --backup-url="+state+"-backups\n")
		host.Run("systemctl restart keelson && etcdctl put key value && etcdctl defrag && keelson backup now")
		expect("keelson backup list --backup-url="+state+"-backups", "full")
		expect("journalctl -t keelson _TRANSPORT=journal _PID="+pid, "ready to serve client requests")
	}
	host.Run("systemctl stop keelson")
	expect("systemctl show --property=Result keelson", "Result=success")
}
