package isolation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"keelson/compat/harness"
)

func TestQuotasOnEveryBackend(t *testing.T) {
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			options := newQuotaFile(t, `{prefix: "/*/", bytes: 10000, keys: 3}`).options(kind)
			if kind.Remote() {
				options.Database = harness.MustValue(harness.NewSharedURL(kind))(t)
			}
			if kind != harness.Memory {
				options.Flags = append(options.Flags, "--value-cache-bytes=1")
			}
			s := harness.Start(t, options)
			c, ctx := harness.Connect(t, s), t.Context()
			lease := harness.MustValue(c.Grant(ctx, 600))(t).ID
			harness.Must(t, errors.Join(put(t, c, "/a/1", 6000), put(t, c, "/a/2", 4000, clientv3.WithLease(lease)),
				put(t, c, "/b/1", 10), put(t, c, "/b/2", 10), put(t, c, "/b/3", 10), put(t, c, "outside", 20000)))
			if kind != harness.Memory {
				harness.Must(t, s.Restart())
				c = harness.Connect(t, s)
			}
			expectOverQuota(t, put(t, c, "/a/3", 4), "/a/")
			expectOverQuota(t, put(t, c, "/a/1", 8000), "/a/")
			expectOverQuota(t, put(t, c, "/b/4", 10), "/b/")
			nested := clientv3.OpTxn(nil, nil, []clientv3.Op{clientv3.OpPut("/b/4", "")})
			expectOverQuota(t, errorOf(c.Txn(ctx).Then(clientv3.OpPut("/c/1", ""), nested).Commit()), "/b/")
			// kube-apiserver must learn that the object which it updates is gone.
			update := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision("/b/gone"), "=", 2)).Then(clientv3.OpPut("/b/gone", ""))
			harness.Must(t, errors.Join(errorOf(update.Commit()), put(t, c, "/a/1", 6100), put(t, c, "/b/1", 5000),
				errorOf(c.Put(ctx, "/a/1", "", clientv3.WithIgnoreValue()))))
			awaitMetric(t, s, quotaSeries("used", "bytes", "/a/"), 10100)
			awaitMetric(t, s, quotaSeries("rejected_total", "keys", "/b/"), 2)
			expectOutput(t, s, "inspect", "9.9 KiB 9.8 KiB 2 3 - 2 /a/")
			expectOutput(t, s, "doctor", "WARNING prefix-quotas /b/ holds 4.9 KiB (limit 9.8 KiB) in 3 keys (limit 3), and rejected")

			harness.Must(t, errors.Join(errorOf(c.Revoke(ctx, lease)), put(t, c, "/a/3", 3900),
				errorOf(c.Delete(ctx, "/b/1")), put(t, c, "/b/4", 10)))
			alarms, partial := harness.MustValue(c.AlarmList(ctx))(t).Alarms, harness.MustValue(c.Get(ctx, "/c/1"))(t).Kvs
			if len(alarms)+len(partial) > 0 {
				t.Errorf("rejected writes have left %v and %v", alarms, partial)
			}
		})
	}
}

func TestReload(t *testing.T) {
	t.Parallel()
	file := newQuotaFile(t, "")
	s := harness.Start(t, file.options(harness.Native))
	c := harness.Connect(t, s)
	harness.Must(t, errors.Join(put(t, c, "/a/1", 10), put(t, c, "/a/2", 10)))
	const rules = "{prefix: /a/, keys: 1}, {prefix: /typo/, keys: 1}"
	for _, spoil := range []func(){
		func() { file.write(t, "{prefix: /a/, kees: 5}") },
		func() { harness.Must(t, os.Truncate(string(file), 0)) },
		func() { harness.Must(t, os.Remove(string(file))) },
	} {
		file.write(t, rules)
		awaitMetric(t, s, "keelson_quota_config_rejected", 0)
		awaitMetric(t, s, quotaSeries("used", "keys", "/a/"), 2)
		spoil()
		awaitMetric(t, s, "keelson_quota_config_rejected", 1)
		expectOverQuota(t, put(t, c, "/a/3", 10), "/a/")
		expectOutput(t, s, "doctor", "CRITICAL prefix-quotas "+string(file)+" was rejected", "such as /typo/")
		other := harness.PrepareForTest(t, file.options(harness.Memory))
		if err := other.Start(); err == nil || !strings.Contains(other.Log(), "--quota-config "+string(file)+": ") {
			t.Errorf("a start with that file gives %v", err)
		}
	}
	awaitMetric(t, s, quotaSeries("rejected_total", "keys", "/a/"), 3)
	file.write(t, "")
	harness.Eventually(t, func() error { return put(t, c, "/a/3", 10) })
}

