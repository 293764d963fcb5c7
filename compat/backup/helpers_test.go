// Package backup tests continuous backup and point-in-time restore with real servers, S3 and etcdutl.
package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"keelson/compat/harness"
)

const (
	timeout     = harness.Timeout
	defaultBump = 1_000_000_000
)

func TestMain(m *testing.M) { harness.Main(m) }

func expectText(t testing.TB, text string, wanted ...string) {
	t.Helper()
	for _, each := range wanted {
		if !strings.Contains(text, each) {
			t.Fatalf("expected %q in:\n%s", each, text)
		}
	}
}

// destination is a --backup-url with its credentials.
type destination struct {
	t   *testing.T
	url string
	env []string
}

func newDirectory(t *testing.T) destination {
	return destination{t: t, url: filepath.Join(t.TempDir(), "backups")}
}

func (d destination) options(kind harness.Kind, flags ...string) harness.Options {
	return harness.Options{Kind: kind, Env: d.env,
		Flags: append([]string{"--backup-url=" + d.url, "--backup-archive-interval=100ms"}, flags...)}
}

// serve starts a server and waits for its first restore point.
func (d destination) serve(kind harness.Kind, flags ...string) (*harness.Server, *clientv3.Client) {
	d.t.Helper()
	server := harness.Start(d.t, d.options(kind, flags...))
	awaitArchived(d.t, server, 1)
	return server, connect(d.t, server)
}

type result struct {
	stdout, stderr string
	code           int
}

func (d destination) run(arguments ...string) result {
	d.t.Helper()
	binary, err := harness.KeelsonBinary()
	harness.Must(d.t, err)
	command := exec.CommandContext(bounded(d.t), binary, arguments...)
	command.Env = slices.Concat(os.Environ(), d.env, []string{"ETCD_BACKUP_URL=" + d.url})
	var stdout, stderr bytes.Buffer
	command.Stdout, command.Stderr = &stdout, &stderr
	if err, exit := command.Run(), new(*exec.ExitError); !errors.As(err, exit) {
		harness.Must(d.t, err)
	}
	return result{stdout.String(), stderr.String(), command.ProcessState.ExitCode()}
}

// decode runs a command that must succeed, and parses its JSON.
func (d destination) decode(out any, arguments ...string) {
	d.t.Helper()
	r := d.run(append(slices.Clone(arguments), "-o", "json")...)
	if r.code != 0 {
		d.t.Fatalf("keelson %s: exit code %d\n%s%s", strings.Join(arguments, " "), r.code, r.stdout, r.stderr)
	}
	harness.Must(d.t, json.Unmarshal([]byte(r.stdout), out))
}

// fail runs a command that must exit with 1, and returns its output.
func (d destination) fail(arguments ...string) string {
	d.t.Helper()
	r := d.run(arguments...)
	if r.code != 1 {
		d.t.Fatalf("keelson %s: exit code %d, expected 1\n%s%s", strings.Join(arguments, " "), r.code, r.stdout, r.stderr)
	}
	return r.stdout + r.stderr
}

type full struct {
	Path     string
	Revision int64
	Keys     [][]string
}

type restorable struct {
	First     int64     `json:"first_revision"`
	Last      int64     `json:"last_revision"`
	FirstTime time.Time `json:"first_time"`
	LastTime  time.Time `json:"last_time"`
	Keys      [][]string
}

type timeline struct {
	Name, Cluster, Parent string
	Restorable            []restorable
	Full                  []full
}

func (d destination) list() []timeline {
	d.t.Helper()
	var out struct{ Timelines []timeline }
	d.decode(&out, "backup", "list")
	return out.Timelines
}

// unbroken returns the only timeline, which must have no gap.
func (d destination) unbroken() timeline {
	d.t.Helper()
	var all []timeline
	// A full backup can arrive before the changes that lead up to it.
	harness.Eventually(d.t, func() error {
		if all = d.list(); len(all) == 1 && len(all[0].Restorable) > 1 {
			if next := all[0].Restorable[1]; next.First == next.Last {
				return fmt.Errorf("the changes up to revision %d are not archived: %+v", next.Last, all)
			}
		}
		return nil
	})
	if len(all) != 1 || len(all[0].Restorable) != 1 {
		d.t.Fatalf("expected one timeline without gaps: %+v", all)
	}
	return all[0]
}

func (d destination) backUp(server *harness.Server, flags ...string) (out full) {
	d.t.Helper()
	d.decode(&out, append([]string{"backup", "now", "--endpoint=" + server.ClientURL}, flags...)...)
	return out
}

func (d destination) verify(flags ...string) {
	d.t.Helper()
	d.decode(new(any), append([]string{"backup", "verify"}, flags...)...)
}

// files reads everything below a folder of a directory destination, by relative path.
func (d destination) files(folder string) map[string]string {
	d.t.Helper()
	out := map[string]string{}
	harness.Must(d.t, filepath.WalkDir(filepath.Join(d.url, folder), func(path string, entry os.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		out[strings.TrimPrefix(path, d.url+"/")] = string(content)
		return err
	}))
	return out
}

type restored struct {
	*harness.Server   `json:"-"`
	Cluster, Timeline string
	Time              time.Time
	Revision          int64
	StoreRevision     int64 `json:"store_revision"`
	Notes             []string
}

