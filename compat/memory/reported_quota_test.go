package memory

import (
	"context"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"keelson/compat/harness"
)

// etcd's critical alert fires if the size exceeds 95% of the quota.
func TestTheReportedQuotaIsNearOnlyIfWritesStop(t *testing.T) {
	for _, kind := range []harness.Kind{harness.Memory, harness.Native, harness.SQLite} {
		t.Run(string(kind), func(t *testing.T) {
			s := harness.Start(t, harness.Options{Kind: kind, Flags: []string{"--memory-limit-bytes=24Mi"}})
			c, full := harness.Connect(t, s), false
			for i := range 32 {
				harness.Retry(t, func(ctx context.Context) error {
					_, err := c.Put(ctx, largeKey(i), strings.Repeat("v", mib))
					if full = errors.Is(err, rpctypes.ErrNoSpace); full {
						return nil
					}
					return err
				})
			}
			status, text := harness.MustValue(c.Status(t.Context(), s.ClientURL))(t), harness.MustValue(s.Metrics())(t)
			for _, share := range []float64{float64(status.DbSize) / float64(status.DbSizeQuota),
				field(t, text, "etcd_mvcc_db_total_size_in_bytes ") / field(t, text, "etcd_server_quota_backend_bytes ")} {
				if full != (kind == harness.Memory) || full != (share > 0.95) {
					t.Errorf("the size is %.2f of the quota; writes have stopped: %t", share, full)
				}
			}
		})
	}
}
