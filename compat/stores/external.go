package stores

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	requestTimeout = 30 * time.Second
	deletePageSize = 100
	deleteAttempts = 3
)

// WithOwnPrefix calls `run` with a unique key prefix in an existing store. It then deletes the keys under that
// prefix, even if ctx was cancelled. `run` must have stopped writing when it returns.
func WithOwnPrefix(ctx context.Context, store Access, logf func(string, ...any), run func(Access) error) error {
	store.Prefix = path.Join(store.Prefix, strings.ToLower(rand.Text()))
	prefix := store.Prefix + "/"
	client, err := Connect(ctx, store)
	if err != nil {
		return fmt.Errorf("cannot read %s at %s: %w; check the URL, the TLS flags and --key-prefix",
			prefix, strings.Join(store.Endpoints, ","), err)
	}
	defer client.Close()
	logf("using the key prefix %s", prefix)
	runErr := run(store)
	logf("deleting the keys under %s", prefix)
	if err = deletePrefix(client, prefix); err != nil {
		err = fmt.Errorf("cannot delete this run's keys: %w; run `etcdctl del --prefix %s`", err, prefix)
	}
	return errors.Join(runErr, err)
}

// Connect returns a client once a read under the store's prefix has succeeded.
func Connect(ctx context.Context, store Access) (client *clientv3.Client, err error) {
	config := clientv3.Config{Endpoints: store.Endpoints, Logger: zap.NewNop()}
	if store.usesTLS() {
		files := transport.TLSInfo{TrustedCAFile: store.CAFile, CertFile: store.CertFile, KeyFile: store.KeyFile}
		if config.TLS, err = files.ClientConfig(); err != nil {
			return nil, err
		}
	}
	if client, err = clientv3.New(config); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// client.Get would retry, and report a timeout instead of the connection's error.
	_, err = etcdserverpb.NewKVClient(client.ActiveConnection()).Range(ctx,
		&etcdserverpb.RangeRequest{Key: []byte(store.Prefix + "/health")}, grpc.WaitForReady(false))
	if err != nil {
		_ = client.Close()
		return nil, err
	}
	return client, nil
}

func deletePrefix(client clientv3.KV, prefix string) error {
	attempts := map[string]int{} // a write that was still in flight can make one deletion fail
	for {
		first, err := deletePage(client, prefix)
		if first == "" || err != nil {
			return err
		}
		if attempts[first]++; attempts[first] == deleteAttempts {
			return fmt.Errorf("the store keeps listing %q after its deletion", first)
		}
	}
}

// deletePage deletes some keys under the prefix and returns the first one, if any. It deletes them one by one, as
// kube-apiserver does, because stores such as kine have no range deletion.
func deletePage(client clientv3.KV, prefix string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*requestTimeout)
	defer cancel()
	page, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithLimit(deletePageSize))
	if err != nil || len(page.Kvs) == 0 {
		return "", err
	}
	for _, kv := range page.Kvs {
		key := string(kv.Key)
		if !strings.HasPrefix(key, prefix) { // the store is under test, so do not trust its range
			return "", fmt.Errorf("the store listed %q, which is outside the prefix", key)
		}
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", kv.ModRevision)
		if _, err := client.Txn(ctx).If(unchanged).Then(clientv3.OpDelete(key)).Else(clientv3.OpGet(key)).Commit(); err != nil {
			return "", err
		}
	}
	return string(page.Kvs[0].Key), nil
}
