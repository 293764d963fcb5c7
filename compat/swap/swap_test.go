package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const tiny = "-rounds 1 -objects 12 -callers 4 -lists 40 -watchers 2 "

func TestMain(m *testing.M) { harness.Main(m) }

// try runs the command, and returns its output directory.
func try(ctx context.Context, t *testing.T, line string) (string, error) {
	o := harness.MustValue(parse(t, line))(t)
	o.output = t.TempDir()
	return o.output, compare(ctx, o, t.Output(), t.Output())
}

func run(t *testing.T, line string) results {
	return readResults(t, harness.MustValue(try(t.Context(), t, line))(t))
}

func readResults(t *testing.T, dir string) (r results) {
	harness.Must(t, json.Unmarshal(harness.MustValue(os.ReadFile(filepath.Join(dir, dataFile)))(t), &r))
	return r
}

func (r results) find(t *testing.T, label string) row {
	t.Helper()
	for _, one := range r.Rows {
		if one.Label() == label {
			return one
		}
	}
	t.Fatalf("there is no row %q", label)
	return row{}
}

// expect takes the median and the reach of a row on each store.
func (r results) expect(t *testing.T, label string, median float64, reached reach) {
	t.Helper()
	for i, c := range r.find(t, label).Cells {
		if c == nil || c.Median != median || c.Reached != reached {
			t.Errorf("%s on %s: got %+v, want %v and %q", label, r.Stores[i].Label, c, median, reached)
		}
	}
}

func TestBuiltInWorkload(t *testing.T) {
	t.Parallel()
	dir := harness.MustValue(try(t.Context(), t, tiny+"memory postgres"))(t)
	r := readResults(t, dir)
	for verb, calls := range map[string]float64{"create": 48, "get": 48, "patch": 48, "delete": 48} {
		r.expect(t, verb+": calls", calls, reachedFully)
	}
	r.expect(t, "list: calls", 40, reachedForRevision)
	r.expect(t, "watch: calls", 24, reachedOnce)
	r.expect(t, "create leases.coordination.k8s.io: requests", 12, reachedFully)
	for _, label := range []string{totalCPU, totalMemory, "sent to the store, MiB", "requests to the store", "get pods: p50, ms", "watch: p50, ms"} {
		if cells := r.find(t, label).Cells; cells[0].Median <= 0 || cells[1].Median <= 0 {
			t.Errorf("%s: got %+v and %+v", label, cells[0], cells[1])
		}
	}
	if cells := r.find(t, "CPU of the database, s").Cells; cells[0].Median != 0 || cells[1].Median <= 0 {
		t.Errorf("the databases used %+v and %+v", cells[0], cells[1])
	}
	if !strings.HasPrefix(r.APIServer.Version, "v1.") || !strings.Contains(r.Stores[0].Version, "Keelson") || !strings.Contains(r.Stores[1].Database, "PostgreSQL") {
		t.Errorf("the versions are %+v and %+v", r.APIServer, r.Stores)
	}
	page := string(harness.MustValue(os.ReadFile(filepath.Join(dir, pageFile)))(t))
	links := regexp.MustCompile(`(?:src|href)="([^"]{0,5})`).FindAllStringSubmatch(page, -1)
	for _, link := range links {
		if link[1] != "data:" {
			t.Errorf("the page needs %s", link[0])
		}
	}
	if strings.Count(page, "<img") != 3 || !strings.Contains(page, "get pods: p50, ms") {
		t.Errorf("the page lacks plots or rows:\n%.2000s", page)
	}
}

func TestListsReachARunningStoreWithoutTheCache(t *testing.T) {
	t.Parallel()
	files := harness.MutualTLS(t)
	server := harness.Start(t, harness.Options{Kind: harness.Native, TLS: files})
	client := harness.Connect(t, server)
	harness.MustValue(client.Put(t.Context(), "/registry/pods/theirs/web", "value"))(t)
	r := run(t, tiny+fmt.Sprintf("-watch-cache=false '%s %s'", server.ClientURL, strings.Join(files.ClientFlags(), " ")))
	r.expect(t, "list: calls", 40, reachedFully)
	r.expect(t, "watch: calls", 24, reachedFully)
	if bytes := r.find(t, "list: bytes from the store per call").Cells[0].Median; bytes < 12*200 {
		t.Errorf("a list of 12 objects took %v bytes from the store", bytes)
	}
	if left := harness.MustValue(client.Get(t.Context(), "", clientv3.WithPrefix()))(t); left.Count != 1 {
		t.Errorf("the store has %d keys, and had one", left.Count)
	}
}

