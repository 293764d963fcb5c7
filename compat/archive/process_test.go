// What differs between a static and a dynamic process, and what an operator sees of it.

package archive

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

// startInstalled runs the archive's server under one of its names.
func startInstalled(t *testing.T, name string, options harness.Options) *harness.Server {
	options.Kind, options.Binary = harness.Native, filepath.Join(Unpack(t, runtime.GOARCH), name)
	return harness.Start(t, options)
}

// The allocator's thread got an executable stack. The unit forbids that, so freed memory was never returned under it.
func TestNoMemoryIsWritableAndExecutable(t *testing.T) {
	t.Parallel()
	process := fmt.Sprint("/proc/", startInstalled(t, "etcd", harness.Options{}).Pid())
	if maps := string(harness.MustValue(os.ReadFile(process + "/maps"))(t)); strings.Contains(maps, " rwx") {
		t.Errorf("the server has\n%s", maps)
	}
	if threads := harness.Execute(t, "ps", "-L", "-o", "comm", filepath.Base(process)); !strings.Contains(threads, "jemalloc_bg_thd") {
		t.Errorf("the allocator has no thread among\n%s", threads)
	}
}

// libcurl was built to use select(), which cannot wait for a descriptor above 1023.
func TestS3WithHighDescriptors(t *testing.T) {
	t.Parallel()
	s3 := httptest.NewServer(http.HandlerFunc(listEmptyBucket))
	defer s3.Close()
	const script = `ulimit -n 2048; for fd in {3..1100}; do eval "exec $fd</dev/null"; done; env "$@" 2>&1 || true`
	command := append([]string{"bash", "-ec", script, "bash"}, (&harness.S3{}).Env()...)
	out := harness.Execute(t, append(command, filepath.Join(Unpack(t, runtime.GOARCH), "keelson"), "backup", "list",
		"--backup-url=s3://backups/?endpoint="+s3.URL)...)
	if !strings.Contains(out, "found no backups") {
		t.Errorf("it prints %s", out)
	}
}

func TestACrashCanBeRead(t *testing.T) {
	t.Parallel()
	report := readCrashReport(t, runtime.GOARCH, filepath.Join(Unpack(t, runtime.GOARCH), "etcd"))
	if !regexp.MustCompile(`(?s) in thread etcd\n.* keelson::main::`).MatchString(report) {
		t.Errorf("the log is\n%s", report)
	}
}

// readCrashReport crashes a server, follows docs/operating/diagnostics.md, and returns the server's log. Under qemu-user the
// report names no functions, because /proc shows no emulated code as executable.
func readCrashReport(t *testing.T, architecture, program string, emulator ...string) string {
	server := harness.Start(t, harness.Options{Kind: harness.Native, Binary: program,
		Before: append([]string{"prlimit", "--core=0"}, emulator...)})
	harness.MustValue(harness.Connect(t, server).Put(t.Context(), "secret key", "secret value"))(t)
	harness.Must(t, syscall.Tgkill(server.Pid(), server.Pid(), syscall.SIGSEGV))
	<-server.Exited()
	report := server.Log()
	server.Kill()
	expected := regexp.MustCompile(`\nkeelson \S+ \(commit \S+\) crashed with SIGSEGV in thread `)
	if !expected.MatchString(report) || strings.Contains(report, "secret") {
		t.Fatalf("the log is\n%s", report)
	}

	release := strings.TrimSuffix(File(t, architecture), ".tar.gz")
	places := strings.NewReplacer("keelson-VERSION-linux-amd64", release, "crash.txt", harness.TempFile(t, "crash.txt", report))
	script := places.Replace(harness.DocumentedCommands(t, "diagnostics.md", "Files and lines")[0])
	if lines := harness.Execute(t, "bash", "-eo", "pipefail", "-c", script); !regexp.MustCompile(`shim/main/main\.cc:[1-9]`).MatchString(lines) {
		t.Errorf("%s prints\n%s", script, lines)
	}
	return report
}

// The kernel drops the signals that process 1 sends itself, so it served for another 3 s, until the report's timer ended it.
func TestACrashEndsProcess1ByItself(t *testing.T) {
	t.Parallel()
	withoutTheTimer := []string{"env", "--block-signal=ALRM"}
	asProcess1 := []string{"prlimit", "--core=0", "unshare", "--pid", "--kill-child", "--mount-proc"}
	server := startInstalled(t, "etcd", harness.Options{Before: append(asProcess1, withoutTheTimer...)})
	harness.Execute(t, "pkill", "-ABRT", "--parent", fmt.Sprint(server.Pid()))
	select {
	case <-server.Exited():
	case <-time.After(harness.Timeout):
		t.Fatalf("it goes on after\n%s", server.Log())
	}
	if ending := server.Ending(); !strings.Contains(ending, "segmentation fault") || !strings.Contains(server.Log(), "crashed with SIGABRT") {
		t.Errorf("it ends with %s, and logs\n%s", ending, server.Log())
	}
	server.Kill()
}

func TestTheJournalHasTheNameOfTheProgram(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"etcd", "keelson"} {
		socket := filepath.Join(harness.MustValue(os.MkdirTemp("", "journal"))(t), "socket") // its path must be short
		defer os.RemoveAll(filepath.Dir(socket))
		journal := harness.MustValue(net.ListenPacket("unixgram", socket))(t)
		defer journal.Close()
		const script = `mount -t tmpfs tmpfs /run; mkdir -p /run/systemd/journal; ln -s "$0" /run/systemd/journal/socket; exec "$@"`
		startInstalled(t, name, harness.Options{Before: []string{"unshare", "--mount", "sh", "-ec", script, socket},
			Env: []string{"ETCD_LOG_OUTPUTS=stderr,systemd/journal"}})

		entry := make([]byte, 1<<16)
		harness.Must(t, journal.SetReadDeadline(time.Now().Add(harness.Timeout)))
		size, _, err := journal.ReadFrom(entry)
		harness.Must(t, err)
		if !strings.Contains(string(entry[:size]), "\nSYSLOG_IDENTIFIER="+name+"\n") {
			t.Errorf("as %s, it sends %s", name, entry[:size])
		}
	}
}

// systemd 239 does not know clone3, and so answers it with the unit's error. After EPERM, no thread could start.
func TestTheUnitOnAnOldSystemd(t *testing.T) {
	t.Parallel()
	unit := harness.MustValue(os.ReadFile(filepath.Join(Unpack(t, runtime.GOARCH), "keelson.service")))(t)
	setting := regexp.MustCompile(`(?m)^SystemCallErrorNumber=(\w+)$`).FindSubmatch(unit)
	if setting == nil {
		t.Fatal("a filtered system call kills the server")
	}
	filter := []string{"strace", "--daemonize", "--follow-forks", "--output=/dev/null", "--trace=clone3",
		"--inject=clone3:error=" + string(setting[1])}
	putAndGet(t, startInstalled(t, "keelson", harness.Options{Before: filter}))
}
