package conformance

import (
	"bufio"
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"keelson/compat/harness"
)

var rpcName = regexp.MustCompile(`^ [\w.]+\.[A-Z]\w+/\w+ $`)

// matrix reads compat/MATRIX.md: the state of every RPC.
func matrix(t *testing.T) map[string]string {
	t.Helper()
	file, err := os.Open(filepath.Join(harness.Root(), "compat", "MATRIX.md"))
	harness.Must(t, err)
	defer file.Close()
	states := map[string]string{}
	for lines := bufio.NewScanner(file); lines.Scan(); {
		cells := strings.Split(lines.Text(), "|")
		if len(cells) < 4 || !rpcName.MatchString(cells[1]) {
			continue
		}
		states["/"+strings.TrimSpace(cells[1])] = strings.TrimSpace(cells[2])
	}
	if len(states) < 50 {
		t.Fatalf("MATRIX.md lists only %d RPCs", len(states))
	}
	return states
}

// TestMatrix checks that MATRIX.md lists every RPC as built, and that no backend returns UNIMPLEMENTED for one.
func TestMatrix(t *testing.T) {
	if *rewrite {
		return
	}
	states := matrix(t)
	for path, state := range states {
		if state != "built" {
			t.Errorf("MATRIX.md lists %s as %q", path, state)
		}
	}
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			conn := harness.MustDial(t, harness.Start(t, harness.Options{Kind: kind}))
			for _, path := range slices.Sorted(maps.Keys(states)) {
				if err := firstAnswer(conn, path); status.Code(err) == codes.Unimplemented {
					t.Errorf("%s: %v", path, err)
				}
			}
			if err := firstAnswer(conn, "/grpc.health.v1.Health/Check"); err != nil {
				t.Errorf("after an empty request to every RPC: %v", err)
			}
		})
	}
}

// firstAnswer sends one empty message and half-closes; it gives the first error, or nil after a
// message or a second of silence (a stream that waits for more is built).
func firstAnswer(conn *grpc.ClientConn, path string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	description := &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}
	client, err := conn.NewStream(ctx, description, path, grpc.ForceCodec(rawCodec{}))
	if err != nil {
		return err
	}
	empty := []byte{}
	if err := client.SendMsg(&empty); err == nil {
		_ = client.CloseSend()
	}
	var answer []byte
	err = client.RecvMsg(&answer)
	if status.Code(err) == codes.DeadlineExceeded {
		return nil
	}
	return err
}
