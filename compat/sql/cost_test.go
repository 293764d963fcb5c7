package sql

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// These tests count statements and round trips. A slow machine does not raise the counts.

// statementsDuring gives how many statements the server got while `work` ran, and the seconds that it took.
func (c *cluster) statementsDuring(work func()) (statements, seconds float64) {
	questions := func() float64 {
		return harness.MustValue(strconv.ParseFloat(strings.Fields(c.ask("SHOW GLOBAL STATUS LIKE 'Questions'"))[1], 64))(c.t)
	}
	began, before := time.Now(), questions()
	work()
	return questions() - before, time.Since(began).Seconds()
}

// An instance polled every 50 ms for the writes of others, although there were none: 28 statements a second.
func TestMySQLGetsFewStatementsFromASingleInstance(t *testing.T) {
	t.Parallel()
	const perSecond, perWrite, writes = 7, 8, 100
	const occasional = 30 // a check of the server's role, and the test's own statements
	c := newClusterOn(t, harness.MySQL, 1)
	one := c.instances[0]
	harness.Eventually(t, func() error { return one.writeAndRead(t) })

	statements, seconds := c.statementsDuring(func() { time.Sleep(5 * time.Second) })
	harness.Must(t, harness.Expect(statements > 0 && statements <= perSecond*seconds+occasional,
		"idle: %.0f statements in %.1f s", statements, seconds))
	statements, seconds = c.statementsDuring(func() {
		for range writes {
			harness.MustValue(one.put(t.Context(), "key", "value"))(t)
		}
	})
	harness.Must(t, harness.Expect(statements <= perWrite*writes+perSecond*seconds+occasional,
		"%d writes: %.0f statements in %.1f s", writes, statements, seconds))
}

// An instance that was alone must poll quickly again once another writes. If it polled once a second, each of
// these events would take that long, since the next write follows the previous event.
func TestMySQLIsPolledQuicklyWhileAnotherInstanceWrites(t *testing.T) {
	t.Parallel()
	c := newClusterOn(t, harness.MySQL, 2)
	first, joined := c.instances[0], c.instances[1]
	stream := harness.MustValue(pb.NewWatchClient(first.Conn).Watch(t.Context()))(t)
	harness.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("heard")}}}))
	harness.MustValue(stream.Recv())(t)
	const events = 5
	harness.Await(t, "several events arrive between two heartbeats", func() bool {
		const heartbeat = "SELECT heartbeat FROM keelson_instances WHERE name = 'i0'"
		before := c.ask(heartbeat)
		for range events {
			harness.MustValue(joined.put(t.Context(), "heard", "value"))(t)
			harness.MustValue(stream.Recv())(t)
		}
		return c.ask(heartbeat) == before
	})
}

// roundTripsToFirstAppend reports how often the first connection that appends has waited for the server.
func roundTripsToFirstAppend(result chan<- int) func() messageFilter {
	return func() messageFilter {
		roundTrips := 0
		return func(message serverMessage) []serverMessage {
			if message.kind == 'Z' { // ReadyForQuery
				roundTrips++
			}
			if message.kind == 'C' && bytes.HasPrefix(message.body, []byte("INSERT ")) {
				select {
				case result <- roundTrips:
				default:
				}
			}
			return []serverMessage{message}
		}
	}
}

// Writes wait for each round trip of a switchover. With 150 ms for each, they stopped for 12 to 18 s.
func TestASwitchoverTakesFewRoundTrips(t *testing.T) {
	t.Parallel()
	const limit = 28
	primary := harness.StartPostgres(t)
	url := harness.MustValue(primary.CreateDatabase())(t)
	standby := harness.MustValue(primary.Standby())(t)
	t.Cleanup(standby.Remove)
	result := make(chan int, 1)
	here := fmt.Sprintf("127.0.0.1:%d", primary.Port)
	both := fmt.Sprintf("%s,127.0.0.1:%d", here, startRelay(t, standby.Port, roundTripsToFirstAppend(result)))
	one := on(t, primary, strings.Replace(url, here, both, 1), harness.Options{}).instances[0]
	harness.MustValue(one.put(t.Context(), "key", "before"))(t)

	harness.Must(t, primary.Stop())
	harness.Must(t, standby.Promote())
	harness.Eventually(t, func() error { return one.writeAndRead(t) })
	roundTrips := <-result
	t.Logf("%d round trips", roundTrips)
	harness.Must(t, harness.Expect(roundTrips <= limit, "%d round trips, expected at most %d", roundTrips, limit))
}
