package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

// recorder notes responses in a form that is equal for equivalent servers.
type recorder struct {
	*client
	headers             []string
	requests, responses []string
}

// Only the presence and JSON type of these fields are compared.
var serverSpecific = []string{"cluster_id", "member_id", "raft_term", "token", "peerURLs", "clientURLs"}

func masked(value any, names []string) any {
	switch value := value.(type) {
	case map[string]any:
		out := map[string]any{}
		for name, item := range value {
			out[name] = masked(item, names)
			if slices.Contains(names, name) {
				out[name] = fmt.Sprintf("%T", item)
			}
		}
		return out
	case []any:
		out := []any{}
		for _, item := range value {
			out = append(out, masked(item, names))
		}
		return out
	}
	return value
}

func (r *recorder) note(request string, response any, mask ...string) {
	text, err := json.Marshal(masked(response, slices.Concat(mask, serverSpecific)))
	harness.Must(r.t, err)
	r.requests = append(r.requests, fmt.Sprintf("%.200s", request))
	r.responses = append(r.responses, string(text))
}

// record notes a whole response and returns its last message.
func (r *recorder) record(request string, response *http.Response, mask ...string) (last any) {
	defer response.Body.Close()
	parts := []any{response.StatusCode}
	for _, name := range []string{"Content-Type", "Grpc-Metadata-Content-Type", "WWW-Authenticate", "Access-Control-Allow-Origin"} {
		parts = append(parts, response.Header.Get(name))
	}
	for stream := json.NewDecoder(response.Body); stream.More(); {
		last = next(r.t, stream)
		parts = append(parts, last)
	}
	r.note(request, parts, mask...)
	return last
}

func (r *recorder) do(route, body string, mask ...string) any {
	return r.record(route+" "+body, r.post("/v3/"+route, body, r.headers...), mask...)
}

func keyRoutes(r *recorder) {
	watch := r.stream("/v3/watch", `{"create_request":{"key":"YQ==","prev_kv":true,"watch_id":7}}`)
	r.note("watch created", next(r.t, watch))
	for _, value := range []string{"", "+/+/"} {
		r.do("kv/put", `{"key":"YQ==","value":"`+value+`","prev_kv":true}`)
		r.note("put event", next(r.t, watch))
	}
	r.do("kv/txn", `{"compare":[{"key":"Yg==","target":"CREATE","create_revision":0}],
		"success":[{"request_put":{"key":"Yg=="}},{"requestTxn":{"success":[{"request_range":{"key":"YQ=="}}]}}]}`)
	r.do("kv/txn", `{"compare":[{"key":"YQ==","target":3,"value":""}],"failure":[{"request_delete_range":{"key":"eg=="}}]}`)
	r.do("kv/txn", `{"success":[{}]}`)
	r.do("kv/txn", strings.Repeat(`{"success":[{"request_txn":`, 127)+"{}"+strings.Repeat("}]}", 127))
	r.do("kv/txn", strings.Repeat(`{"success":[{"request_txn":`, 151)+"{}"+strings.Repeat("}]}", 151), "message")
	r.do("kv/range", `{"key":"AA==","range_end":"AA==","limit":1,"sort_order":"DESCEND"}`)
	r.do("kv/range", `{"key":"YQ==","revision":99}`)
	r.do("kv/deleterange", `{"key":"YQ==","prev_kv":true}`)
	r.note("delete event", next(r.t, watch))
	r.do("kv/compaction", `{"revision":3,"physical":true}`)
	compacted := r.stream("/v3/watch", `{"create_request":{"key":"YQ==","start_revision":1,"filters":["NOPUT",1]}}}`)
	r.note("compacted watch", []any{next(r.t, compacted), next(r.t, compacted)})
}

func leaseRoutes(r *recorder) {
	for _, prefix := range []string{"", "kv/"} {
		r.do("lease/grant", `{"ID":9223372036854775807,"TTL":"600"}`)
		r.do("kv/put", `{"key":"bA==","lease":"9223372036854775807"}`)
		r.do("lease/keepalive", `{"ID":9223372036854775807} {"ID":9223372036854775807}{x`)
		r.do(prefix+"lease/timetolive", `{"ID":9223372036854775807,"keys":true}`, "TTL")
		r.do(prefix+"lease/leases", "")
		r.do(prefix+"lease/revoke", `{"ID":9223372036854775807}`)
		r.do(prefix+"lease/revoke", `{"ID":5}`)
		r.do(prefix+"lease/timetolive", `{"ID":5}`)
	}
	r.do("lease/keepalive", `{"ID":5}`)
	r.do("lease/keepalive", "")
}