func TestConcurrentWritesStayWithinTheLimit(t *testing.T) {
	t.Parallel()
	c := harness.Connect(t, harness.Start(t, newQuotaFile(t, "{prefix: /a/, keys: 50}").options(harness.Native)))
	var group sync.WaitGroup
	for i := range 500 {
		group.Go(func() { _ = put(t, c, fmt.Sprint("/a/", i), 100) })
	}
	group.Wait()
	// A write counts twice for an instant, so the last ones may have been rejected early.
	for i := 0; put(t, c, fmt.Sprint("/a/last", i), 100) == nil && i < 100; i++ {
	}
	if keys := harness.MustValue(c.Get(t.Context(), "/a/", clientv3.WithPrefix()))(t).Count; keys != 50 {
		t.Errorf("%d keys, want 50", keys)
	}
}

// With etcd among the members, and a rate so low that only the burst counts.
func TestMembersShareOneQuota(t *testing.T) {
	t.Parallel()
	flags := newQuotaFile(t, "{prefix: /rate/, writes-per-second: 0.001, burst: 10}, {prefix: /keys/, keys: 2}").options("").Flags
	members := harness.StartCluster(t, harness.Options{Kind: harness.Native}, 3,
		harness.WithKinds(harness.Native, harness.Native, harness.Etcd), func(_ int, m *harness.Server) error {
			if m.Kind == harness.Native {
				m.Flags = append(m.Flags, flags...)
			}
			return nil
		})
	clients := map[harness.Kind][]*clientv3.Client{}
	for _, m := range members {
		clients[m.Kind] = append(clients[m.Kind], harness.Connect(t, m))
	}
	for i := range 3 {
		harness.Retry(t, func(context.Context) error { return put(t, clients[harness.Etcd][0], fmt.Sprint("/keys/", i), 10) })
	}
	admitted := 0
	for i := range 30 {
		c := clients[harness.Native][i%2]
		harness.Retry(t, func(ctx context.Context) error { return errorOf(c.Get(ctx, "caught up")) })
		expectOverQuota(t, put(t, c, "/keys/new", 10), "/keys/")
		if !overQuota(put(t, c, "/rate/key", 10), "/rate/") {
			admitted++
		}
	}
	// The second member's burst starts one write later.
	if admitted < 10 || admitted > 12 {
		t.Errorf("two members have admitted %d writes of a burst of 10", admitted)
	}
}

func TestDeniedWritesUseNoQuota(t *testing.T) {
	t.Parallel()
	file := newQuotaFile(t, `{prefix: "/*/", writes-per-second: 0.001, burst: 1}`)
	s := harness.Start(t, file.options(harness.Native, "--bcrypt-cost=4"))
	c, ctx := harness.Connect(t, s), t.Context()
	for _, user := range []string{"root", "a", "b"} {
		harness.Must(t, errors.Join(errorOf(c.UserAdd(ctx, user, "password")), errorOf(c.RoleAdd(ctx, user)),
			errorOf(c.UserGrantRole(ctx, user, user)),
			errorOf(c.RoleGrantPermission(ctx, user, "/"+user+"/", "/"+user+"0", clientv3.PermissionType(clientv3.PermWrite)))))
	}
	harness.Must(t, errorOf(c.AuthEnable(ctx)))
	as := func(user string) error {
		c := harness.MustValue(clientv3.New(clientv3.Config{
			Endpoints: []string{s.ClientURL}, Username: user, Password: "password", Logger: zap.NewNop()}))(t)
		defer c.Close()
		return put(t, c, "/a/key", 10)
	}
	before, first, second, after := as("b"), as("a"), as("a"), as("b")
	harness.Must(t, first)
	expectOverQuota(t, second, "/a/")
	if !errors.Is(before, rpctypes.ErrPermissionDenied) || !errors.Is(after, rpctypes.ErrPermissionDenied) {
		t.Errorf("another user gets %v and %v", before, after)
	}
}

