package stores

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

func TestInterruptedRunDeletesOnlyItsOwnKeys(t *testing.T) {
	certs := harness.MutualTLS(t)
	server := harness.Start(t, harness.Options{Kind: harness.Memory, TLS: certs})
	client := harness.Connect(t, server)
	external := Access{Endpoints: []string{server.Address()}, CAFile: certs.CAFile, CertFile: certs.ClientCert, KeyFile: certs.ClientKey}
	harness.Must(t, external.Normalize())

	var others []string // sorted
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	err := WithOwnPrefix(ctx, external, t.Logf, func(store Access) error {
		if !slices.Contains(store.APIServerFlags(), "--etcd-compaction-interval=0") {
			t.Errorf("compaction is on by default: %q", store.APIServerFlags())
		}
		others = []string{DefaultPrefix + "/0-another-run/a", store.Prefix + "0", "/registry/a"}
		keys := slices.Clone(others)
		for i := range deletePageSize + 1 {
			keys = append(keys, fmt.Sprintf("%s/%d", store.Prefix, i))
		}
		for _, key := range keys {
			_, err := client.Put(ctx, key, "value")
			harness.Must(t, err)
		}
		interrupt()
		return ctx.Err()
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the run's error", err)
	}
	response, err := client.Get(t.Context(), "", clientv3.WithPrefix())
	harness.Must(t, err)
	var remaining []string
	for _, kv := range response.Kvs {
		remaining = append(remaining, string(kv.Key))
	}
	if !slices.Equal(remaining, others) {
		t.Errorf("the store has %q, want %q", remaining, others)
	}
}

// frozenList is a faulty store that always lists the same keys.
type frozenList struct {
	clientv3.KV
	page *clientv3.GetResponse
}

func (f frozenList) Get(context.Context, string, ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	return f.page, nil
}

func TestCleanupStopsOnAFaultyStore(t *testing.T) {
	client := harness.Connect(t, harness.Start(t, harness.Options{Kind: harness.Memory}))
	_, err := client.Put(t.Context(), "/a/key", "value")
	harness.Must(t, err)
	page, err := client.Get(t.Context(), "/a/key")
	harness.Must(t, err)
	for prefix, want := range map[string]string{"/a/": "keeps listing", "/b/": "outside the prefix"} {
		if err := deletePrefix(frozenList{client, page}, prefix); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", prefix, err, want)
		}
	}
}
