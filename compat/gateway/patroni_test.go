package gateway

import (
	"fmt"
	"testing"

	"keelson/compat/harness"
)

func TestPatroniFailsOver(t *testing.T) {
	t.Parallel()
	kinds := []harness.Kind{harness.Native}
	if harness.Proving() {
		kinds = append([]harness.Kind{harness.Etcd}, harness.DurableBackends...)
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			folder := harness.PatroniFolder(t)
			c := start(t, harness.Options{Kind: kind, Flags: []string{"--auth-token-ttl=3600"}})
			c.call("/v3/auth/role/add", `{"name":"patroni"}`)
			c.call("/v3/auth/role/grant", fmt.Sprintf(`{"name":"patroni","perm":{"permType":"READWRITE","key":%q,"range_end":%q}}`,
				encode("/service/"), encode("/service0")))
			c.call("/v3/auth/user/add", `{"name":"patroni","password":"patroni-secret"}`)
			c.call("/v3/auth/user/grant", `{"user":"patroni","role":"patroni"}`)
			asRoot := "Authorization: " + c.enableAuth()
			leader := func() string {
				return field(c.call("/v3/kv/range", `{"key":"`+encode("/service/pg/leader")+`"}`, asRoot), "kvs.0.value")
			}

			options := harness.PatroniOptions{Folder: folder, Store: c.server.Address(), Login: true}
			first := harness.StartPatroni(t, "first", options)
			harness.Await(t, "the first node leads", func() bool { return leader() == encode("first") })
			second := harness.StartPatroni(t, "second", options)
			first.Await(t, "SELECT state FROM pg_stat_replication", "streaming")
			first.Await(t, "CREATE TABLE numbers AS SELECT 1 AS n", "SELECT 1")
			second.Await(t, "SELECT n, pg_is_in_recovery() FROM numbers", "1|t")

			first.Crash()
			harness.Await(t, "the second node leads", func() bool { return leader() == encode("second") })
			second.Await(t, "INSERT INTO numbers VALUES (2)", "INSERT 0 1")
			second.Await(t, "SELECT sum(n) FROM numbers", "3")
		})
	}
}
