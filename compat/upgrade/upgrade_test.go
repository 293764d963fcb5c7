package upgrade

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"keelson/compat/cluster"
	"keelson/compat/harness"
)

const (
	loadKeys = "prefixes: [put/, count/, leased/]"
	timeout  = harness.Timeout
)

// An upgrade gives no reason for any of these.
var falseWarnings = []string{"has different data", "lacks writes that its backup has", "bumped the revision", "is read-only"}

var previousBinary = sync.OnceValues(PreviousBinary)

func TestMain(m *testing.M) { harness.Main(m) }

func TestNative(t *testing.T)            { rollingUpgrade(t, harness.Native, 3, false) }
func TestNativeEncrypted(t *testing.T)   { rollingUpgrade(t, harness.Native, 3, true) }
func TestPostgresEncrypted(t *testing.T) { rollingUpgrade(t, harness.Postgres, 2, true) }
func TestMySQLEncrypted(t *testing.T)    { rollingUpgrade(t, harness.MySQL, 2, true) }

func TestRollbackAfterAPowerCut(t *testing.T) {
	cluster.CutPower(t, harness.Native, harness.MustValue(previousBinary())(t))
}

// delaySyncs makes a member's disk slow, and then stalls it for longer than a leader waits before it hands over.
func delaySyncs(t *testing.T, s *harness.Server, check func()) {
	t.Helper()
	harness.Must(t, s.BreakDisk(harness.DiskFault{Call: "sync", Delay: 100 * time.Millisecond}))
	check()
	harness.Must(t, s.BreakDisk(harness.DiskFault{Call: "sync", Delay: time.Hour}))
	time.Sleep(9 * time.Second)
	s.HealDisk()
	check()
}

// rollingUpgrade replaces one binary at a time under load. While versions are mixed, each of them leads, the key is
// rotated, and an old server restarts, so it has to read everything that the new ones wrote. In the end all roll back.
func rollingUpgrade(t *testing.T, kind harness.Kind, size int, encrypted bool) {
	previous, err := previousBinary()
	harness.Must(t, err)
	current, err := harness.KeelsonBinary()
	harness.Must(t, err)
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, loadKeys, "key1"))
	backups := "--backup-url=" + filepath.Join(t.TempDir(), "backups")
	f := cluster.NewCustom(t, kind, size, func(_ int, s *harness.Server) {
		s.Binary = previous
		harness.Must(t, s.UseFaultyDisk())
		s.Flags = append(s.Flags, backups, "--backup-archive-interval=500ms")
		if encrypted {
			s.Flags = append(s.Flags, "--encryption-config="+config)
		}
	})
	servers := f.Servers()
	useKeys := func(keys ...string) {
		t.Helper()
		if !encrypted {
			return
		}
		harness.Must(t, harness.WriteEncryptionConfig(config, loadKeys, keys...))
		for _, s := range servers {
			harness.Must(t, s.AwaitOnlyKey(keys[0], timeout))
			_, err := s.Encryption("verify")
			harness.Must(t, err)
		}
	}
	useKeys("key1")
	f.UnderLoad(func(check func()) {
		restart := func(s *harness.Server, binary string) {
			t.Helper()
			s.Binary = binary
			harness.Must(t, s.Restart())
			if kind == harness.Native {
				f.MoveLeader(s)
			}
			check()
		}
		last := servers[size-1]
		for _, s := range servers[:size-1] {
			restart(s, current)
			useKeys("key2", "key1")
			if kind == harness.Native {
				delaySyncs(t, s, check) // as the leader
			}
			restart(last, previous)
			if kind == harness.Native {
				delaySyncs(t, s, check) // as a follower of the previous release
			}
		}
		restart(last, current)
		useKeys("key3", "key2", "key1")
		useKeys("key3")
		for _, s := range servers {
			restart(s, current)
		}
		for _, s := range servers {
			restart(s, previous)
		}
	})
	for _, s := range servers {
		for _, warning := range falseWarnings {
			harness.Must(t, harness.Expect(!strings.Contains(s.Log(), warning), "%s logs %q\n%s", s.Name, warning, s.LogTail(4000)))
		}
	}
	// Both releases have written the backups, and both must read them.
	harness.Must(t, harness.WriteEncryptionConfig(config, loadKeys, "key3", "key2", "key1"))
	for _, command := range [][]string{{previous, "backup", "verify"}, {current, "backup", "verify"},
		{current, "restore", "--to=native:" + t.TempDir()}} {
		output, err := exec.Command(command[0], append(command[1:], backups, "--encryption-config="+config)...).CombinedOutput()
		if err != nil {
			t.Errorf("%q: %v\n%s", command, err, output)
		}
	}
}
