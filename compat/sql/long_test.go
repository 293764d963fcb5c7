package sql

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// hold opens a transaction of somebody else that begins with a statement and stays until end is called.
func (c *cluster) hold(statement string) (end func()) {
	c.t.Helper()
	name := linear.Unique("held")
	done := make(chan error, 1)
	go func() {
		_, err := c.postgres.Exec(c.database, fmt.Sprintf(
			"SET application_name = '%s'; BEGIN ISOLATION LEVEL REPEATABLE READ; %s; SELECT pg_sleep(55)", name, statement))
		done <- err
	}()
	sleeps := fmt.Sprintf("FROM pg_stat_activity WHERE application_name = '%s' AND wait_event = 'PgSleep'", name)
	harness.Await(c.t, "the transaction is open", func() bool {
		return exec(c.t, c.postgres, "SELECT count(*) "+sleeps) == "1"
	})
	return func() {
		exec(c.t, c.postgres, "SELECT pg_terminate_backend(pid) "+sleeps)
		<-done
	}
}

// blocks counts those that were looked at in the table of the log's head, once the server's sessions have
// told what they did.
func (c *cluster) blocks() (last int64) {
	c.t.Helper()
	time.Sleep(2500 * time.Millisecond)
	text, err := c.postgres.Exec(c.database,
		"SELECT heap_blks_hit + heap_blks_read FROM pg_statio_user_tables WHERE relname = 'log_head'")
	harness.Must(c.t, err)
	last, err = strconv.ParseInt(text, 10, 64)
	harness.Must(c.t, err)
	return last
}

// TestALongTransactionBesideIt: a report held a transaction open, so that no version of the row of the log's
// head could be removed, and each write looked at all of them.
func TestALongTransactionBesideIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	work := func(puts int) {
		t.Helper()
		for i := range puts {
			_, err := c.instances[i%2].put(t.Context(), "k", linear.Unique("v"))
			harness.Must(t, err)
			_, err = c.instances[1-i%2].KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("k")})
			harness.Must(t, err)
		}
	}
	work(10)
	defer c.hold("SELECT count(*) FROM pg_class")()
	// What a quarter of an hour leaves behind, at once.
	_, err := c.postgres.Exec(c.database, `DO $$ DECLARE t tid; BEGIN SELECT ctid INTO t FROM keelson.log_head;
		FOR i IN 1..40000 LOOP UPDATE keelson.log_head SET hash = hash WHERE ctid = t RETURNING ctid INTO t; END LOOP; END $$`)
	harness.Must(t, err)
	work(2) // the last that see them all under one key
	before := c.blocks()
	const puts = 200
	work(puts)
	looked := float64(c.blocks()-before) / puts
	t.Logf("%.1f blocks of the head's table for a write and a read", looked)
	if looked > 40 {
		t.Errorf("%.1f blocks of the head's table for a write and a read", looked)
	}
}

// TestTheHeadGetsItsKey: tables of the first releases have another one. It is exchanged under running servers
// as soon as nobody reads the table, and until then they work on.
func TestTheHeadGetsItsKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	key := func() string {
		out, err := c.postgres.Exec(c.database,
			"SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'keelson.log_head'::regclass AND contype = 'p'")
		harness.Must(t, err)
		return out
	}
	if now := key(); now != "PRIMARY KEY (seq)" {
		t.Errorf("new tables have %s", now)
	}
	_, err := c.postgres.Exec(c.database, "ALTER TABLE keelson.log_head DROP CONSTRAINT log_head_pkey, ADD PRIMARY KEY (one)")
	harness.Must(t, err)
	padding := strings.Repeat("x", 1_000_000)
	saved := func() int64 { // checkpoints, behind each of which the key is looked at
		n, err := c.postgres.Exec(c.database, "SELECT applied_seq FROM keelson.checkpoint")
		harness.Must(t, err)
		seq, err := strconv.ParseInt(n, 10, 64)
		harness.Must(t, err)
		return seq
	}
	step := func() {
		t.Helper()
		before := saved()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for i := 0; i < 18 || saved() == before; i++ {
			_, err := c.instances[i%2].put(ctx, fmt.Sprintf("k%d", i%4), padding)
			harness.Must(t, err)
		}
	}
	end := c.hold("SELECT * FROM keelson.log_head") // as a dump does
	step()
	if now := key(); now != "PRIMARY KEY (one)" {
		t.Errorf("the key is %s while somebody reads the table", now)
	}
	end()
	step()
	harness.Await(t, "the key is seq", func() bool { return key() == "PRIMARY KEY (seq)" })
	last, err := c.awaitAll()
	harness.Must(t, err)
	harness.Must(t, c.equalHashes(last))
}
