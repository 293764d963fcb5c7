// Package scale tests stores that are larger than the memory limit, and the database file that holds their values.
package scale

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	mib       = 1 << 20
	coldReads = "keelson_value_read_duration_seconds_count"
	rewrites  = "keelson_database_rewrites_total"
	noCache   = "--value-cache-bytes=1"
)

// patience bounds one step, so that a hang fails with the server's log.
func patience() time.Duration {
	if harness.Proving() {
		return 30 * time.Minute
	}
	return 3 * time.Minute
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience())
	t.Cleanup(cancel)
	return ctx
}

func startNative(t *testing.T, flags ...string) (*harness.Server, *clientv3.Client) {
	t.Helper()
	s := harness.Start(t, harness.Options{Kind: harness.Native, Flags: flags, ReadyTimeout: patience()})
	return s, harness.Connect(t, s)
}

func metric(t *testing.T, s *harness.Server, name string) float64 {
	t.Helper()
	value, err := s.Metric(name)
	harness.Must(t, err)
	return value
}

// expectColdReads fails unless `do` makes the server read values from disk.
func expectColdReads(t *testing.T, s *harness.Server, do func()) {
	t.Helper()
	before := metric(t, s, coldReads)
	do()
	if metric(t, s, coldReads) == before {
		t.Error("no value was read from disk")
	}
}

func revision(t *testing.T, c *clientv3.Client) int64 {
	t.Helper()
	response, err := c.Get(bounded(t), "none")
	harness.Must(t, err)
	return response.Header.Revision
}

func compact(t *testing.T, c *clientv3.Client, revision int64) {
	t.Helper()
	_, err := c.Compact(bounded(t), revision, clientv3.WithCompactPhysical())
	harness.Must(t, err)
}

func defragment(t *testing.T, c *clientv3.Client) {
	t.Helper()
	_, err := c.Defragment(bounded(t), c.Endpoints()[0])
	harness.Must(t, err)
}

func expectNoAlarm(t *testing.T, c *clientv3.Client) {
	t.Helper()
	response, err := c.AlarmList(bounded(t))
	harness.Must(t, err)
	if len(response.Alarms) > 0 {
		t.Errorf("alarms: %v", response.Alarms)
	}
}

// hash has the JSON form of `etcdutl hashkv`.
type hash struct {
	Hash            uint32
	HashRevision    int64
	CompactRevision int64
}

func hashKV(t *testing.T, c *clientv3.Client, revision int64) hash {
	t.Helper()
	response, err := c.HashKV(bounded(t), c.Endpoints()[0], revision)
	harness.Must(t, err)
	return hash{response.Hash, response.HashRevision, response.CompactRevision}
}

func expectHash(t *testing.T, of string, got, want hash) {
	t.Helper()
	if got != want {
		t.Errorf("HashKV of %s is %+v, want %+v", of, got, want)
	}
}

func databaseFile(s *harness.Server) string { return filepath.Join(s.DataDir, "member", "snap", "db") }

func stat(t *testing.T, path string) os.FileInfo {
	t.Helper()
	info, err := os.Stat(path)
	harness.Must(t, err)
	return info
}

// awaitCheckpoint waits until the database file has all acknowledged writes. Nobody may write meanwhile.
func awaitCheckpoint(t *testing.T, s *harness.Server) {
	t.Helper()
	harness.Must(t, harness.Poll(patience(), func() error {
		if age := metric(t, s, "keelson_checkpoint_age_seconds"); age > 0 {
			return fmt.Errorf("the database file is %.0f s old", age)
		}
		return nil
	}))
}

// run returns the standard output of a command that must succeed.
func run(t *testing.T, program string, arguments ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	command := exec.CommandContext(bounded(t), program, arguments...)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s%s", program, arguments, err, output, &stderr)
	}
	return output
}

func runTool(t *testing.T, name string, arguments ...string) []byte {
	t.Helper()
	program, err := harness.Tool(name)
	harness.Must(t, err)
	return run(t, program, arguments...)
}

// fileRevision runs `etcdutl snapshot status`, which also checks the structure of the file.
func fileRevision(t *testing.T, path string) int64 {
	t.Helper()
	var status struct{ Revision int64 }
	harness.Must(t, json.Unmarshal(runTool(t, "etcdutl", "snapshot", "status", path, "-w", "json"), &status))
	return status.Revision
}

// fileHash runs `etcdutl hashkv`, which writes to the file.
func fileHash(t *testing.T, path string) (out hash) {
	t.Helper()
	harness.Must(t, json.Unmarshal(runTool(t, "etcdutl", "hashkv", path, "-w", "json"), &out))
	return out
}
