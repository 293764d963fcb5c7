package services

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
)

const warnAlways = "--warning-unary-request-duration=1ns"

// requestStats describes the warning about a method, without the fields that vary.
func (c client) requestStats(method string) string {
	harness.Must(c.t, c.server.AwaitLog(`"response type":"`+method+`"`, harness.Timeout))
	var fields map[string]any
	for line := range strings.Lines(c.server.Log()) {
		if strings.Contains(line, `"response type":"`+method+`"`) {
			harness.Must(c.t, json.Unmarshal([]byte(line), &fields))
		}
	}
	try(time.ParseDuration(fmt.Sprint(fields["time spent"]))).ok(c.t)
	contains(c.t, fmt.Sprint(fields["remote"]), "127.0.0.1:")
	// The size of a response depends on the member's ID.
	for _, name := range []string{"ts", "caller", "start time", "time spent", "remote", "response size"} {
		fields[name] = fields[name] != nil
	}
	fields["request content"] = strings.Fields(fmt.Sprint(fields["request content"])) // Go varies the spaces
	return fmt.Sprint(fields)
}

func TestSlowRequestWarningsMatchEtcd(t *testing.T) {
	t.Parallel()
	etcd, keelson := start(t, harness.Etcd, warnAlways), start(t, harness.Native, warnAlways)
	for _, c := range []client{etcd, keelson} {
		try(c.etcd.Put(c.ctx, "a", secretValue, clientv3.WithPrevKV())).ok(t)
		try(c.etcd.Txn(c.ctx).Then(clientv3.OpPut("ab", strings.Repeat("x", 20_000))).Commit()).ok(t)
		try(c.etcd.Get(c.ctx, "a", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend))).ok(t)
		try(c.etcd.Delete(c.ctx, "a", clientv3.WithFromKey())).ok(t)
		c.lease()
	}
	for _, method := range []string{"KV/Put", "KV/Range", "KV/DeleteRange", "Lease/LeaseGrant"} {
		equal(t, keelson.requestStats("/etcdserverpb."+method), etcd.requestStats("/etcdserverpb."+method))
	}
	contains(t, keelson.requestStats("/etcdserverpb.KV/Txn"), `[success:<request_put:<key:"ab" value_size:20000>> ...]`)
}

func TestSlowRequestWarningsHideSecrets(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Memory, warnAlways, "--bcrypt-cost=4")
	root, _ := c.enableAuth()
	// The keys move the end of the logged part through every field.
	for length := 1; length < 260; length += 4 {
		key := strings.Repeat("k", length)
		nested := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("a", secretValue)}, nil)
		try(c.etcd.Txn(root).If(clientv3.Compare(clientv3.Value(key), "=", secretValue)).Else(nested).Commit()).ok(t)
	}
	harness.Must(t, c.server.Stop())
	log := c.server.Log()
	contains(t, log, "/etcdserverpb.Auth/Authenticate")
	contains(t, log, `key:\"k\" value_size:12> failure:<request_txn:<success:<request_put:<key:\"a\" value_size:12>>>>`)
	sent, _ := metadata.FromOutgoingContext(root)
	equal(t, strings.Contains(log, "secret-") || strings.Contains(log, sent.Get("token")[0]), false)
}

func TestFastRequestsAreLoggedOnlyAtDebugLevel(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"info", "debug"} {
		c := start(t, harness.Memory, "--warning-unary-request-duration=1h", "--log-level="+level)
		try(c.etcd.Put(c.ctx, "a", "")).ok(t)
		harness.Must(t, c.server.Stop())
		equal(t, strings.Contains(c.server.Log(), "request stats"), level == "debug")
	}
}
