// Package flags checks the effects of etcd's and kine's flags on a running server.
package flags

import (
	"context"
	"os/exec"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const timeout = time.Minute

func TestMain(m *testing.M) { harness.Main(m) }

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func start(t *testing.T, kind harness.Kind, flags ...string) (*harness.Server, *clientv3.Client) {
	server := harness.Start(t, harness.Options{Kind: kind, Flags: flags})
	return server, harness.Connect(t, server)
}

// overwrite puts one key `count` times and returns the last revision.
func overwrite(t *testing.T, client *clientv3.Client, count int, value string) (revision int64) {
	t.Helper()
	for range count {
		revision = harness.MustValue(client.Put(bounded(t), "key", value))(t).Header.Revision
	}
	return revision
}

// run returns the output of a program that is expected to exit by itself.
func run(t *testing.T, binary string, arguments ...string) (string, error) {
	command := exec.CommandContext(bounded(t), binary, arguments...)
	command.Dir = t.TempDir()
	output, err := command.CombinedOutput()
	return string(output), err
}
