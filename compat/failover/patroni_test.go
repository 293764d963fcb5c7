package failover

import (
	"fmt"
	"testing"

	"keelson/compat/harness"
)

type patroniPair struct {
	t                *testing.T
	store            *harness.Server // Patroni's own
	primary, replica *harness.PatroniNode
}

func startPatroni(t *testing.T, synchronous bool) pair {
	p := &patroniPair{t: t, store: harness.Start(t, harness.Options{Kind: harness.Native})}
	options := harness.PatroniOptions{Folder: harness.PatroniFolder(t), Store: p.store.Address(), Synchronous: synchronous}
	p.primary = harness.StartPatroni(t, "first", options)
	p.primary.Await(t, "SELECT pg_is_in_recovery()", "f")
	p.replica = harness.StartPatroni(t, "second", options)
	p.replica.Await(t, "SELECT pg_is_in_recovery()", "t")
	p.primary.Await(t, "SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming'",
		map[bool]string{true: "sync", false: "async"}[synchronous])
	return p
}

func (p *patroniPair) url() string {
	return fmt.Sprintf("postgres://postgres:secret@%s,%s/postgres?sslmode=disable&gssencmode=disable", p.primary.Address, p.replica.Address)
}

func (p *patroniPair) stopReplication() {
	p.primary.Await(p.t, "ALTER ROLE replicator NOLOGIN", "ALTER ROLE")
	p.replica.Await(p.t, "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'replicator'", "f")
	p.primary.Await(p.t, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_replication", "0")
}

func (p *patroniPair) failOver() {
	p.primary.Crash()
	client := harness.MustValue(p.store.Client())(p.t)
	defer client.Close()
	// Instead of waiting for their lease.
	for _, key := range []string{"/service/pg/members/first", "/service/pg/leader"} {
		harness.MustValue(client.Delete(p.t.Context(), key))(p.t)
	}
	p.replica.Await(p.t, "SELECT pg_is_in_recovery()", "f")
}

func TestPatroni(t *testing.T) { forEachScenario(t, harness.Postgres, startPatroni) }
