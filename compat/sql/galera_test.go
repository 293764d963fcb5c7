package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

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
