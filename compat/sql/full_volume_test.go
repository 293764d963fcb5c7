package sql

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// onVolume is a server whose SQLite file is alone on a tmpfs.
type onVolume struct {
	*harness.Server
	t      *testing.T
	volume *harness.Volume
	client *clientv3.Client
}

// startOnVolume takes a size in MiB. With 0, the file system reports no size and has no limit.
func startOnVolume(t *testing.T, size int64, flags ...string) *onVolume {
	s := &onVolume{t: t, Server: harness.PrepareForTest(t, harness.Options{Kind: harness.SQLite, Flags: flags})}
	s.volume = harness.MountVolume(t, filepath.Join(s.Dir, "volume"), size<<20)
	s.DataDir = filepath.Join(s.volume.Path, "data")
	s.start()
	return s
}

func (s *onVolume) start() {
	harness.Must(s.t, s.Start())
	s.client = harness.Connect(s.t, s.Server)
}

// put writes `count` keys with a name of `keyBytes`, in one transaction.
func (s *onVolume) put(prefix string, count, keyBytes, valueBytes int) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), harness.Timeout)
	defer cancel()
	var puts []clientv3.Op
	for i := range count {
		puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s/%0*d", prefix, keyBytes, i), strings.Repeat("v", valueBytes)))
	}
	_, err := s.client.Txn(ctx).Then(puts...).Commit()
	return err
}

// fill writes until each writer gets NOSPACE. Of many at once, the log may refuse some before the alarm.
func (s *onVolume) fill(writers, count, keyBytes, valueBytes int) {
	errs := make([]error, writers)
	var group sync.WaitGroup
	for writer := range writers {
		group.Go(func() {
			for i := 0; errs[writer] == nil || writers > 1 && errors.Is(errs[writer], rpctypes.ErrNoLeader) && i < 1000; i++ {
				errs[writer] = s.put(fmt.Sprintf("/old/%d/%d", writer, i), count, keyBytes, valueBytes)
			}
		})
	}
	group.Wait()
	for _, err := range errs {
		harness.Must(s.t, harness.Expect(errors.Is(err, rpctypes.ErrNoSpace), "a write fails with %v", err))
	}
}

// expectRecovery deletes and compacts once. Nobody has to defragment or to disarm the alarm.
func (s *onVolume) expectRecovery() {
	deleted := harness.MustValue(s.client.Delete(s.t.Context(), "/old/", clientv3.WithPrefix()))(s.t)
	harness.MustValue(s.client.Compact(s.t.Context(), deleted.Header.Revision))(s.t)
	harness.Must(s.t, harness.Poll(harness.Timeout, func() error { return s.put("/new", 10, 10, 100_000) }))
	harness.MustValue(s.client.Defragment(s.t.Context(), s.ClientURL))(s.t)
}

// On a volume that the store had filled, deletes failed too, and the server did not start again.
func TestSQLiteRecoversFromFillingItsVolume(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "all: true", "key"))
	for _, c := range []struct {
		name                                 string
		size                                 int64
		writers, count, keyBytes, valueBytes int
		restart                              bool
		flags                                []string
	}{
		{"large values", 80, 1, 1, 10, 200_000, false, nil},
		{"a tiny volume", 12, 1, 1, 10, 50_000, true, nil},
		{"values that do not fit before the alarm", 20, 1, 1, 10, 1_400_000, false, nil},
		{"long keys", 100, 1, 100, 1000, 0, false, nil},
		{"many writers", 100, 64, 1, 10, 1_400_000, false, nil},
		{"encryption", 80, 1, 100, 10, 2100, true, []string{"--encryption-config=" + keys}},
		// The value cache file grows only while more than 256 MiB are free.
		{"evicted values", 320, 1, 10, 10, 100_000, true, []string{"--value-cache-bytes=1048576"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := startOnVolume(t, c.size, c.flags...)
			s.fill(c.writers, c.count, c.keyBytes, c.valueBytes)
			harness.Must(t, s.AwaitLog("the disk is almost full", harness.Timeout))
			if c.restart {
				s.Kill()
				s.start()
			}
			s.expectRecovery()
		})
	}
}

func TestSQLiteRecoversOnAVolumeThatAnotherProgramHasFilled(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		t.Run(fmt.Sprint("stopped=", stopped), func(t *testing.T) {
			s := startOnVolume(t, 200)
			for i := range 20 {
				harness.Must(t, s.put(fmt.Sprint("/old/first/", i), 100, 10, 10_000))
			}
			if stopped {
				harness.Must(t, s.Stop())
			}
			harness.Must(t, s.volume.Fill())
			if stopped {
				s.start()
			}
			s.fill(1, 1, 10, 200_000)
			harness.Must(t, s.volume.Fill())
			s.expectRecovery()
		})
	}
}

// A rotation ends with a copy of the database in the WAL. Its attempts filled the volume, and held off all checkpoints.
func TestSQLiteServesWhileAKeyRotationLacksRoom(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "all: true", "key"))
	s := startOnVolume(t, 110, "--encryption-config="+keys)
	for i := range 50 {
		harness.Must(t, s.put(fmt.Sprint("/old/", i), 10, 10, 100_000))
	}
	harness.MustValue(s.Encryption("rotate"))(t)
	harness.Must(t, s.AwaitLog("no room for a copy of the database", harness.Timeout))
	harness.Must(t, s.put("/new", 1, 10, 10))
	deleted := harness.MustValue(s.client.Delete(t.Context(), "/old/", clientv3.WithPrefix()))(t)
	harness.MustValue(s.client.Compact(t.Context(), deleted.Header.Revision, clientv3.WithCompactPhysical()))(t)
	for range 5 { // makes a checkpoint due
		harness.Must(t, s.put("/new", 10, 10, 100_000))
	}
	harness.Must(t, s.AwaitOnlyKey("key", harness.Timeout))
}

// An earlier release has left no reserve.
func TestSQLiteStartsOnAFullVolumeWithoutAReserve(t *testing.T) {
	s := startOnVolume(t, 100)
	for i := range 20 {
		harness.Must(t, s.put(fmt.Sprint("/old/", i), 100, 10, 10_000))
	}
	s.Kill()
	harness.Must(t, os.Remove(filepath.Join(s.DataDir, "keelson.sqlite.reserve")))
	harness.Must(t, s.volume.Fill())
	s.start()
	found := harness.MustValue(s.client.Get(t.Context(), "/old/", clientv3.WithPrefix(), clientv3.WithCountOnly()))(t)
	harness.Must(t, harness.Expect(found.Count == 2000, "%d keys are left", found.Count))
	harness.Must(t, s.volume.Free())
	s.expectRecovery()
}

func TestSQLiteRaisesNoAlarmWhileThereIsRoom(t *testing.T) {
	for _, size := range []int64{0, 100} {
		t.Run(fmt.Sprint(size, " MiB"), func(t *testing.T) {
			s := startOnVolume(t, size)
			for range 15 { // more than the volume holds
				for range 10 {
					harness.Must(t, s.put("/key", 10, 10, 100_000))
				}
				now := harness.MustValue(s.client.Get(t.Context(), "none"))(t)
				harness.MustValue(s.client.Compact(t.Context(), now.Header.Revision, clientv3.WithCompactPhysical()))(t)
				harness.MustValue(s.client.Defragment(t.Context(), s.ClientURL))(t)
			}
			harness.Must(t, harness.Expect(!strings.Contains(s.Log(), "NOSPACE"), "an alarm:\n%s", s.LogTail(2000)))
		})
	}
}