func TestBuiltInWorkloadOutlastsFaults(t *testing.T) {
	t.Parallel()
	rules := harness.TempFile(t, "rules.yaml", `rules:
- {action: fail-before, resource: secrets, operations: create, count: 2}
- {action: fail-after, resource: secrets, operations: create, count: 1}
- {action: fail-after, resource: pods, operations: delete, count: 1}
- {action: compact, resource: configmaps, operations: update, count: 1}
- {action: fail-before, resource: namespaces, operations: create}
- {action: fail-before, resource: limitranges, operations: list, count: 2}`)
	r := run(t, tiny+"-watch-cache=false -faults "+rules+" sqlite")
	r.expect(t, "create secrets: failed", 3, reachedFully)
	// Admission lists the limit ranges for a pod. Only the start of the cluster creates namespaces.
	for rule, faults := range map[string]float64{"line-2": 2, "line-3": 1, "line-4": 1, "line-5": 1, "line-6": 0, "line-7": 2} {
		r.expect(t, ruleFaultsRow+rule, faults, reachedFully)
	}
	if notes := strings.Join(r.notes(), " "); strings.Count(notes, "no fault") != 1 || !strings.Contains(notes, "line-6") {
		t.Errorf("the notes are %q", notes)
	}
}

func TestFailuresNameTheirCause(t *testing.T) {
	t.Parallel()
	rules := harness.TempFile(t, "rules.yaml", "rules:\n- action: explode\n")
	for line, want := range map[string]string{
		"-faults " + rules + " memory":     "line 2: action",
		"'native --no-such-flag'":          "no-such-flag",
		"/bin/false":                       "ended before it was ready",
		"http://" + harness.FreeAddress(t): "connection refused",
	} {
		if _, err := try(t.Context(), t, line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestAScriptsChildrenAreMeasuredAndEnded(t *testing.T) {
	t.Parallel()
	script, pidFile := filepath.Join(t.TempDir(), "store"), filepath.Join(t.TempDir(), "pid")
	text := fmt.Sprintf("#!/bin/sh\n%s \"$@\" &\necho $! >%s\nwait\n", harness.MustValue(harness.KeelsonBinary())(t), pidFile)
	harness.Execute(t, "install", harness.TempFile(t, "store", text), script) // a file that we have open could not be run
	if memory := run(t, "-rounds 1 "+script+" -- true").find(t, totalMemory).Cells[0].Median; memory < 5 {
		t.Errorf("the store has %v MiB, as a shell alone", memory)
	}
	awaitEnd(t, readPid(t, pidFile))
}

func readPid(t *testing.T, file string) (pid int) {
	harness.Eventually(t, func() (err error) {
		text, _ := os.ReadFile(file)
		pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
		return err
	})
	return pid
}

func awaitEnd(t *testing.T, pid int) {
	harness.Await(t, "a process to end", func() bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return syscall.Kill(pid, 0) != nil || strings.Contains(string(status), "zombie")
	})
}

func TestAFailedCommandKeepsTheCompleteRounds(t *testing.T) {
	t.Parallel()
	dir, err := try(t.Context(), t, `mine=memory -- sh -c 'echo "on $SWAP_STORE"; test -f "$KUBECONFIG" -a "$SWAP_ROUND" = 1'`)
	if err == nil || !strings.Contains(err.Error(), "round 2: the command failed") || !strings.Contains(err.Error(), "on mine") {
		t.Errorf("got %v", err)
	}
	if r := readResults(t, dir); r.Rounds != 1 {
		t.Errorf("the results have %d rounds", r.Rounds)
	}
}

func TestAnInterruptLeavesNoProcessAndNoData(t *testing.T) {
	t.Parallel()
	dataDir, pidFile := t.TempDir(), filepath.Join(t.TempDir(), "pid")
	o := harness.MustValue(parse(t, fmt.Sprintf(`-dir %s -output %s native -- sh -c 'sleep 1000 & echo $! >%s; wait'`, dataDir, t.TempDir(), pidFile)))(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error, 1)
	go func() { ended <- compare(ctx, o, io.Discard, io.Discard) }()
	pid := readPid(t, pidFile)
	interrupt()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	awaitEnd(t, pid)
	if left := harness.MustValue(os.ReadDir(dataDir))(t); len(left) > 0 {
		t.Errorf("it left %v", left)
	}
}
