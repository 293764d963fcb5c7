// Package failover lets real database servers fail over under a real kube-apiserver. No client is restarted, and an
// informer must end equal to the store, whether or not the failover loses writes.
package failover

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
	"keelson/compat/kube"
)

func TestMain(m *testing.M) { harness.Main(m) }

// pair is a primary and its replica.
type pair interface {
	url() string // names both
	// stopReplication waits until the replica has everything so far, and keeps all later writes from it.
	stopReplication()
	// failOver crashes the primary, and returns once the replica has taken over.
	failOver()
}

type scenario struct {
	name                 string
	synchronous, restart bool
}

var scenarios = []scenario{{"synchronous", true, false}, {"losing writes", false, false},
	{"losing writes while all instances restart", false, true}}

const (
	configMaps = "/api/v1/namespaces/default/configmaps"
	bump       = 1_000_000_000
)

func forEachScenario(t *testing.T, kind harness.Kind, start func(t *testing.T, synchronous bool) pair) {
	t.Parallel()
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) { s.run(t, kind, start(t, s.synchronous)) })
	}
}

func (s scenario) run(t *testing.T, kind harness.Kind, database pair) {
	var instances []*harness.Server
	backups := "--backup-url=" + t.TempDir()
	for _, name := range []string{"a", "b"} {
		instances = append(instances, harness.Start(t, harness.Options{Kind: kind, Name: name, Database: database.url(),
			Flags: []string{backups, "--backup-archive-interval=1s"}}))
	}
	api := kube.StartAPIServer(t, kube.StoreFlags(instances...)...)
	informer := api.StartInformer(t, "default")
	api.MustDo(t, "POST", configMaps, kube.ConfigMap("changed", "1"))
	api.MustDo(t, "POST", configMaps, kube.ConfigMap("deleted", "1"))
	awaitTimelines(t, instances[0], backups, 1)
	if !s.synchronous {
		database.stopReplication()
	}
	api.MustDo(t, "PUT", configMaps+"/changed", kube.ConfigMap("changed", "2"))
	api.MustDo(t, "DELETE", configMaps+"/deleted", "")
	api.MustDo(t, "POST", configMaps, kube.ConfigMap("created", "1"))
	informer.Await(t, "changed=2 created=1")
	seen := revision(t, instances[0])

	if s.restart {
		for _, instance := range instances {
			instance.Kill()
			harness.Must(t, os.RemoveAll(instance.DataDir))
		}
	}
	database.failOver()
	if s.restart {
		harness.Must(t, harness.StartAll(instances...))
	}
	api.MustDo(t, "POST", configMaps, kube.ConfigMap("later", "1"))
	wanted, wantedBumps := "changed=1 deleted=1 later=1", 1
	if s.synchronous {
		wanted, wantedBumps = "changed=2 created=1 later=1", 0
	}
	informer.Await(t, wanted)
	bumps := 0.0
	for _, instance := range instances {
		if now := revision(t, instance); now <= seen || now/bump != int64(wantedBumps) {
			t.Errorf("%s is at revision %d, after %d and %d bumps", instance.Name, now, seen, wantedBumps)
		}
		bumps += harness.MustValue(instance.Metric("keelson_sql_revision_bumps_total"))(t)
	}
	harness.Must(t, harness.Expect(int(bumps) == wantedBumps, "the instances count %v bumps", bumps))
	awaitTimelines(t, instances[0], backups, 1+wantedBumps)
}

func revision(t *testing.T, instance *harness.Server) (out int64) {
	t.Helper()
	client := harness.MustValue(instance.Client())(t)
	defer client.Close()
	harness.Eventually(t, func() error {
		response, err := client.Get(t.Context(), "none", clientv3.WithCountOnly())
		if err == nil {
			out = response.Header.Revision
		}
		return err
	})
	return out
}

func put(t *testing.T, instance *harness.Server, value string) {
	t.Helper()
	client := harness.MustValue(instance.Client())(t)
	defer client.Close()
	harness.Eventually(t, func() error {
		_, err := client.Put(t.Context(), "key", value)
		return err
	})
}

// read gives "" if the key is missing or the read fails.
func read(t *testing.T, instance *harness.Server, options ...clientv3.OpOption) string {
	client := harness.MustValue(instance.Client())(t)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	response, err := client.Get(ctx, "key", options...)
	if err != nil || len(response.Kvs) == 0 {
		return ""
	}
	return string(response.Kvs[0].Value)
}

// expectValue fails if the first value that the instance serves is another.
func expectValue(t *testing.T, instance *harness.Server, wanted string) {
	t.Helper()
	var found string
	harness.Await(t, "the key can be read", func() bool { found = read(t, instance); return found != "" })
	harness.Must(t, harness.Expect(found == wanted, "the value is %q instead of %q", found, wanted))
}

func expectRefusal(t *testing.T, instance *harness.Server, phrases ...string) {
	t.Helper()
	err := instance.Start()
	for _, phrase := range phrases {
		harness.Must(t, harness.Expect(err != nil && strings.Contains(err.Error(), phrase), "the start does not say %q: %v", phrase, err))
	}
}

func awaitTimelines(t *testing.T, instance *harness.Server, backups string, wanted int) {
	t.Helper()
	harness.Eventually(t, func() error {
		entries, err := os.ReadDir(strings.TrimPrefix(backups, "--backup-url="))
		if err != nil || len(entries) == wanted {
			return err
		}
		return fmt.Errorf("the backups of %s have the timelines %v, expected %d", instance.Name, entries, wanted)
	})
}
