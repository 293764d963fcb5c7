// Package diagnostics tests `keelson inspect`, `keelson doctor`, and the metrics of resources and certificates.
package diagnostics

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"reflect"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const timeout = harness.Timeout

func TestMain(m *testing.M) { harness.Main(m) }

func expectEqual(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func expectText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}

func forEachBackend(t *testing.T, test func(*testing.T, *harness.Server)) {
	t.Parallel()
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, harness.Start(t, harness.Options{Kind: kind}))
		})
	}
}

// store is a client whose requests must succeed.
type store struct {
	*clientv3.Client
	t   *testing.T
	ctx context.Context
}

func connect(t *testing.T, server *harness.Server) store {
	t.Helper()
	client := harness.Connect(t, server)
	ctx, cancel := context.WithTimeout(context.Background(), 5*timeout)
	t.Cleanup(cancel)
	return store{client, t, ctx}
}

// commit runs the operations as one transaction and returns its revision.
func (s store) commit(operations ...clientv3.Op) int64 {
	s.t.Helper()
	response, err := s.Txn(s.ctx).Then(operations...).Commit()
	harness.Must(s.t, err)
	return response.Header.Revision
}

func (s store) compact(revision int64) {
	s.t.Helper()
	_, err := s.Compact(s.ctx, revision)
	harness.Must(s.t, err)
}

// put writes a value of `size` bytes, all of them '~', which no output may contain.
func put(key string, size int) clientv3.Op { return clientv3.OpPut(key, strings.Repeat("~", size)) }

type result struct {
	stdout, stderr string
	code           int
}

func keelson(t *testing.T, arguments ...string) result {
	t.Helper()
	binary, err := harness.KeelsonBinary()
	harness.Must(t, err)
	var stdout, stderr bytes.Buffer
	command := exec.Command(binary, arguments...)
	command.Stdout, command.Stderr = &stdout, &stderr
	var exit *exec.ExitError
	if err := command.Run(); !errors.As(err, &exit) {
		harness.Must(t, err)
	}
	return result{stdout.String(), stderr.String(), command.ProcessState.ExitCode()}
}

// decode is strict, so that a change of the JSON form fails the tests.
func (r result) decode(t *testing.T, into any) {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(r.stdout))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		t.Fatalf("%v: %+v", err, r)
	}
}

func endpoint(server *harness.Server) string { return "--endpoint=" + server.ClientURL }

// series returns the values of a metric family by their labels, as in `resource="pods"`.
func series(t *testing.T, metrics, family string) map[string]int64 {
	t.Helper()
	out := map[string]int64{}
	for line := range strings.SplitSeq(metrics, "\n") {
		if rest, found := strings.CutPrefix(line, family+"{"); found {
			end := strings.LastIndex(rest, "} ")
			value, err := strconv.ParseFloat(rest[end+2:], 64)
			harness.Must(t, err)
			if _, duplicate := out[rest[:end]]; duplicate {
				t.Errorf("duplicate series %s", line)
			}
			out[rest[:end]] = int64(value)
		}
	}
	return out
}

func scrape(t *testing.T, server *harness.Server, family string) map[string]int64 {
	t.Helper()
	metrics, err := server.Metrics()
	harness.Must(t, err)
	return series(t, metrics, family)
}

func resourceLabel(name string) string { return fmt.Sprintf("resource=%q", name) }
