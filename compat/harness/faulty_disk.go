package harness

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// DiskFault is what happens to the reads or the syncs of a server.
type DiskFault struct {
	Call  string        // "read" or "sync"
	Path  string        // only of files whose path contains this
	Delay time.Duration // in steps of 10 ms; HealDisk cuts it short
	Error syscall.Errno
	Once  bool // only the next such call
}

// UseFaultyDisk preloads a library that applies a DiskFault. Call it before Start. Unlike strace, the library does not
// slow the other system calls, and works under LeakSanitizer. The static server of the sandbox loads no library, so
// there seccomp intercepts the calls.
func (s *Server) UseFaultyDisk() error {
	if isInSandbox(s.Binary) {
		interceptor, err := buildInterceptor(s.Dir)
		s.Env = append(s.Env, "KEELSON_INTERCEPTOR="+interceptor, "KEELSON_STATIC_DISK_RULE="+s.diskRule())
		return err
	}
	library := filepath.Join(s.Dir, "faulty_disk.so")
	source := filepath.Join(Root(), "compat", "harness", "testdata", "faulty_disk.c")
	if output, err := exec.Command("cc", "-shared", "-fPIC", "-o", library, source).CombinedOutput(); err != nil {
		return fmt.Errorf("harness: cc: %w\n%s", err, output)
	}
	s.Env = append(s.Env, "LD_PRELOAD="+library, "KEELSON_DISK_RULE="+s.diskRule())
	return nil
}

// isInSandbox reports whether tests/sandbox/prepare has made this program.
func isInSandbox(binary string) bool {
	_, err := os.Stat(filepath.Join(filepath.Dir(binary), "unit_sandbox"))
	return err == nil
}

func (s *Server) diskRule() string { return filepath.Join(s.Dir, "disk_rule") }

// BreakDisk applies a fault until HealDisk, also across restarts. REQUIRES: UseFaultyDisk.
func (s *Server) BreakDisk(fault DiskFault) error {
	once := 0
	if fault.Once {
		once = 1
	}
	rule := fmt.Appendf(nil, "%s %s %d %d %d", fault.Call, cmp.Or(fault.Path, "/"), fault.Delay.Milliseconds(), fault.Error, once)
	return replaceFile(s.diskRule(), rule)
}

// replaceFile lets a concurrent reader see either the old or the new content.
func replaceFile(path string, content []byte) error {
	if err := os.WriteFile(path+".tmp", content, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".tmp", path)
}

// DiskBroken tells whether a fault applies. One that happens once no longer does when it has happened.
func (s *Server) DiskBroken() bool {
	_, err := os.Stat(s.diskRule())
	return err == nil
}

// HealDisk ends the fault, if there is one.
func (s *Server) HealDisk() { _ = os.Remove(s.diskRule()) }
