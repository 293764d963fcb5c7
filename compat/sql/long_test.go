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

// blocks counts the accesses to blocks of the log head's table. It ends the instances' sessions, because a session
// publishes its statistics only now and then, but always before it exits.
func (c *cluster) blocks() int64 {
	c.t.Helper()
	c.ask("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'keelson'")
	text := c.ask("SELECT heap_blks_hit + heap_blks_read FROM pg_statio_user_tables WHERE relname = 'log_head'")
	harness.MustValue(c.awaitAll())(c.t)
	return harness.MustValue(strconv.ParseInt(text, 10, 64))(c.t)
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
