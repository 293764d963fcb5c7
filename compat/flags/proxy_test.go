package flags

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

var proxyCommands = []string{"grpc-proxy", "gateway"}

func startProxy(t *testing.T, command string, server *harness.Server) string {
	address, dir := harness.FreeAddress(t), t.TempDir()
	arguments := []string{harness.MustValue(harness.Tool("etcd"))(t), command, "start", "--endpoints=" + server.Address(), "--listen-addr=" + address}
	if command == "grpc-proxy" {
		arguments = append(arguments, "--data-dir="+dir, "--advertise-client-url="+address)
	}
	t.Cleanup(harness.MustValue(harness.StartDaemon(arguments, filepath.Join(dir, "log")))(t).Kill)
	harness.Await(t, command, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return address
}

func login(t *testing.T, address, user, password string) *clientv3.Client {
	client := harness.MustValue(clientv3.New(clientv3.Config{Endpoints: []string{address}, DialTimeout: timeout, Username: user, Password: password}))(t)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func useServices(t *testing.T, client *clientv3.Client, key string) {
	ctx := bounded(t)
	lease := harness.MustValue(client.Grant(ctx, 600))(t).ID
	// The gRPC proxy drops a response that arrives before it has counted the request, and renews again only after a third of the TTL.
	harness.Retry(t, func(ctx context.Context) error {
		_, err := client.KeepAliveOnce(ctx, lease)
		return err
	})
	events := client.Watch(ctx, key, clientv3.WithCreatedNotify())
	if got := <-events; !got.Created {
		t.Fatalf("the watch was not created: %v", got.Err())
	}
	harness.MustValue(client.Put(ctx, key, "value", clientv3.WithLease(lease)))(t)
	if got := <-events; len(got.Events) != 1 || !got.Events[0].IsCreate() {
		t.Fatalf("want the put, got %v, %v", got.Events, got.Err())
	}
	locks := harness.Concurrency{Conn: client.ActiveConnection()}
	held := harness.MustValue(locks.Lock(ctx, "lock", int64(lease)))(t).Key
	if harness.MustValue(client.Get(ctx, string(held)))(t).Count != 1 {
		t.Fatalf("the lock key %s is missing", held)
	}
	harness.MustValue(locks.Unlock(ctx, held))(t)
	harness.MustValue(client.Revoke(ctx, lease))(t)
	if got := <-events; len(got.Events) != 1 || got.Events[0].Type != clientv3.EventTypeDelete {
		t.Fatalf("want the deletion, got %v, %v", got.Events, got.Err())
	}
}

func TestBehindEtcdProxies(t *testing.T) {
	t.Parallel()
	for _, command := range proxyCommands {
		for _, kind := range harness.EtcdAndBackends {
			t.Run(command+"/"+string(kind), func(t *testing.T) {
				server := harness.Start(t, harness.Options{Kind: kind, Flags: []string{"--bcrypt-cost=4"}})
				anonymous, ctx := login(t, startProxy(t, command, server), "", ""), bounded(t)
				useServices(t, anonymous, "public")
				harness.MustValue(anonymous.UserAdd(ctx, "root", "secret"))(t)
				harness.MustValue(anonymous.UserGrantRole(ctx, "root", "root"))(t)
				harness.MustValue(anonymous.AuthEnable(ctx))(t)
				if _, err := anonymous.Put(ctx, "private", ""); !errors.Is(err, rpctypes.ErrUserEmpty) {
					t.Fatalf("anonymous put: %v", err)
				}
				// The first gRPC proxy would reuse its anonymous watch stream.
				useServices(t, login(t, startProxy(t, command, server), "root", "secret"), "private")
			})
		}
	}
}

func TestProxyCommandsPointToEtcd(t *testing.T) {
	t.Parallel()
	for _, command := range proxyCommands {
		output, err := run(t, harness.MustValue(harness.KeelsonBinary())(t), command, "start")
		if err == nil || !strings.Contains(output, "run 'etcd "+command+" start'") {
			t.Errorf("%s: %v: %s", command, err, output)
		}
	}
}
