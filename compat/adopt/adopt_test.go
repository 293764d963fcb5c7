package adopt

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"keelson/compat/harness"
)

var seedsFlag = flag.Int("seeds", 0, "directories (default 20; KEELSON_PROVE raises it)")

func seeds() int {
	switch {
	case *seedsFlag > 0:
		return *seedsFlag
	case harness.Proving():
		return 200
	}
	return 20
}

// program makes a server that is stopped another program's on the same directory and addresses.
func program(t *testing.T, server *harness.Server, kind harness.Kind, tool string) {
	t.Helper()
	server.Kind, server.Binary = kind, ""
	var err error
	if kind == harness.Etcd {
		server.Binary, err = harness.Tool(tool)
	} else {
		server.Binary, err = harness.KeelsonBinary()
	}
	harness.Must(t, err)
}

// TestDirectories has them take turns: etcd, Keelson, etcd, Keelson.
func TestDirectories(t *testing.T) {
	first := harness.Seed(t)
	for i := range seeds() {
		seed := first + uint64(i)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			turns(t, seed)
		})
	}
}

func turns(t *testing.T, seed uint64) {
	s := newStory(seed)
	server, err := harness.Prepare(harness.Options{Kind: harness.Etcd, Dir: t.TempDir()})
	harness.Must(t, err)
	t.Cleanup(func() {
		server.Kill()
		if t.Failed() {
			t.Logf("KEELSON_SEED=%d; end of the log:\n%s", seed, server.LogTail(3000))
		}
	})
	server.Flags = []string{
		"--unsafe-no-fsync", // what is killed here is a process, not the machine
		fmt.Sprintf("--snapshot-count=%d", []int{7, 60, 10000}[s.random.IntN(3)]),
		fmt.Sprintf("--backend-batch-interval=%dms", []int{1, 100, 10000}[s.random.IntN(3)]),
	}
	if s.random.IntN(4) == 0 {
		server.Flags = append(server.Flags, "--wal-dir="+filepath.Join(server.Dir, "log"))
	}
	// A directory can go on to a later version of etcd, and not back.
	versions := [][2]string{{"etcd", "etcd"}, {"etcd-3.6", "etcd-3.6"}, {"etcd-3.6", "etcd"}}[s.random.IntN(3)]
	for turn, tool := range []string{versions[0], "", versions[1], ""} {
		kind := harness.Etcd
		if tool == "" {
			kind = harness.Native
		}
		program(t, server, kind, tool)
		if err := s.turn(server); err != nil {
			t.Fatalf("turn %d, %s %s: %v", turn+1, kind, tool, err)
		}
	}
}

// turn is one program's time with the directory, up to its stop or its death.
func (s *story) turn(server *harness.Server) error {
	if err := server.Start(); err != nil {
		return err
	}
	s.serves = server.Kind
	client, err := server.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	if err := s.check(server, client); err != nil {
		return err
	}
	if err := s.load(client, 30+s.random.IntN(80)); err != nil {
		return err
	}
	if s.random.IntN(3) == 0 {
		if err := defragment(server, client); err != nil {
			return err
		}
	}
	if err := s.rest(server); err != nil {
		return err
	}
	if s.random.IntN(5) == 0 {
		if err := s.alarm(server); err != nil {
			return err
		}
	}
	if s.random.IntN(2) == 0 {
		return server.Stop()
	}
	if s.alarmed {
		server.Kill()
		return nil
	}
	// Killed while it is written to; what was acknowledged has to be there.
	wait := time.Duration(s.random.IntN(120)) * time.Millisecond
	ended := make(chan error)
	go func() {
		for {
			if err := s.put(client); err != nil {
				ended <- err
				return
			}
		}
	}()
	time.Sleep(wait)
	server.Kill()
	client.Close()
	<-ended
	return nil
}
