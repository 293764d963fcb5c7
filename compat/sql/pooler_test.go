package sql

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
	"keelson/compat/harness/linear"
)

// TestBehindAPooler: with few server connections for two processes, so that a session meets another one
// at every transaction.
func TestBehindAPooler(t *testing.T) {
	t.Parallel()
	p := harness.StartPostgres(t)
	for name, how := range map[string]struct {
		mode    string
		servers int
		listen  bool
	}{
		"transactions":        {"transaction", 3, false},
		"sessions":            {"session", 20, true},
		"sessions, by asking": {"session", 20, false},
	} {
		t.Run(name, func(t *testing.T) {
			url, err := p.CreateDatabase()
			harness.Must(t, err)
			c := emptyCluster(t, p, url, fmt.Sprintf("--backend-listen=%t", how.listen))
			pooled := p.URLVia(harness.StartPgBouncer(t, p, how.mode, how.servers).Port, c.database)
			for i := range 2 {
				c.add(harness.Options{Kind: harness.Postgres, Name: fmt.Sprintf("i%d", i), Database: pooled, Flags: c.flags}, nil)
			}
			workOnBoth(t, c)
			// What it has read from the tables must be what it had.
			harness.Must(t, c.instances[1].Process.Restart())
			last, err := c.awaitAll()
			harness.Must(t, err)
			harness.Must(t, c.equalHashes(last))
		})
	}
}

// workOnBoth writes through each of two and reads through the other, with a watch.
func workOnBoth(t *testing.T, c *cluster) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := pb.NewWatchClient(c.instances[1].Conn).Watch(ctx)
	harness.Must(t, err)
	harness.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("pooled")}}}))
	_, err = stream.Recv()
	harness.Must(t, err)
	for i := range 100 {
		from, to := c.instances[i%2], c.instances[1-i%2]
		value := linear.Unique("v")
		_, err := from.put(t.Context(), "pooled", value)
		harness.Must(t, err)
		answer, err := to.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("pooled")})
		if err != nil || len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != value {
			t.Fatalf("%d: %v %v", i, answer, err)
		}
		event, err := stream.Recv()
		if err != nil || len(event.Events) != 1 || string(event.Events[0].Kv.Value) != value {
			t.Fatalf("%d: %v %v", i, event, err)
		}
	}
	for _, one := range c.instances {
		for _, trouble := range []string{"prepared statement", "lost the connection", "database maintenance failed"} {
			if log := one.Process.Log(); strings.Contains(log, trouble) {
				t.Errorf("instance %d: %s\n%s", one.Index, trouble, one.Process.LogTail(2000))
			}
		}
	}
}

// TestADemotedServerBehindAPooler: the connections to the pooler outlive a switchover of the database, and
// whoever kept one had its linearizable reads answered by a standby, as old as that was.
func TestADemotedServerBehindAPooler(t *testing.T) {
	t.Parallel()
	p := harness.StartPostgres(t)
	url, err := p.CreateDatabase()
	harness.Must(t, err)
	c := emptyCluster(t, p, url)
	pooler := harness.StartPgBouncer(t, p, "transaction", 5)
	pooled := p.URLVia(pooler.Port, c.database)
	c.add(harness.Options{Kind: harness.Postgres, Name: "i0", Database: pooled, Flags: []string{"--backend-listen=false"}}, nil)
	one := c.instances[0]
	_, err = one.put(t.Context(), "k", linear.Unique("v"))
	harness.Must(t, err)
	_, err = one.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("k")}) // its connection is there
	harness.Must(t, err)
	pooler.Pause(t)
	harness.Must(t, p.Demote())
	pooler.Resume()
	for end := time.Now().Add(4 * time.Second); time.Now().Before(end); {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		if answer, err := one.KV.Range(ctx, &pb.RangeRequest{Key: []byte("k")}); err == nil {
			t.Fatalf("a standby answers a linearizable read: %v", answer)
		}
		cancel()
	}
	if code := one.readyz(); code != 503 {
		t.Errorf("/readyz is %d", code)
	}
	harness.Must(t, p.Promote())
	_, err = c.awaitAll()
	harness.Must(t, err)
}

// TestAPoolerOfTransactionsIsRefusedNotify: its watches would be late, and nothing would say why.
func TestAPoolerOfTransactionsIsRefusedNotify(t *testing.T) {
	t.Parallel()
	p := harness.StartPostgres(t)
	url, err := p.CreateDatabase()
	harness.Must(t, err)
	pooled := p.URLVia(harness.StartPgBouncer(t, p, "transaction", 5).Port, harness.DatabaseOf(url))
	if text := refusal(t, pooled); !strings.Contains(text, "--backend-listen=false") {
		t.Errorf("%q does not say what to do", text)
	}
}
