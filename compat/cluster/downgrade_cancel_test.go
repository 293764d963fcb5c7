package cluster

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// A cluster led by Keelson stayed at 3.6 for good after `downgrade cancel`.
func TestDowngradeCancel(t *testing.T) {
	t.Parallel()
	send := func(t *testing.T, m *member, action clientv3.DowngradeAction) {
		t.Helper()
		harness.Retry(t, func(ctx context.Context) error {
			_, err := m.client.Downgrade(ctx, action, "3.6")
			return err
		})
	}
	enabled := func(t *testing.T, kinds ...harness.Kind) *fleet {
		t.Helper()
		f := newMixedFleet(t, kinds)
		f.lead(f.members[0])
		f.awaitVersion("3.7.0")
		send(t, f.members[0], clientv3.DowngradeEnable)
		f.awaitVersion("3.6.0")
		return f
	}
	t.Run("at an etcd follower", func(t *testing.T) {
		t.Parallel()
		f := enabled(t, harness.Native, harness.Etcd)
		send(t, f.members[1], clientv3.DowngradeCancel)
		f.awaitVersion("3.7.0")
	})
	t.Run("without a quorum", func(t *testing.T) {
		t.Parallel()
		f := enabled(t, harness.Native, harness.Native)
		f.members[1].Kill()
		ctx, cancel := context.WithTimeout(t.Context(), recovery)
		defer cancel()
		// clientv3 would retry until the deadline.
		maintenance := pb.NewMaintenanceClient(harness.MustDial(t, f.members[0].Server))
		if _, err := maintenance.Downgrade(ctx, &pb.DowngradeRequest{Action: pb.DowngradeRequest_CANCEL}); err == nil {
			t.Error("a cancel that could not be committed reported success")
		}
	})
	t.Run("before a restart", func(t *testing.T) {
		t.Parallel()
		f := enabled(t, harness.Native)
		send(t, f.members[0], clientv3.DowngradeCancel)
		harness.Must(t, f.members[0].Restart())
		f.awaitVersion("3.7.0")
		status, err := f.members[0].status()
		harness.Must(t, err)
		if info := status.DowngradeInfo; info.GetEnabled() || info.GetTargetVersion() != "" {
			t.Errorf("the status still shows a downgrade: %v", info)
		}
	})
}