func clusterAndMaintenanceRoutes(r *recorder) {
	id := field(r.do("cluster/member/list", "{}", "ID"), "members.0.ID")
	r.do("cluster/member/add", `{"peerURLs":["no URL"],"isLearner":true}`)
	r.do("cluster/member/update", `{"ID":5,"peerURLs":["no URL"]}`)
	r.do("cluster/member/promote", `{"ID":5}`)
	r.do("cluster/member/remove", `{"ID":5}`)
	r.do("maintenance/alarm", `{"action":"ACTIVATE","memberID":`+id+`,"alarm":"CORRUPT"}`, "memberID")
	r.do("maintenance/alarm", `{"action":"DEACTIVATE","memberID":`+id+`,"alarm":"CORRUPT"}`, "memberID")
	r.do("maintenance/status", "", "dbSize", "dbSizeInUse", "dbSizeQuota", "leader", "raftIndex", "raftTerm", "raftAppliedIndex")
	r.do("maintenance/defragment", "")
	r.do("maintenance/hash", "", "hash")
	r.do("maintenance/hashkv", "")
	r.do("maintenance/transfer-leadership", `{"targetID":`+id+`}`)
	r.do("maintenance/downgrade", `{"action":"VALIDATE","version":"x"}`)
}

func concurrencyRoutes(r *recorder) {
	r.do("lease/grant", `{"ID":9,"TTL":600}`)
	lock := r.do("lock/lock", `{"name":"bG9jaw==","lease":9}`)
	r.do("lock/unlock", `{"key":"`+field(lock, "key")+`"}`)
	r.do("election/leader", `{"name":"ZQ=="}`)
	won := r.do("election/campaign", `{"name":"ZQ==","lease":9,"value":"MQ=="}`)
	leader := fmt.Sprintf(`"leader":{"name":"ZQ==","key":%q,"rev":%q,"lease":9}`, field(won, "leader.key"), field(won, "leader.rev"))
	observe := r.stream("/v3/election/observe", `{"name":"ZQ=="}`)
	r.note("first leader", next(r.t, observe))
	r.do("election/proclaim", `{`+leader+`,"value":"Mg=="}`)
	r.note("proclaimed value", next(r.t, observe))
	r.do("election/leader", `{"name":"ZQ=="}`)
	r.do("election/resign", `{`+leader+`}`)
	r.do("election/resign", `{}`)
}

func jsonForms(r *recorder) {
	for _, value := range []string{`"YQ"`, `"foo"`, `"-_-_"`, `"\/\u002b8="`, `"YWJj\nYWJj\n"`, `null`} {
		r.do("kv/put", `{"key":"YQ==","value":`+value+`}`)
		r.do("kv/range", `{"key":"YQ=="}`)
	}
	// The text of a JSON error is the parser's own.
	for _, fields := range []string{`"limit":1.0`, `"limit":"1e0"`, `"limit":1.5`, `"limit":""`, `"limit":" 1"`, `"limit":"01"`,
		`"limit":9223372036854775808`, `"limit":true`, `"limit":[1]`, `"limit":{}`, `"keysOnly":true`, `"keys_only":"true"`,
		`"keys_only":1`, `"sort_order":2`, `"sort_order":"2"`, `"sort_order":"descend"`, `"sort_order":9`, `"Limit":1`,
		`"unknown":{"limit":[1,{"key":"}"}]}`, `"rangeEnd":"AA=="`, `limit:1`, `'limit':1`, ``, "\"x\":\"\xff\""} {
		r.do("kv/range", `{"key":"AA==","range_end":"AA==",`+fields+`}`, "message")
	}
	for _, body := range []string{"null", "[]", "key=a", `{"key":"a b"}`, `{"key":"a"}`, `{"key":1}`, ` {"key":"YQ=="} trailing`,
		`{"key":"YQ==","x":` + strings.Repeat("[", 9999) + strings.Repeat("]", 9999) + "}",
		`{"key":"YQ==","x":` + strings.Repeat("[", 10000) + strings.Repeat("]", 10000) + "}"} {
		r.do("kv/range", body, "message")
	}
	for _, body := range []string{`{"success":{}}`, `{"success":[null]}`, `{"success":null}`, `{"success":[[]]}`,
		`{"compare":[{"key":"YQ==","version":1,"value":""}]}`, `{"compare":[{"key":"YQ==","version":1,"value":null}]}`} {
		r.do("kv/txn", body, "message")
	}
	r.do("kv/range", `{"key":`)
	r.do("maintenance/snapshot", `{x}`, "message")
}