// restore creates a store for a server with these options, and does not start it.
func (d destination) restore(options harness.Options, flags ...string) restored {
	d.t.Helper()
	out := restored{Server: harness.PrepareForTest(d.t, options)}
	d.decode(&out, slices.Concat([]string{"restore"}, storeFlags(d.t, out.Server), flags)...)
	return out
}

func storeFlags(t testing.TB, server *harness.Server) []string {
	switch server.Kind {
	case harness.SQLite:
		harness.Must(t, os.MkdirAll(server.DataDir, 0o700))
		return []string{"--to=sqlite:" + filepath.Join(server.DataDir, "keelson.sqlite")}
	case harness.Postgres, harness.MySQL:
		return []string{"--to=" + server.Database}
	default:
		return []string{"--to=native:" + server.DataDir, "--initial-advertise-peer-urls=" + server.PeerURL}
	}
}

// expectRestore restores to a backend, checks the keys and returns the revision that was restored.
func (d destination) expectRestore(kind harness.Kind, wanted keys, flags ...string) restored {
	d.t.Helper()
	r := d.restore(harness.Options{Kind: kind}, flags...)
	harness.Must(d.t, r.Start())
	defer r.Kill()
	expectKeys(d.t, connect(d.t, r.Server), wanted)
	return r
}

func toRevision(revision int64) string { return fmt.Sprintf("--to-revision=%d", revision) }
func toTime(at time.Time) string       { return "--to-time=" + at.Format(time.RFC3339Nano) }

func connect(t testing.TB, servers ...*harness.Server) *clientv3.Client {
	t.Helper()
	config := clientv3.Config{Logger: zap.NewNop(), MaxCallRecvMsgSize: 1 << 30}
	for _, server := range servers {
		config.Endpoints = append(config.Endpoints, server.ClientURL)
	}
	client, err := clientv3.New(config)
	harness.Must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func bounded(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func put(t testing.TB, client *clientv3.Client, key, value string, options ...clientv3.OpOption) int64 {
	t.Helper()
	response, err := client.Put(bounded(t), key, value, options...)
	harness.Must(t, err)
	return response.Header.Revision
}

func compact(t testing.TB, client *clientv3.Client, revision int64) {
	t.Helper()
	_, err := client.Compact(bounded(t), revision, clientv3.WithCompactPhysical())
	harness.Must(t, err)
}

// keys maps each key to everything else that a client sees of it.
type keys map[string]string

func (k keys) add(kv *mvccpb.KeyValue) {
	k[string(kv.Key)] = fmt.Sprintf("created %d, modified %d, version %d, lease %x: %s",
		kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, kv.Value)
}

func readKeys(t testing.TB, client *clientv3.Client, options ...clientv3.OpOption) keys {
	t.Helper()
	response, err := client.Get(bounded(t), "", append(options, clientv3.WithPrefix())...)
	harness.Must(t, err)
	out := keys{}
	for _, kv := range response.Kvs {
		out.add(kv)
	}
	return out
}

func expectKeys(t testing.TB, client *clientv3.Client, wanted keys, options ...clientv3.OpOption) {
	t.Helper()
	found := readKeys(t, client, options...)
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(wanted)), slices.Sorted(maps.Keys(found))) {
		if found[key] != wanted[key] {
			t.Fatalf("key %q is %.200q, expected %.200q", key, found[key], wanted[key])
		}
	}
}

// metric returns -1 if the server does not answer.
func metric(server *harness.Server, name string) float64 {
	page, _ := server.Metrics()
	match := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` (\S+)$`).FindStringSubmatch(page)
	if match == nil {
		return -1
	}
	value, _ := strconv.ParseFloat(match[1], 64)
	return value
}

func awaitMetric(t testing.TB, server *harness.Server, name string, least float64) {
	t.Helper()
	harness.Eventually(t, func() error {
		if value := metric(server, name); value < least {
			return fmt.Errorf("%s of %s is %v, expected at least %v", name, server.Name, value, least)
		}
		return nil
	})
}

func awaitArchived(t testing.TB, server *harness.Server, revision int64) {
	t.Helper()
	awaitMetric(t, server, "keelson_backup_archived_revision", float64(revision))
}

// awaitTime waits until the newest timeline can be restored to this time.
func (d destination) awaitTime(at time.Time) {
	d.t.Helper()
	harness.Eventually(d.t, func() error {
		all := d.list()
		ranges := all[len(all)-1].Restorable
		if len(ranges) == 0 || ranges[len(ranges)-1].LastTime.Before(at) {
			return fmt.Errorf("%s is not archived: %+v", at, all)
		}
		return nil
	})
}

// awaitWriter returns the only running server that writes backups.
func awaitWriter(t testing.TB, servers []*harness.Server) (writer *harness.Server) {
	t.Helper()
	harness.Eventually(t, func() error {
		writers := slices.DeleteFunc(slices.Clone(servers), func(s *harness.Server) bool {
			return !s.Running() || metric(s, "keelson_backup_active") != 1
		})
		if len(writers) != 1 {
			return fmt.Errorf("%d servers write backups", len(writers))
		}
		writer = writers[0]
		return nil
	})
	return writer
}
