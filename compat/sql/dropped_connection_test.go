package sql

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// The connections of the log, the housekeeper, the listener and the read barrier.
const connectionsPerInstance = 4

const abandonedMessage = "the server is not running the statement"

func (i *instance) writeAndRead(t *testing.T) error {
	if _, err := i.put(t.Context(), "key", "value"); err != nil {
		return err
	}
	_, err := i.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("key")})
	return err
}

// TestAConnectionThatAProxyDroppedIsReplaced drops another connection of each instance. Its other
// connections keep working, so the database as a whole never looks silent.
func TestAConnectionThatAProxyDroppedIsReplaced(t *testing.T) {
	t.Parallel()
	dropEachConnection(t, newCluster(t, connectionsPerInstance))
}

// dropEachConnection needs as many instances as each has connections.
func dropEachConnection(t *testing.T, c *cluster) {
	var closed []<-chan struct{}
	for _, one := range c.instances {
		harness.Eventually(t, func() error { return one.writeAndRead(t) })
		harness.Await(t, "all connections are open", func() bool { return one.proxy.Connections() == len(c.instances) })
	}
	for index, one := range c.instances {
		closed = append(closed, one.proxy.DropServerSide(index))
	}
	results := make(chan error, len(c.instances))
	for index, one := range c.instances {
		go func() {
			results <- harness.Poll(harness.Timeout, func() error {
				err := one.writeAndRead(t)
				select {
				case <-closed[index]:
					return err
				default:
					return fmt.Errorf("connection %d is still open; the last request returned %v", index, err)
				}
			})
		}()
	}
	for range c.instances {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}

// TestAStatementThatWaitsForALockKeepsItsConnection covers a slow statement, which a mere timeout would
// cut off and repeat without end.
func TestAStatementThatWaitsForALockKeepsItsConnection(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	one := c.instances[0]
	release := c.hold("LOCK TABLE keelson.log_head IN SHARE MODE")
	_, err := one.put(t.Context(), "key", "blocked")
	harness.Must(t, harness.Expect(err != nil, "a write passed the lock"))
	harness.Await(t, "the append has outlasted a probe", func() bool {
		return c.ask("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event_type = 'Lock' "+
			"AND query LIKE 'WITH head%' AND query_start < now() - interval '20 s'") == "t"
	})
	release()
	harness.Eventually(t, func() error { return one.writeAndRead(t) })
	if log := one.Process.Log(); strings.Contains(log, abandonedMessage) {
		t.Fatalf("a connection was abandoned:\n%s", log)
	}
}
