package upgrade

import (
	"context"
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"keelson/compat/harness"
)

// The previous release announces the flag in the log and waits for all members. This one acts at once.
func TestForceDisableAuthBesideThePreviousRelease(t *testing.T) {
	const flag = "--force-disable-auth=3"
	previous := harness.MustValue(previousBinary())(t)
	servers := harness.StartCluster(t, harness.Options{Kind: harness.Native}, 3, func(_ int, s *harness.Server) error {
		s.Binary = previous
		return nil
	})
	ctx, cancel := context.WithTimeout(context.Background(), 4*timeout)
	defer cancel()
	client := harness.Connect(t, servers[0])
	harness.MustValue(client.UserAdd(ctx, "root", "secret"))(t)
	harness.MustValue(client.UserGrantRole(ctx, "root", "root"))(t)
	harness.MustValue(client.AuthEnable(ctx))(t)
	expectPuts := func(wanted error) {
		t.Helper()
		for _, s := range servers {
			anonymous := harness.Connect(t, s)
			harness.Eventually(t, func() error {
				_, err := anonymous.Put(ctx, "key", "value")
				return harness.Expect(errors.Is(err, wanted), "%s answers %v", s.Name, err)
			})
		}
	}

	announcer, upgraded := servers[1], servers[2]
	announcer.Flags = append(announcer.Flags, flag)
	harness.Must(t, announcer.Restart())
	harness.Must(t, announcer.AwaitLog("waiting for all members", timeout))
	upgraded.Binary = harness.MustValue(harness.KeelsonBinary())(t)
	harness.Must(t, upgraded.Restart())
	expectPuts(rpctypes.ErrUserEmpty)

	upgraded.Flags = append(upgraded.Flags, flag)
	harness.Must(t, upgraded.Restart())
	expectPuts(nil)
	for _, s := range servers {
		harness.Must(t, s.AwaitLog("disabled authentication", timeout))
	}
}
