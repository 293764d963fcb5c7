package access

// Regression tests for malformed and oversized input, from the hardening in etcd 3.7.1 and the fuzzing audit of
// 2022. Each comment describes the flaw that etcd had.

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"keelson/compat/harness"
)

// varintFields encodes a Protobuf message whose fields 1, 2, ... have these values.
func varintFields(values ...uint64) (message []byte) {
	for i, value := range values {
		message = protowire.AppendVarint(protowire.AppendTag(message, protowire.Number(i+1), protowire.VarintType), value)
	}
	return message
}

func appendField(message []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(slices.Clone(message), number, protowire.BytesType), value)
}

// raftRequest returns a POST to a peer listener, as sent by the leader in this response to Status.
func raftRequest(peer client, status result, path string, body []byte) *http.Request {
	request := peer.httpRequest("POST", path, body)
	request.Header.Set("X-Etcd-Cluster-ID", fmt.Sprintf("%x", status.field("header.cluster_id").Uint()))
	request.Header.Set("X-Server-From", fmt.Sprintf("%x", status.field("leader").Uint()))
	request.Header.Set("X-Server-Version", status.field("version").String())
	request.Header.Set("X-Min-Cluster-Version", "3.0.0")
	return request
}

// The lease handler on the peer port read a body of any size.
func TestHardening_3_7_1_PeerLeaseBody(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		server, c := start(t, harness.Options{Kind: kind})
		c.run(appLease...)
		peer := dial(t, server.PeerURL, nil)
		peer.expectStatus(http.StatusOK, peer.httpRequest("POST", "/leases", varintFields(1)))
		for _, path := range []string{"/leases", "/leases/internal"} {
			peer.expectStatus(http.StatusRequestEntityTooLarge, peer.httpRequest("POST", path, make([]byte, 65<<10)))
		}
	})
}

// The length prefix of a snapshot message decided how much memory the receiver allocated.
func TestHardening_3_7_1_SnapshotMessageSize(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		server, c := start(t, harness.Options{Kind: kind})
		peer := dial(t, server.PeerURL, nil)
		for _, size := range []uint64{1 << 32, 1<<64 - 1} {
			request := raftRequest(peer, c.run("Maintenance.Status"), "/raft/snapshot", binary.BigEndian.AppendUint64(nil, size))
			expectText(t, peer.expectStatus(http.StatusBadRequest, request), "limit exceeded")
		}
		c.run(putKey)
	})
}

// Puts in a nested transaction did not count against the quota.
func TestHardening_3_7_1_NestedTxnQuota(t *testing.T) {
	forEach(t, harness.EtcdAndBackends, func(t *testing.T, kind harness.Kind) {
		_, c := start(t, harness.Options{Kind: kind, Flags: []string{"--quota-backend-bytes=300000"}})
		put := func(key string, size int) string {
			return nest(3, "success", fmt.Sprintf("success:{request_put:{key:%q value:%q}}", key, strings.Repeat("v", size)))
		}
		c.run(put("small", 10))
		c.expect("ResourceExhausted: etcdserver: mvcc: database space exceeded", put("large", 400000))
		expectEqual(t, "keys above the quota", c.run(`KV.Range key:"large"`).field("count").Int(), 0)
	})
}

// An unknown sort target caused a nil dereference.
func TestFuzzAudit_UnknownSortTarget(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		owner := newFixture(t, kind).login("owner")
		for _, sort := range []string{" sort_order:ASCEND sort_target:99", " sort_target:-1", " sort_order:99"} {
			owner.expect("InvalidArgument: etcdserver: invalid sort option", "KV.Range "+appRange+sort,
				"KV.RangeStream "+appRange+sort, nest(1, "success", "success:{request_range:{"+appRange+sort+"}}"))
		}
	})
}

// Raft's maybeAppend indexed out of bounds if the entries of a message did not follow its previous index.
func TestFuzzAudit_AppendWithIndexGap(t *testing.T) {
	t.Parallel()
	const msgApp, entriesField = 3, 7
	follower := harness.StartCluster(t, memberOptions(), 3)[1]
	c, peer := dial(t, follower.ClientURL, nil), dial(t, follower.PeerURL, nil)
	c.run(putKey)
	for _, entryIndex := range []uint64{0, 1, 1000, 1<<64 - 1} {
		status := c.run("Maintenance.Status")
		term := status.field("raftTerm").Uint()
		message := varintFields(msgApp, status.field("header.member_id").Uint(), status.field("leader").Uint(),
			term, term, status.field("raftIndex").Uint())
		message = appendField(message, entriesField, varintFields(0, term, entryIndex))
		peer.expectStatus(http.StatusNoContent, raftRequest(peer, status, "/raft", message))
		written := c.run(putKey).field("header.revision").Int()
		expectEqual(t, "revision", written, status.field("header.revision").Int()+1)
	}
}

// Invalid UTF-8 in the client's API version became a metric label, which caused a panic.
func TestFuzzAudit_InvalidUTF8InMetadata(t *testing.T) {
	t.Parallel()
	server, c := start(t, harness.Options{Kind: harness.Native})
	// gRPC's own client refuses to send this header.
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	for _, path := range []string{"/etcdserverpb.Maintenance/Status", "/etcdserverpb.Watch/Watch", "/etcdserverpb.Auth/AuthStatus"} {
		request := c.httpRequest("POST", path, make([]byte, 5))
		request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "Client-Api-Version": {"3.\xff"}}
		response, err := (&http.Client{Transport: transport, Timeout: timeout}).Do(request)
		harness.Must(t, err)
		harness.Must(t, response.Body.Close())
		expectEqual(t, path, response.Header.Get("Grpc-Message"), "etcdserver: invalid client api version")
	}
	metrics, err := server.Metrics()
	harness.Must(t, err)
	expectEqual(t, "the metrics are valid UTF-8", utf8.ValidString(metrics), true)
}

// Unchecked type assertions panicked on values of an unexpected type.
func TestFuzzAudit_UnexpectedTypes(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind, tokenType("jwt").flag(t, time.Hour))
		f.admin.run(`KV.Txn compare:{key:"/app/key" target:VALUE version:1}`, `KV.Txn compare:{key:"/app/key" target:99 value:"v"}`)
		f.admin.expect("InvalidArgument: etcdserver: key not found", "KV.Txn success:{}")
		f.admin.expect("InvalidArgument: etcdserver: permission not given", `Auth.RoleGrantPermission name:"reader"`)
		f.admin.run(`Auth.RoleGrantPermission name:"reader" perm:{permType:99 key:"/secret/key"}`)
		f.login("reader").expect(denied, getSecret, putSecret)
		watch := f.admin.open(timeoutContext(t), "Watch.Watch")
		expectEqual(t, "watch after an empty request", watch.send(watchKey).receive().err, success)
		for _, unsigned := range []string{jwtHeader("HS256") + "." + jwtPart(`{"username":[],"revision":{}}`),
			jwtPart(`{"alg":1}`) + "." + jwtPart("{}"), jwtPart("null") + "." + jwtPart("null")} {
			f.anonymous.withToken(signHS256([]byte(hmacKey), unsigned)).expect(invalidToken, getKey)
		}
	})
}
