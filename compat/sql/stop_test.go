package sql

import (
	"context"
	"sync"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

// started counts the calls of a KV method that have reached the instance.
func (i *instance) started(t *testing.T, method string) float64 {
	t.Helper()
	series := `grpc_server_started_total{grpc_method="` + method + `",grpc_service="etcdserverpb.KV",grpc_type="unary"}`
	return harness.MustValue(i.Process.Metric(series))(t)
}

// TestAProcessEndsWhileItsDatabaseIsFrozen: SIGTERM must not wait for answers that do not come, with and
// without calls under way, whether the database stands still or the line is silent.
func TestAProcessEndsWhileItsDatabaseIsFrozen(t *testing.T) {
	t.Parallel()
	type freeze struct{ begin, end func() }
	for name, how := range map[string]func(c *cluster) freeze{
		"the database is frozen": func(c *cluster) freeze { return freeze{c.postgres.Pause, c.postgres.Resume} },
		"the line is silent": func(c *cluster) freeze {
			return freeze{c.instances[0].proxy.Hold, c.instances[0].proxy.Release}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1)
			one := c.instances[0]
			for _, busy := range []bool{false, true} {
				_, err := one.put(t.Context(), "kept", "before")
				harness.Must(t, err)
				fault := how(c)
				fault.begin()
				resume := sync.OnceFunc(fault.end)
				t.Cleanup(resume)
				var calls sync.WaitGroup
				if busy {
					puts, ranges := one.started(t, "Put"), one.started(t, "Range")
					calls.Go(func() { _, _ = one.put(t.Context(), "in", "vain") })
					calls.Go(func() { _, _ = one.KV.Range(context.Background(), &pb.RangeRequest{Key: []byte("kept")}) })
					harness.Await(t, "both calls reach the server", func() bool {
						return one.started(t, "Put") > puts && one.started(t, "Range") > ranges
					})
				}
				begun := time.Now()
				one.Process.Signal(syscall.SIGTERM)
				select {
				case <-one.Process.Exited():
					t.Logf("busy=%t: ended after %s", busy, time.Since(begun))
				case <-time.After(12 * time.Second):
					t.Fatalf("busy=%t: still there 12 s after SIGTERM\n%s", busy, one.Process.LogTail(2000))
				}
				resume()
				calls.Wait()
				harness.Must(t, one.Process.Stop())
				harness.Must(t, one.Process.Start())
				_, err = one.Await(recovery)
				harness.Must(t, err)
				answer, err := one.KV.Range(t.Context(), &pb.RangeRequest{Key: []byte("kept")})
				if err != nil || len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != "before" {
					t.Fatalf("after the start: %v %v", answer, err)
				}
			}
		})
	}
}
