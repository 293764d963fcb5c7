package undo

import (
	"context"
	"errors"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

type result struct {
	stdout, stderr string
	code           int
}

// keelson runs a subcommand with this standard input.
func keelson(t testing.TB, input string, arguments ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Timeout)
	defer cancel()
	command := exec.CommandContext(ctx, harness.MustValue(harness.KeelsonBinary())(t), arguments...)
	var stdout, stderr strings.Builder
	command.Stdin, command.Stdout, command.Stderr = strings.NewReader(input), &stdout, &stderr
	if err := command.Run(); !errors.As(err, new(*exec.ExitError)) {
		harness.Must(t, err)
	}
	return result{stdout.String(), stderr.String(), command.ProcessState.ExitCode()}
}

// expect ends the test unless the command has exited with this code, and has printed each text.
func (r result) expect(t testing.TB, code int, texts ...string) result {
	t.Helper()
	lacks := func(text string) bool { return !strings.Contains(r.stdout+r.stderr, text) }
	if r.code != code || slices.ContainsFunc(texts, lacks) {
		t.Fatalf("exit code %d, expected %d and %q:\n%s%s", r.code, code, texts, r.stdout, r.stderr)
	}
	return r
}

func (c *Cluster) undoArguments(endpoint string, arguments ...string) []string {
	return slices.Concat([]string{"undo", "--endpoints=" + endpoint, "--check-after=4s"}, c.Flags, arguments)
}

func (c *Cluster) undo(arguments ...string) result {
	c.Helper()
	return keelson(c, "y\n", c.undoArguments(c.Store.ClientURL, arguments...)...)
}

// undoIn runs an undo that must succeed. In a round that is killed, an earlier one dies once it has written `key`.
func (c *Cluster) undoIn(round Round, key string, arguments ...string) result {
	c.Helper()
	if round.Killed {
		c.killUndoAfter(key, arguments...)
	}
	return c.undo(arguments...).expect(c, 0)
}

// killUndoAfter returns once the controllers have resumed by themselves.
func (c *Cluster) killUndoAfter(key string, arguments ...string) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), harness.Timeout)
	defer cancel()
	written := harness.Connect(c, c.Store).Watch(ctx, key, clientv3.WithRev(c.revision()+1))
	command := exec.CommandContext(ctx, c.Store.Binary, c.undoArguments(slowEndpoint(c, c.Store), append(arguments, "--yes")...)...)
	harness.Must(c, command.Start())
	response := <-written
	_ = command.Process.Kill()
	if _ = command.Wait(); len(response.Events) == 0 || command.ProcessState.Exited() {
		c.Fatalf("the undo did not write %s: %s", key, command.ProcessState)
	}
	harness.Must(c, harness.Expect(c.undoHoldsLease(), "the undo wrote without the Lease"))
	harness.Await(c, "the Lease to expire", func() bool { return !c.undoHoldsLease() })
	// Their work on a new namespace shows that they have seen what the undo has left.
	probe := c.create(in("", "namespaces"), `{metadata: {generateName: probe-}}`)
	c.get(in(probe.Metadata.Name, "serviceaccounts") + "/default")
}

func (c *Cluster) undoHoldsLease() bool {
	c.Helper()
	const path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"
	return strings.HasPrefix(c.get(path).Spec.HolderIdentity, "keelson-undo_")
}

// slowEndpoint delays each request, so that a test can act between two stages of a plan.
func slowEndpoint(t testing.TB, store *harness.Server) string {
	const delay = 150 * time.Millisecond
	listener := harness.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { _ = listener.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", store.Address())
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(client, server) }()
		for buffer, size := make([]byte, 1<<20), 0; err == nil; size, err = client.Read(buffer) {
			time.Sleep(delay)
			_, _ = server.Write(buffer[:size])
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go forward(client)
		}
	}()
	return "http://" + listener.Addr().String()
}
