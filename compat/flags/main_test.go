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

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// must(f())(t) returns the result of f, or fails the test with its error.
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return value
	}
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(timeout); !condition(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func connect(t *testing.T, server *harness.Server) *clientv3.Client {
	client := must(server.Client())(t)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func start(t *testing.T, kind harness.Kind, flags ...string) (*harness.Server, *clientv3.Client) {
	server := harness.Start(t, harness.Options{Kind: kind, Flags: flags})
	return server, connect(t, server)
}

// overwrite puts one key `count` times and returns the last revision.
func overwrite(t *testing.T, client *clientv3.Client, count int, value string) (revision int64) {
	t.Helper()
	for range count {
		revision = must(client.Put(bounded(t), "key", value))(t).Header.Revision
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
