package flags

import (
	"errors"
	"fmt"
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
	address, dir := fmt.Sprint("127.0.0.1:", must(harness.FreePort())(t)), t.TempDir()
	arguments := []string{must(harness.Tool("etcd"))(t), command, "start", "--endpoints=" + server.Address(), "--listen-addr=" + address}
	if command == "grpc-proxy" {
		arguments = append(arguments, "--data-dir="+dir, "--advertise-client-url="+address)
	}
	t.Cleanup(must(harness.StartDaemon(arguments, filepath.Join(dir, "log")))(t).Kill)
	await(t, command, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return address
}

func login(t *testing.T, address, user, password string) *clientv3.Client {
	client := must(clientv3.New(clientv3.Config{Endpoints: []string{address}, DialTimeout: timeout, Username: user, Password: password}))(t)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func useServices(t *testing.T, client *clientv3.Client, key string) {
	ctx := bounded(t)
	lease := must(client.Grant(ctx, 600))(t).ID
	must(client.KeepAliveOnce(ctx, lease))(t)
	events := client.Watch(ctx, key, clientv3.WithCreatedNotify())
	if got := <-events; !got.Created {
		t.Fatalf("the watch was not created: %v", got.Err())
	}
	must(client.Put(ctx, key, "value", clientv3.WithLease(lease)))(t)
	if got := <-events; len(got.Events) != 1 || !got.Events[0].IsCreate() {
		t.Fatalf("want the put, got %v, %v", got.Events, got.Err())
	}
	locks := harness.Concurrency{Conn: client.ActiveConnection()}
	held := must(locks.Lock(ctx, "lock", int64(lease)))(t).Key
	if must(client.Get(ctx, string(held)))(t).Count != 1 {
		t.Fatalf("the lock key %s is missing", held)
	}
	must(locks.Unlock(ctx, held))(t)
	must(client.Revoke(ctx, lease))(t)
	if got := <-events; len(got.Events) != 1 || got.Events[0].Type != clientv3.EventTypeDelete {
		t.Fatalf("want the deletion, got %v, %v", got.Events, got.Err())
	}
}

func TestBehindEtcdProxies(t *testing.T) {
	t.Parallel()
	for _, command := range proxyCommands {
		for _, kind := range []harness.Kind{harness.Etcd, harness.Native, harness.SQLite, harness.Postgres, harness.Memory} {
			t.Run(command+"/"+string(kind), func(t *testing.T) {
				server := harness.Start(t, harness.Options{Kind: kind, Flags: []string{"--bcrypt-cost=4"}})
				anonymous, ctx := login(t, startProxy(t, command, server), "", ""), bounded(t)
				useServices(t, anonymous, "public")
				must(anonymous.UserAdd(ctx, "root", "secret"))(t)
				must(anonymous.UserGrantRole(ctx, "root", "root"))(t)
				must(anonymous.AuthEnable(ctx))(t)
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
		output, err := run(t, must(harness.KeelsonBinary())(t), command, "start")
		if err == nil || !strings.Contains(output, "run 'etcd "+command+" start'") {
			t.Errorf("%s: %v: %s", command, err, output)
		}
	}
}