func httpForms(r *recorder) {
	for _, path := range []string{"/v3beta/kv/range", "//v3/kv/range", "/v3/kv/range?limit=x", "/v3/kv/range/", "/v3/", "/v3/kv/rangestream"} {
		r.record(path, r.post(path, `{"key":"YQ=="}`))
	}
	for _, method := range []string{"GET", "HEAD", "PUT", "DELETE", "OPTIONS"} {
		r.record(method, r.open(method, "/v3/kv/range", nil))
	}
	for _, header := range []string{"Grpc-Timeout: 1H", "Grpc-Timeout: 0S", "Grpc-Timeout: soon", "Grpc-Metadata-hasleader: true",
		"Grpc-Metadata-x-bin: YQ", "Grpc-Metadata-x-bin: !", "Content-Type: text/plain", "Expect: 100-continue"} {
		r.record(header, r.post("/v3/kv/range", `{"key":"YQ=="}`, header), "message")
	}
	// The form of etcd's error body depends on whether its gRPC call began before the deadline.
	expired := r.post("/v3/watch", "", "Grpc-Timeout: 50m")
	r.note("watch timeout", expired.StatusCode)
	harness.Must(r.t, expired.Body.Close())
}

func authRoutes(r *recorder) {
	r.do("auth/enable", "")
	r.do("auth/user/add", `{"name":"root","password":"old"}`)
	r.do("auth/user/changepw", `{"name":"root","password":"new"}`)
	r.do("auth/user/grant", `{"user":"root","role":"root"}`)
	r.do("auth/enable", "")
	r.do("auth/authenticate", `{"name":"root","password":"old"}`)
	token := field(r.do("auth/authenticate", `{"name":"root","password":"new"}`), "token")
	for _, header := range []string{"Authorization: wrong", "Token: " + token, "Grpc-Metadata-token: " + token,
		"Authorization: Bearer " + token, "Authorization: " + token} {
		r.headers = []string{header}
		r.do("kv/range", `{"key":"YQ=="}`)
	}
	r.record("anonymous snapshot", r.post("/v3/maintenance/snapshot", ""))
	const user = `"<é\"\\\n\ud83d\ude00>"`
	r.do("auth/status", "")
	r.do("auth/role/add", `{"name":"r"}`)
	r.do("auth/role/grant", `{"name":"r","perm":{"permType":"READWRITE","key":"YQ==","range_end":"Yg=="}}`)
	r.do("auth/role/get", `{"role":"r"}`)
	r.do("auth/role/list", "")
	r.do("auth/user/add", `{"name":`+user+`,"options":{"no_password":true}}`)
	r.do("auth/user/grant", `{"user":`+user+`,"role":"r"}`)
	r.do("auth/user/get", `{"name":`+user+`}`)
	r.do("auth/user/list", "")
	r.do("auth/user/revoke", `{"name":`+user+`,"role":"r"}`)
	r.do("auth/user/delete", `{"name":`+user+`}`)
	r.do("auth/role/revoke", `{"role":"r","key":"YQ==","range_end":"Yg=="}`)
	r.do("auth/role/delete", `{"role":"r"}`)
	r.do("auth/disable", "")
}

func recordAll(t *testing.T, kind harness.Kind) *recorder {
	r := &recorder{client: start(t, harness.Options{Kind: kind})}
	for _, script := range []func(*recorder){keyRoutes, leaseRoutes, clusterAndMaintenanceRoutes, concurrencyRoutes, jsonForms, httpForms} {
		script(r)
	}
	checkSnapshot(t, r.client)
	authRoutes(r)
	return r
}

func TestEveryRouteRespondsAsEtcd(t *testing.T) {
	t.Parallel()
	want := recordAll(t, harness.Etcd)
	for _, kind := range harness.Backends {
		t.Run(string(kind), func(t *testing.T) {
			got := recordAll(t, kind)
			for i, request := range got.requests {
				if kind.SQL() && (strings.Contains(request, "member/promote") || strings.Contains(request, "member/remove")) {
					equal(t, request+" is refused", strings.Contains(got.responses[i], "cannot be changed on an SQL backend"), true)
					continue
				}
				equal(t, request, got.responses[i], want.responses[i])
			}
		})
	}
}
