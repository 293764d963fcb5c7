package sql

import (
	"context"
	"fmt"
	"math/rand/v2"
	osexec "os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// waitForCluster makes the next statement see what other nodes have committed.
const waitForCluster = "SET wsrep_sync_wait = 1; "

// Three instances list the nodes in different orders. No failure of one node may cost a write or cause a bump.
func TestGalera(t *testing.T) {
	nodes := harness.StartGalera(t, 3)
	c := emptyCluster(t, nodes[0], harness.MustValue(nodes[0].CreateDatabase())(t))
	for i := range nodes {
		url := harness.MySQLURL(c.database, nodes[i].Port, nodes[(i+1)%3].Port, nodes[(i+2)%3].Port)
		c.add(harness.Options{Kind: harness.MySQL, Name: fmt.Sprint("i", i), Database: url}, nil)
	}
	writer := func() (node *harness.MySQLServer) {
		harness.Eventually(t, func() error {
			var used []*harness.MySQLServer
			for _, each := range nodes {
				// Each instance has a connection for the log and one for maintenance. Surveys come and go.
				if out, _ := each.Exec("", "SELECT count(*) > 1 FROM information_schema.processlist WHERE user = 'keelson'"); out == "1" {
					used = append(used, each)
					node = each
				}
			}
			return harness.Expect(len(used) == 1, "the instances use %d nodes", len(used))
		})
		return node
	}
	harm := func(begin, end func(*harness.MySQLServer) error) func(*cluster, *rand.Rand) error {
		return func(c *cluster, random *rand.Rand) error {
			node := writer()
			if random.IntN(4) == 0 {
				node = nodes[random.IntN(len(nodes))]
			}
			harness.Must(t, begin(node))
			linear.UpTo(random, time.Second)
			if _, err := c.awaitAll(); err != nil {
				return fmt.Errorf("without one node: %w", err)
			}
			harness.Must(t, end(node))
			return harness.Poll(2*harness.Timeout, func() error { return harness.GaleraIsWhole(nodes) })
		}
	}
	rounds := 2
	if harness.Proving() {
		rounds = 18
	}
	linearizable(t, c, []fault{
		{"a node is killed", harm(func(node *harness.MySQLServer) error { node.Kill(); return nil }, (*harness.MySQLServer).Start)},
		{"a node hangs", harm(func(node *harness.MySQLServer) error { node.Pause(); return nil },
			func(node *harness.MySQLServer) error { node.Resume(); return nil })},
		{"a node is partitioned", harm(func(node *harness.MySQLServer) error { return node.Isolate(true) },
			func(node *harness.MySQLServer) error { return node.Isolate(false) })},
	}, rounds, harness.Seed(t))

	// As where each machine runs an instance and a node.
	c.add(harness.Options{Kind: harness.MySQL, Name: "local", Database: harness.MySQLURL(c.database,
		nodes[(slices.Index(nodes, writer())+1)%3].Port)}, nil)
	revision := harness.MustValue(c.awaitAll())(t)
	harness.Must(t, harness.Expect(revision < 1_000_000_000, "the revision was bumped to %d", revision))
}

// conflictDuration is how long writers on different nodes compete.
func conflictDuration() time.Duration {
	if harness.Proving() {
		return 5 * time.Minute
	}
	return 20 * time.Second
}

// Instances also write through different nodes for a moment after a failover. A node does not always report that it
// has rolled back a transaction for another node's; about one conflict in some thousands of writes is of that kind.
func TestGaleraWritersOnDifferentNodes(t *testing.T) {
	nodes := harness.StartGalera(t, 2)
	c := emptyCluster(t, nodes[0], harness.MustValue(nodes[0].CreateDatabase())(t))
	for i, node := range nodes {
		c.add(harness.Options{Kind: harness.MySQL, Name: fmt.Sprint("i", i), Database: harness.MySQLURL(c.database, node.Port)}, nil)
	}
	ctx, cancel := context.WithTimeout(t.Context(), conflictDuration())
	defer cancel()
	expectUniqueRevisions(ctx, t, c)
}

// A change of a table's definition rolls transactions back in the same way, also on its own node, and far more often.
func TestGaleraWritersBesideOptimizeTable(t *testing.T) {
	node := harness.StartGalera(t, 1)[0]
	c := emptyCluster(t, node, harness.MustValue(node.CreateDatabase())(t))
	c.grow(2)
	ctx, cancel := context.WithTimeout(t.Context(), conflictDuration()/2)
	var operator sync.WaitGroup
	defer operator.Wait()
	defer cancel()
	operator.Go(func() {
		for ctx.Err() == nil {
			if _, err := node.Exec(c.database, "OPTIMIZE TABLE keelson_log; DO SLEEP(0.1)"); err != nil {
				t.Error(err)
				return
			}
		}
	})
	expectUniqueRevisions(ctx, t, c)
}

// expectUniqueRevisions writes through each instance until ctx ends. A lost write shows as a revision used twice, or as a bump.
func expectUniqueRevisions(ctx context.Context, t *testing.T, c *cluster) {
	revisions := make([][]int64, len(c.instances))
	var writers sync.WaitGroup
	for i, one := range c.instances {
		client := harness.MustValue(one.Process.Client())(t)
		defer client.Close()
		writers.Go(func() {
			for ctx.Err() == nil {
				if response, err := client.Put(ctx, fmt.Sprint("key", i), "value"); err == nil {
					revisions[i] = append(revisions[i], response.Header.Revision)
				}
			}
		})
	}
	writers.Wait()

	for i, acknowledged := range revisions {
		harness.Must(t, harness.Expect(len(acknowledged) > 0, "instance %d acknowledged no write", i))
	}
	all := slices.Sorted(slices.Values(slices.Concat(revisions...)))
	for i := 1; i < len(all); i++ {
		harness.Must(t, harness.Expect(all[i] != all[i-1], "two writes were acknowledged at revision %d", all[i]))
	}
	revision := harness.MustValue(c.awaitAll())(t)
	harness.Must(t, harness.Expect(revision < 1_000_000_000, "the revision was bumped to %d", revision))
	t.Logf("%d writes", len(all))
}

// A checkpoint, a change of the keyring and a bump take several packets. Of these, only a bump can be made to conflict at will.
func TestGaleraStoresEveryTransactionThatItAcknowledges(t *testing.T) {
	nodes := harness.StartGalera(t, 2)
	c := emptyCluster(t, nodes[0], harness.MustValue(nodes[0].CreateDatabase())(t))
	c.add(harness.Options{Kind: harness.MySQL, Name: "i0", Database: harness.MySQLURL(c.database, nodes[0].Port)}, nil)
	harness.Must(t, c.instances[0].Process.Stop())
	batches := func() int { return c.batches(waitForCluster) }
	before := batches()

	deadline := time.Now().Add(conflictDuration())
	var acknowledged atomic.Int64
	var writers sync.WaitGroup
	for _, node := range slices.Concat(nodes, nodes) {
		url := harness.MySQLURL(c.database, node.Port)
		writers.Go(func() {
			for time.Now().Before(deadline) {
				if bumpByOne(t, url) == nil {
					acknowledged.Add(1)
				}
			}
		})
	}
	writers.Wait()

	stored := int64(batches() - before)
	harness.Must(t, harness.Expect(acknowledged.Load() > 0, "no bump succeeded"))
	harness.Must(t, harness.Expect(stored >= acknowledged.Load(), "%d bumps succeeded, but %d are stored", acknowledged.Load(), stored))
	t.Logf("%d bumps succeeded, and %d are stored", acknowledged.Load(), stored)
}

// Dropping a table commits the transaction, which must not be taken for a rollback by another node.
func TestGaleraKeepsNoTablesOfAFailedMigration(t *testing.T) {
	node := harness.StartGalera(t, 1)[0]
	url := harness.MustValue(node.CreateDatabase())(t)
	missing := filepath.Join(t.TempDir(), "missing")
	binary := harness.MustValue(harness.KeelsonBinary())(t)
	out, err := osexec.CommandContext(t.Context(), binary, "migrate", "--from=snapshot:"+missing, "--to="+url).CombinedOutput()
	harness.Must(t, harness.Expect(err != nil && strings.Contains(string(out), "does not exist"), "%v: %s", err, out))
	harness.Must(t, harness.Expect(!strings.Contains(string(out), "1305"), "the savepoint was missed: %s", out))
	tables := harness.MustValue(node.Exec(harness.DatabaseOf(url), "SHOW TABLES"))(t)
	harness.Must(t, harness.Expect(tables == "", "these tables remain: %s", tables))
}

// The node stays ready, but a connection that begins meanwhile never replicates its writes.
func TestGaleraNodeWithReplicationOffGetsNoWrites(t *testing.T) {
	nodes := harness.StartGalera(t, 2)
	c := emptyCluster(t, nodes[1], harness.MustValue(nodes[0].CreateDatabase())(t))
	c.add(harness.Options{Kind: harness.MySQL, Name: "i0", Database: harness.MySQLURL(c.database, nodes[0].Port, nodes[1].Port)}, nil)
	harness.MustValue(nodes[0].Exec("", "SET GLOBAL wsrep_on = OFF; KILL USER keelson"))(t)

	harness.Eventually(t, func() error {
		_, err := c.instances[0].put(t.Context(), "key", "acknowledged")
		return err
	})
	stored := c.ask(waitForCluster + "SELECT (SELECT count(*) FROM keelson_log WHERE commands LIKE '%acknowledged%') + " +
		"(SELECT count(*) FROM keelson_kv)")
	harness.Must(t, harness.Expect(stored != "0", "the other node lacks the write"))
	err := bumpByOne(t, harness.MySQLURL(c.database, nodes[0].Port))
	harness.Must(t, harness.Expect(err != nil && strings.Contains(err.Error(), "wsrep_on is OFF"), "a bump on that node: %v", err))
}

func TestGaleraNodeWithDirtyReadsServesNoStaleRead(t *testing.T) {
	nodes := harness.StartGalera(t, 2)
	harness.MustValue(nodes[0].Exec("", "SET GLOBAL wsrep_provider_options = 'pc.weight=2'"))(t) // it is a quorum by itself
	harness.MustValue(nodes[1].Exec("", "SET GLOBAL wsrep_dirty_reads = ON"))(t)
	c := emptyCluster(t, nodes[0], harness.MustValue(nodes[0].CreateDatabase())(t))
	for i, node := range nodes {
		c.add(harness.Options{Kind: harness.MySQL, Name: fmt.Sprint("i", i), Database: harness.MySQLURL(c.database, node.Port)}, nil)
	}
	harness.MustValue(c.awaitAll())(t)

	harness.Must(t, nodes[1].Isolate(true))
	harness.Eventually(t, func() error {
		_, err := c.instances[0].put(t.Context(), "key", "value")
		return err
	})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	response, err := c.instances[1].KV.Range(ctx, &pb.RangeRequest{Key: []byte("key")})
	harness.Must(t, harness.Expect(err != nil, "a node without a quorum served a linearizable read: %v", response))
}
