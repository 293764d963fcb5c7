package cluster

import (
	"context"
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

// TestVersionFollowsTheOldest has Keelson lead a member of etcd 3.6, which can be started again as long as nobody
// does what it does not know. An etcd 3.7 takes that from it once it is gone, Keelson does not.
func TestVersionFollowsTheOldest(t *testing.T) {
	t.Parallel()
	f := newMixedFleet(t, []harness.Kind{harness.Native, harness.Etcd, old})
	f.lead(f.members[0])
	f.awaitVersion("3.6.0")
	harness.Must(t, f.members[2].Restart())
	f.remove(f.members[2])
	f.lead(f.members[1])
	f.awaitVersion("3.7.0")
}

// TestDowngrade takes a cluster from 3.7 to 3.6: etcd's members on their data, Keelson's by a new one.
func TestDowngrade(t *testing.T) {
	t.Parallel()
	f := newMixedFleet(t, []harness.Kind{harness.Native, harness.Etcd, harness.Etcd}, "--downgrade-check-time=1s")
	f.lead(f.members[0])
	f.awaitVersion("3.7.0")
	ask := func(action clientv3.DowngradeAction) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := f.members[0].client.Downgrade(ctx, action, "3.6")
			return err
		}
	}
	harness.Retry(t, ask(clientv3.DowngradeValidate))
	harness.Retry(t, ask(clientv3.DowngradeEnable))
	if err := ask(clientv3.DowngradeEnable)(context.Background()); !errors.Is(err, rpctypes.ErrDowngradeInProcess) &&
		!errors.Is(err, rpctypes.ErrInvalidDowngradeTargetVersion) {
		t.Errorf("a second downgrade is answered with %v", err)
	}
	f.awaitVersion("3.6.0")
	binary, err := harness.Tool(string(old))
	harness.Must(t, err)
	for _, m := range f.members[1:] {
		harness.Must(t, m.Stop())
		m.Binary = binary
		harness.Must(t, m.Start())
	}
	f.remove(f.members[0])
	harness.Eventually(t, func() error {
		status, err := f.members[0].status()
		if err == nil && status.DowngradeInfo.GetEnabled() {
			err = errors.New("the downgrade is not over")
		}
		return err
	})
	f.awaitVersion("3.6.0")
}
