package encryption

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// load writes and reads secrets through all clients until it is ended, and counts.
type load struct {
	t       *testing.T
	workers *harness.Workers
	calls   atomic.Int64
}

func startLoad(t *testing.T, clients ...*clientv3.Client) *load {
	l := &load{t: t, workers: harness.NewWorkers(t)}
	for i, client := range clients {
		l.workers.Go(func(ctx context.Context) {
			for n := 0; ctx.Err() == nil; n++ {
				key := fmt.Sprintf("/registry/secrets/load/%d-%d", i, n%50)
				value := fmt.Sprintf("%s%d", canary, n)
				put, err := client.Put(context.Background(), key, value)
				if err != nil {
					t.Errorf("put: %v", err)
					return
				}
				got, err := client.Get(context.Background(), key, clientv3.WithRev(put.Header.Revision))
				if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != value {
					t.Errorf("get: %v, %v", got, err)
					return
				}
				l.calls.Add(2)
			}
		})
	}
	return l
}

func (l *load) stop() {
	l.t.Helper()
	harness.Await(l.t, "100 calls", func() bool { return l.t.Failed() || l.calls.Load() >= 100 })
	l.workers.Stop()
}

// Of two processes on one database each gets the configuration when somebody gives it to it: nothing is written that
// the other could not read, and no request fails. Then both rotate under load.
func TestProcessesThatShareADatabaseAgree(t *testing.T) {
	first, second := NewKey("aesgcm", "key1"), NewKey("secretbox", "key2")
	a := newRun(t, harness.Postgres)
	b := &run{t: t, values: map[string]string{}, config: a.config + ".b"}
	b.server = harness.Start(t, harness.Options{Kind: harness.Postgres, Database: a.server.Database, Name: "b"})
	b.connect()

	a.configure(first)
	a.restart("--encryption-config=" + a.config)
	a.awaitLog("instance b shares the store and does not have it", 1)
	a.put("plain", 5)
	b.expectAll(a)

	b.configure(first)
	b.restart("--encryption-config=" + b.config)
	running := startLoad(t, a.client, b.client)
	waitFor(t, a, first)
	a.expectFound(canary, false)

	a.reconfigure(second, first)
	if report := a.ask("status"); !strings.Contains(report, first.Name+"/") || !strings.Contains(report, "does not have it") {
		t.Errorf("the new key is in use before b has it: %s", report)
	}
	b.reconfigure(second, first)
	waitFor(t, a, second)
	old := regexp.MustCompile(`"id":"\d+"`).FindString(b.ask("status", "-w", "json"))
	b.ask("rotate")
	harness.Await(t, "both instances drop the old seed", func() bool {
		return !strings.Contains(a.ask("status", "-w", "json")+b.ask("status", "-w", "json"), old)
	})
	waitFor(t, b, second)
	waitFor(t, a, second)
	running.stop()
	if report := b.ask("status", "-w", "json"); strings.Count(report, "\"key\"") != 1 || strings.Contains(report, first.Name+"/") {
		t.Errorf("old seeds are left: %s", report)
	}
	a.configure(second)
	a.restart("--encryption-config=" + a.config)
	b.expectAll(a)
	a.expectFound(canary, false)
}

// expectAll compares with what was put through another process.
func (r *run) expectAll(other *run) {
	r.t.Helper()
	for key, value := range other.values {
		answer, err := r.client.Get(context.Background(), key)
		if err != nil || len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != value {
			r.t.Fatalf("%s: %v, %v", key, answer, err)
		}
	}
}

// waitFor asks for the status until all that is stored is sealed as this key says.
func waitFor(t *testing.T, r *run, key Key) {
	t.Helper()
	harness.Eventually(t, func() error {
		report := r.ask("status", "-w", "json")
		inUse := strings.Contains(report, `"key":"`+key.Provider+"/"+key.Name+"/")
		return harness.Expect(inUse && strings.Contains(report, `"conforms":true`), "not all is sealed with %s: %s", key.Name, report)
	})
}