// With auth enabled, /metrics named every tenant and namespace to anybody.
func TestMetricsOfTenants(t *testing.T) {
	t.Parallel()
	file := newQuotaFile(t, `{prefix: "/*/{resource}/*/", keys: 200, bytes-per-second: 1Mi}, {prefix: "/*/nodes/", keys: 1}`)
	for flag, prefix := range map[string]string{
		"--metrics=basic":         "rule 1",
		"--quota-metrics-by-rule": "/*/{resource}/*/",
		"--metrics-name-tenants":  "/acme/pods/takeover-plan/",
	} {
		s := harness.Start(t, file.options(harness.Memory, "--bcrypt-cost=4", flag))
		c, ctx := harness.Connect(t, s), t.Context()
		harness.Must(t, errors.Join(errorOf(c.UserAdd(ctx, "root", "password")), errorOf(c.UserGrantRole(ctx, "root", "root"))))
		for i := range 100 {
			harness.Must(t, put(t, c, fmt.Sprint("/acme/pods/takeover-plan/", i), 100))
		}
		harness.Must(t, s.AwaitLog(`"rules":["/*/nodes/"]`, harness.Timeout))
		expectOutput(t, s, "inspect", "100 200 1.0 MiB 0 /acme/pods/takeover-plan/")
		awaitMetric(t, s, `keelson_resource_keys{resource="/acme/pods"}`, 100)
		harness.Must(t, errorOf(c.AuthEnable(ctx)))
		awaitMetric(t, s, quotaSeries("used", "keys", prefix), 100)
		page := harness.MustValue(s.Metrics())(t)
		for _, name := range []string{"acme", "takeover-plan"} {
			if named := strings.Contains(page, name); named != (flag == "--metrics-name-tenants") {
				t.Errorf("with %s, /metrics names %s: %t", flag, name, named)
			}
		}
	}
}

// As under kubeadm, the port for metrics needs no certificate. It named the tenants that the client port keeps to itself.
func TestMetricsBesideClientCertificates(t *testing.T) {
	t.Parallel()
	file := newQuotaFile(t, `{prefix: "/*/{resource}/*/", keys: 200}`)
	for prefix, flags := range map[string][]string{
		"rule 1":                    {"--listen-metrics-urls=http://" + harness.FreeAddress(t)},
		"/acme/pods/takeover-plan/": {"--listen-metrics-urls=https://" + harness.FreeAddress(t)},
	} {
		options := file.options(harness.Memory, flags...)
		options.TLS = harness.MutualTLS(t)
		s := harness.Start(t, options)
		harness.Must(t, put(t, harness.Connect(t, s), "/acme/pods/takeover-plan/a", 100))
		awaitMetric(t, s, quotaSeries("used", "keys", prefix), 1)
	}
}

// The keys are counted anew while they change: for new rules, after a restart, and after a snapshot from the leader.
func TestUsageStaysExact(t *testing.T) {
	t.Parallel()
	file := newQuotaFile(t, "")
	members := harness.StartCluster(t, file.options(harness.Native, "--snapshot-catchup-entries=10"), 3)
	c, random := harness.Connect(t, members[0]), rand.New(rand.NewPCG(harness.Seed(t), 0))
	var writes atomic.Int64
	var stop atomic.Bool
	var group sync.WaitGroup
	finish := func() { stop.Store(true); group.Wait() }
	defer finish()
	group.Go(func() {
		for ; !stop.Load(); time.Sleep(time.Millisecond) {
			key := fmt.Sprint("/a/", random.IntN(500))
			op := clientv3.OpPut(key, strings.Repeat("v", random.IntN(2000)))
			if random.IntN(5) == 0 {
				op = clientv3.OpDelete(key, clientv3.WithPrefix())
			}
			if response, err := c.Txn(t.Context()).Then(op).Commit(); err == nil && writes.Add(1)%50 == 0 {
				_, _ = c.Compact(t.Context(), response.Header.Revision)
			}
		}
	})
	for _, limit := range []float64{1000, 2000} {
		file.write(t, fmt.Sprintf(`{prefix: "/*/", keys: %v}`, limit))
		members[2].Kill()
		missed := writes.Load() + 200
		harness.Await(t, "more writes", func() bool { return writes.Load() > missed })
		harness.Must(t, members[2].Start())
		awaitMetric(t, members[1], quotaSeries("limit", "keys", "/a/"), limit)
	}
	finish()
	harness.Retry(t, func(context.Context) error { return put(t, c, "/a/last", 10) })
	all, bytes := harness.MustValue(c.Get(t.Context(), "/a/", clientv3.WithPrefix()))(t), 0
	for _, kv := range all.Kvs {
		bytes += len(kv.Key) + len(kv.Value)
	}
	for _, m := range members {
		awaitMetric(t, m, quotaSeries("used", "keys", "/a/"), float64(all.Count))
		awaitMetric(t, m, quotaSeries("used", "bytes", "/a/"), float64(bytes))
	}
}
