package soak

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"keelson/compat/harness"
)

const (
	runaway        = "/soak/runaway/"
	runawayWriters = 40
)

func (r *round) quotaFile() string { return filepath.Join(r.dir, "quotas.yaml") }

// configureQuotas puts every prefix under a quota that only the runaway client reaches.
func (r *round) configureQuotas(runawayKeys int) {
	r.must(os.WriteFile(r.quotaFile()+".new", fmt.Appendf(nil, `quotas:
  - {prefix: "/soak/*/", bytes: 1Ti}
  - {prefix: "/registry/{resource}/", bytes: 1Gi, writes-per-second: 10000}
  - {prefix: %s, keys: %d}
`, runaway, runawayKeys), 0o600))
	r.must(os.Rename(r.quotaFile()+".new", r.quotaFile()))
}

// checkQuotaUsage requires that every member has counted the keys of the ballast right through the last fault.
func (r *round) checkQuotaUsage() {
	for _, m := range r.members {
		r.retry(m.Name+" knows the usage of its quotas", func(ctx context.Context) error {
			stored, err := m.KV.Range(ctx, &pb.RangeRequest{Key: []byte(ballast), RangeEnd: end(ballast), CountOnly: true})
			used, metricErr := m.Metric(fmt.Sprintf(`keelson_quota_used{limit="keys",prefix=%q}`, ballast))
			return cmp.Or(err, metricErr, harness.Expect(int64(used) == stored.GetCount(), "%v of %d keys", used, stored.GetCount()))
		})
	}
}

// flood creates, updates and lists as fast as it can, under a quota that has just changed. No member counts as faulty.
func flood(r *round) {
	limit := 200 + r.random.IntN(200)
	r.configureQuotas(limit)
	var kvs []pb.KVClient
	for _, m := range r.members {
		r.await(m.Name+" reloads its quotas", recovery, func() error {
			r.write(keysOf(runaway, 0, 1), 100, 1)
			loaded, err := m.Metric(fmt.Sprintf(`keelson_quota_limit{limit="keys",prefix=%q}`, runaway))
			return cmp.Or(err, harness.Expect(int(loaded) == limit, "the limit is %v", loaded))
		})
		as := &harness.Server{Options: m.Options, ClientURL: m.ClientURL}
		if r.tls { // another caller than the other clients
			as.TLS = harness.MustValue(r.files.ForUser("root"))(r.t)
		}
		kvs = append(kvs, pb.NewKVClient(harness.MustDial(r.t, as)))
	}
	all := &pb.RangeRequest{Key: []byte(runaway), RangeEnd: end(runaway)}
	var next, rejected atomic.Int64
	var jobs []job
	for i := range runawayWriters {
		jobs = append(jobs, func(ctx context.Context) {
			for kv := kvs[i%len(kvs)]; sleep(ctx, time.Millisecond); {
				turn := int(next.Add(1))
				key := keyOf(runaway, turn%(2*limit))
				_, err := kv.Put(ctx, &pb.PutRequest{Key: key, Value: newValue(key, 512)})
				if refused(err) && strings.Contains(err.Error(), runaway) {
					rejected.Add(1)
				}
				if turn%20 == 0 {
					_, _ = kv.Range(ctx, all)
				}
			}
		})
	}
	stop := background(jobs...)
	defer stop()
	r.await("the flood reaches its quota", recovery, func() error { return harness.Expect(rejected.Load() > 0, "nothing is rejected") })
	r.awaitProgress(10, r.members...)
	stop()
	r.remove(runaway, 2*limit)
}
