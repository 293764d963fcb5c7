package sql

import (
	"fmt"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// heartbeatsPassALock makes a checkpoint wait for a lock on kv. `waitBegan` gives the times at which
// statements began to wait, in milliseconds.
func heartbeatsPassALock(t *testing.T, c *cluster, unlock func(), instances, waitBegan string) {
	one := c.instances[0]
	harness.Eventually(t, func() error { return one.writeAndRead(t) })
	connections := one.proxy.Connections()
	for i := range 17 { // a checkpoint is due after 16 MiB
		harness.MustValue(one.put(t.Context(), fmt.Sprint("large", i), strings.Repeat("v", 1<<20)))(t)
	}
	harness.Await(t, "a heartbeat is written 5 s into the wait", func() bool {
		return c.ask(fmt.Sprintf("SELECT count(*) FROM %s WHERE heartbeat - 5000 > ANY (%s)", instances, waitBegan)) == "1"
	})
	unlock()
	harness.Await(t, "the additional connection is closed", func() bool { return one.proxy.Connections() <= connections })
}

// Heartbeats shared a connection with checkpoints, so VACUUM FULL took an instance off the member list.
func TestHeartbeatsPassALockOnTheKeys(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	heartbeatsPassALock(t, c, c.hold("LOCK TABLE keelson.kv"), "keelson.instances",
		"SELECT extract(epoch FROM query_start) * 1000 FROM pg_stat_activity WHERE wait_event_type = 'Lock'")
}

func TestMySQLHeartbeatsPassALockOnTheKeys(t *testing.T) {
	t.Parallel()
	c := newClusterOn(t, harness.MySQL, 1)
	heartbeatsPassALock(t, c, c.holdMySQL("LOCK TABLES keelson_kv WRITE"), "keelson_instances",
		"SELECT (UNIX_TIMESTAMP() - time) * 1000 FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'")
}
