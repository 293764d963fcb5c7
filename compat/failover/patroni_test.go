package failover

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"keelson/compat/harness"
)

type patroniPair struct {
	t                *testing.T
	store            *harness.Server // Patroni's own
	primary, replica *harness.PatroniNode
}

func startPatroni(t *testing.T, synchronous bool) *patroniPair {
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

func TestPatroni(t *testing.T) {
	forEachScenario(t, harness.Postgres, func(t *testing.T, synchronous bool) pair { return startPatroni(t, synchronous) })
}

func (p *patroniPair) startInstance(name string) *harness.Server {
	return harness.Start(p.t, harness.Options{Kind: harness.Postgres, Name: name, Database: p.url()})
}

// awaitStreaming waits until the replica follows the primary, and has nothing left to replay.
func (p *patroniPair) awaitStreaming() {
	p.primary.Await(p.t, "SELECT replay_lsn = pg_current_wal_flush_lsn() FROM pg_stat_replication WHERE state = 'streaming'", "t")
}

// switchOver returns once the two have exchanged their roles.
func (p *patroniPair) switchOver() {
	p.primary.SwitchOverTo(p.t, p.replica)
	p.primary, p.replica = p.replica, p.primary
	p.awaitStreaming()
}

func TestPatroniSwitchesOverAndBack(t *testing.T) {
	t.Parallel()
	p := startPatroni(t, false)
	first, second := p.startInstance("a"), p.startInstance("b")
	for _, value := range []string{"there", "back"} {
		put(t, first, value)
		p.switchOver()
		expectValue(t, second, value)
		expectValue(t, first, value)
	}
	put(t, second, "last")
	expectValue(t, first, "last")
	expectNoBump(t, first)
}

// The old primary has a write that the new one lacks. It is rewound, and later becomes the primary again.
func TestPatroniRewindsTheOldPrimary(t *testing.T) {
	t.Parallel()
	p := startPatroni(t, false)
	instance := p.startInstance("a")
	put(t, instance, "kept")
	p.stopReplication()
	put(t, instance, "lost")
	p.failOver()
	p.primary, p.replica = p.replica, p.primary
	expectValue(t, instance, "kept")
	harness.Must(t, instance.AwaitLog("the database has lost writes", harness.Timeout))

	p.primary.Await(t, "ALTER ROLE replicator LOGIN", "ALTER ROLE")
	p.replica.Start(t)
	p.awaitStreaming()
	harness.Must(t, harness.Expect(strings.Contains(p.replica.Log(), "pg_rewind exit code=0"), "pg_rewind has not run"))
	put(t, instance, "after the rewind")
	p.switchOver()
	expectValue(t, instance, "after the rewind")
	harness.Must(t, harness.Expect(revision(t, instance)/bump == 1, "there was not exactly one bump"))
	harness.Must(t, harness.Expect(!strings.Contains(instance.Log(), precaution), "a known loss is called a precaution"))
}

// Patroni begins a timeline at every start, which was taken for a failover that may have lost writes.
func TestPatroniColdStart(t *testing.T) {
	t.Parallel()
	p := startPatroni(t, false)
	first, second := p.startInstance("a"), p.startInstance("b")
	harness.Must(t, first.Stop())
	put(t, second, "before")
	before := revision(t, second)
	harness.Must(t, second.Stop())
	p.replica.Stop(t)
	p.primary.Stop(t)

	p.primary.Start(t)
	p.primary.Await(t, "SELECT pg_walfile_name(pg_current_wal_lsn()) > '00000002'", "t")
	p.replica.Start(t)
	harness.Must(t, os.RemoveAll(second.DataDir))
	harness.Must(t, harness.StartAll(first, second))
	for _, instance := range []*harness.Server{first, second} {
		expectValue(t, instance, "before")
		harness.Must(t, harness.Expect(revision(t, instance) == before, "the revision has changed\n%s", instance.LogTail(3000)))
	}
}
