package kube

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/cluster"
	"keelson/compat/harness"
)

const (
	allResources = "resources: ['*.*']"
	stepTimeout  = 2 * time.Minute
)

// TestFullDiskWipedMemberAndKeyRotation runs an API server under load on three encrypted members. No acknowledged
// write and no watch event may be lost, and the API server must serve requests after each step.
func TestFullDiskWipedMemberAndKeyRotation(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "encryption.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(config, allResources, "old"))
	f := cluster.NewCustom(t, harness.Native, 3, func(i int, m *harness.Server) {
		m.Flags = append(m.Flags, "--encryption-config="+config)
		if i == 0 {
			m.UseSmallDisk(512 << 20)
		}
	})
	members := f.Servers()
	full, wiped, third := members[0], members[1], members[2]
	client := harness.Connect(t, full)
	s := newSuiteOn(t, newest, 1, func() []*harness.Server { return members })
	s.watchAll()
	steps := []func(){
		func() {
			f.MoveLeader(full)
			s.exhaustDisk(full, client)
			harness.Await(s.t, "another member leads", func() bool { return f.Leader() != full })
		},
		func() {
			harness.Must(s.t, full.FreeDisk())
			harness.Await(s.t, "the member resumes", func() bool {
				status := s.status(client)
				return status.Leader != 0 && len(status.Errors) == 0
			})
			f.CheckHashes()
		},
		func() { f.Wipe(wiped) },
		func() { f.Replace(wiped) },
		func() { s.rotateKey(config, members) },
		// With the new key alone. The small disk would not survive a restart.
		func() { harness.Must(s.t, wiped.Restart()) },
		func() { harness.Must(s.t, third.Restart()) },
	}
	s.underLoad("step", len(steps), func(i int) {
		started := time.Now()
		steps[i]()
		t.Logf("step %d took %.1f s", i, time.Since(started).Seconds())
	})
	s.settle()
	f.CheckHashes()
	for _, m := range members {
		_, err := m.Encryption("verify")
		harness.Must(s.t, err)
	}
}

func (s *suite) status(client *clientv3.Client) *clientv3.StatusResponse {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, stepTimeout)
	defer cancel()
	status, err := client.Status(ctx, client.Endpoints()[0])
	harness.Must(s.t, err)
	return status
}

// exhaustDisk fills the disk and then the preallocated WAL, with transactions that are logged but change no key.
func (s *suite) exhaustDisk(member *harness.Server, client *clientv3.Client) {
	s.t.Helper()
	padding := strings.Repeat("x", 1<<20)
	var status *clientv3.StatusResponse
	harness.Await(s.t, "the member reports its full disk and no leader", func() bool {
		harness.Must(s.t, member.FillDisk())
		ctx, cancel := context.WithTimeout(s.ctx, 5*time.Second)
		defer cancel()
		// This fails once the WAL is full.
		_, _ = client.Txn(ctx).If(clientv3.Compare(clientv3.Version("padding"), ">", 0)).
			Then(clientv3.OpPut("padding", padding)).Commit()
		metrics, err := member.Metrics()
		harness.Must(s.t, err)
		status = s.status(client)
		return status.Leader == 0 && strings.Contains(metrics, "\nkeelson_disk_full 1\n")
	})
	if !strings.Contains(strings.Join(status.Errors, "\n"), "the disk is full") {
		s.t.Errorf("Status does not report the full disk: %q", status.Errors)
	}
}

// rotateKey follows the documented procedure: add the new key, re-encrypt all values, remove the old key.
func (s *suite) rotateKey(config string, members []*harness.Server) {
	s.t.Helper()
	harness.Must(s.t, harness.WriteEncryptionConfig(config, allResources, "new", "old"))
	for _, m := range members {
		harness.Must(s.t, m.AwaitOnlyKey("new", stepTimeout))
		_, err := m.Encryption("rotate")
		harness.Must(s.t, err)
	}
	for _, m := range members {
		harness.Must(s.t, m.AwaitOnlyKey("new", stepTimeout))
	}
	harness.Must(s.t, harness.WriteEncryptionConfig(config, allResources, "new"))
}
