package figures

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"keelson/compat/harness"
)

func TestParseDiskstats(t *testing.T) {
	const text = `   7       0 loop0 3137 2450 518460 203 2008 6559 1621116 27124 0 2880 28750 0 0 0 0 825 1422
 259       0 nvme0n1 11 12 13 14 15 16 6160843200 18 0 20 21 22 23 24 25 26 27
 259       1 nvme0n1p1 1 2 3 4 5 6 7 8 9 10 11
 259       2 cut 1 2 3
 259       3 damaged 1 2 3 4 5 6 x 8 9 10 11
`
	for minor, want := range []DeviceStats{{"nvme0n1", 6160843200 * 512}, {"nvme0n1p1", 7 * 512}, {}, {}} {
		got, err := parseDiskstats(text, 259, uint32(minor))
		if got != want || (err != nil) != (want.Name == "") {
			t.Errorf("259:%d: got %+v and error %v, want %+v", minor, got, err, want)
		}
	}
	if _, err := parseDiskstats(text, 0, 27); err == nil || !strings.Contains(err.Error(), "0:27 is not in /proc/diskstats") {
		t.Errorf("a file system without a device: error %v", err)
	}
}

func TestCPUTimeAgreesWithGetrusage(t *testing.T) {
	own := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := own()
	for before < 100*time.Millisecond {
		before = own()
	}
	got, err := CPUTime([]int{os.Getpid()})
	const tick = 20 * time.Millisecond
	if after := own(); err != nil || got < before-tick || got > after+tick {
		t.Errorf("got %v and error %v, want %v to %v", got, err, before, after)
	}
}

func TestTreeUsageHasRunningAndEndedDescendants(t *testing.T) {
	const spinOneSecond = `(ulimit -t 1; while :; do :; done)`
	parent := exec.Command("sh", "-c", spinOneSecond+"; sh -c '"+spinOneSecond+"; echo spun; read line'; exit")
	input := harness.MustValue(parent.StdinPipe())(t)
	output := harness.MustValue(parent.StdoutPipe())(t)
	harness.Must(t, parent.Start())
	harness.MustValue(output.Read(make([]byte, 16)))(t)
	if usage, err := TreeUsage(parent.Process.Pid); err != nil || usage.CPU < 1800*time.Millisecond || usage.MemoryBytes == 0 {
		t.Errorf("got %+v and error %v, want two seconds", usage, err)
	}
	harness.Must(t, input.Close())
	_ = parent.Wait() // with the status of read
	if _, err := TreeUsage(parent.Process.Pid); err == nil {
		t.Error("a process that has ended has no usage")
	}
}
