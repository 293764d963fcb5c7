package services

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"keelson/compat/harness"
	"keelson/compat/harness/otlp"
)

const (
	traceID, parentID = "0123456789abcdef0123456789abcdef", "00000000000000aa"
	sampledParent     = "00-" + traceID + "-" + parentID + "-01"
	sampleAll         = "--distributed-tracing-sampling-rate=1000000"
	secretValue       = "secret-value"
)

func (c client) withParent(traceparent string) context.Context {
	return metadata.AppendToOutgoingContext(c.ctx, "traceparent", traceparent, "tracestate", "vendor=1")
}

func startTraced(t *testing.T, kind harness.Kind, flags ...string) (client, *otlp.Collector) {
	collector := otlp.Start(t, "127.0.0.1:0")
	options := harness.Options{Kind: kind, Flags: otlp.Flags(collector.Address, flags...)}
	options.Env = []string{"OTEL_BSP_SCHEDULE_DELAY=100"} // etcd would export every 5 s
	return connect(t, harness.Start(t, options)), collector
}

func named(name string) func(otlp.Span) bool {
	return func(span otlp.Span) bool { return span.Name == name }
}

// tracedCalls returns the number of spans that its calls cause.
func tracedCalls(t *testing.T, c client) int {
	ctx, cancel := context.WithCancel(c.withParent(sampledParent))
	defer cancel()
	try(pb.NewLeaseClient(c.Conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 7, TTL: 600})).ok(t)
	try(c.etcd.Put(ctx, "a", secretValue)).ok(t)
	try(c.etcd.Get(ctx, "a", clientv3.WithPrefix(), clientv3.WithLimit(5), clientv3.WithKeysOnly())).ok(t)
	try(c.etcd.Txn(ctx).If(clientv3.Compare(clientv3.Value("a"), "=", secretValue)).
		Then(clientv3.OpGet("b"), clientv3.OpPut("c", secretValue, clientv3.WithLease(7))).Commit()).ok(t)
	try(c.etcd.Txn(ctx).Else(clientv3.OpGet("b")).Commit()).ok(t)
	try(c.etcd.Delete(ctx, "a")).ok(t)
	try(c.etcd.Compact(ctx, 3)).ok(t)
	try(pb.NewKVClient(c.Conn).Range(ctx, &pb.RangeRequest{Key: []byte("a"), Revision: 1})).
		fails(t, codes.OutOfRange, "etcdserver: mvcc: required revision has been compacted")
	ranges := try(pb.NewKVClient(c.Conn).RangeStream(ctx, &pb.RangeRequest{Key: []byte("c")})).ok(t)
	for try(ranges.Recv()).err == nil {
	}
	renewals := try(pb.NewLeaseClient(c.Conn).LeaseKeepAlive(ctx)).ok(t)
	harness.Must(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: 7}))
	harness.Must(t, renewals.CloseSend())
	for try(renewals.Recv()).err == nil {
	}
	try(c.etcd.Revoke(ctx, 7)).ok(t)
	<-c.etcd.Watch(ctx, "w", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(4), clientv3.WithCreatedNotify())
	// These two have no inner span.
	try(c.etcd.UserAdd(ctx, "user", password)).ok(t)
	try(c.Resign(ctx, nil)).fails(t, codes.Unknown, `"leader" field must be provided`)
	return 12*2 + 2
}

func describeSpans(t *testing.T, kind harness.Kind) string {
	began := uint64(time.Now().UnixNano())
	c, collector := startTraced(t, kind, "--bcrypt-cost=4", "--distributed-tracing-service-name=store", "--distributed-tracing-instance-id=one")
	try(c.etcd.Put(c.ctx, "not sampled", "")).ok(t)
	spans := collector.Await(t, tracedCalls(t, c), func(otlp.Span) bool { return true })
	names := map[string]string{parentID: "the client"}
	for _, span := range spans {
		names[hex.EncodeToString(span.SpanId)] = span.Name
	}
	equal(t, len(names), len(spans)+1)
	var lines []string
	for _, span := range spans {
		if !slices.IsSorted([]uint64{began, span.StartTimeUnixNano, span.EndTimeUnixNano, uint64(time.Now().UnixNano())}) {
			t.Errorf("wrong times: %v", span)
		}
		if port, ok := span.Tags["server.port"]; ok {
			equal(t, "127.0.0.1:"+port, c.server.Address())
			span.Tags["server.port"] = "checked"
		}
		lines = append(lines, fmt.Sprintln(span.Name, "in", names[hex.EncodeToString(span.ParentSpanId)], span.Kind, span.Flags,
			span.Status.GetCode(), span.Status.GetMessage(), span.Tags, span.Resource, hex.EncodeToString(span.TraceId), span.TraceState))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

func TestSpansMatchEtcd(t *testing.T) {
	t.Parallel()
	want := describeSpans(t, harness.Etcd)
	equal(t, strings.Contains(want, "secret"), false)
	for _, kind := range harness.DurableBackends {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			equal(t, describeSpans(t, kind), want)
		})
	}
}

func TestTraceparent(t *testing.T) {
	t.Parallel()
	continues := map[string]bool{
		sampledParent:                                            true,
		"01" + sampledParent[2:] + "-more":                       true,
		"ff" + sampledParent[2:]:                                 false,
		sampledParent + "-more":                                  false,
		sampledParent[:54]:                                       false,
		strings.ToUpper(sampledParent):                           false,
		"00-" + traceID + "-0000000000000000-01":                 false,
		"00-" + strings.Repeat("0", 32) + "-" + parentID + "-01": false,
	}
	for _, kind := range []harness.Kind{harness.Etcd, harness.Memory} {
		c, collector := startTraced(t, kind, sampleAll)
		try(c.etcd.Put(c.withParent("00-"+traceID+"-"+parentID+"-00"), "not sampled", "")).ok(t)
		for header := range continues {
			try(c.etcd.Put(c.withParent(header), header, "")).ok(t)
		}
		got := map[string]bool{}
		for _, span := range collector.Await(t, len(continues), named("put")) {
			got[strings.Trim(span.Tags["key"], `"`)] = hex.EncodeToString(span.TraceId) == traceID
		}
		equal(t, fmt.Sprint(kind, got), fmt.Sprint(kind, continues))
	}
}

func TestSamplingRateAndFlushAtShutdown(t *testing.T) {
	t.Parallel()
	c, collector := startTraced(t, harness.Memory, "--distributed-tracing-sampling-rate=250000")
	for range 1000 {
		try(c.etcd.Get(c.ctx, "key")).ok(t)
	}
	try(c.etcd.Put(c.withParent(sampledParent), "\xff"+strings.Repeat("k", 5000), "")).ok(t)
	harness.Must(t, c.server.Stop())
	equal(t, collector.Await(t, 1, named("put"))[0].Tags["key"], `"\\xff`+strings.Repeat("k", 1020)+`"`)
	// Seven standard deviations either way.
	if count := len(collector.Await(t, 150, named("range"))); count > 350 {
		t.Errorf("sampled %d of 1000 calls, want about 250", count)
	}
}

func TestCollectorStartsLate(t *testing.T) {
	t.Parallel()
	address := harness.FreeAddress(t)
	c := start(t, harness.Memory, otlp.Flags(address, sampleAll)...)
	try(c.etcd.Put(c.ctx, "key", "")).ok(t)
	harness.Must(t, c.server.AwaitLog("failed to export spans", harness.Timeout))
	otlp.Start(t, address).Await(t, 1, named("put"))
	c.awaitMetric("keelson_tracing_spans_exported_total 2")
}

func TestCollectorHangs(t *testing.T) {
	t.Parallel()
	hang := func(ctx context.Context, _ any, _ *grpc.UnaryServerInfo, _ grpc.UnaryHandler) (any, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	collector := otlp.Start(t, "127.0.0.1:0", grpc.UnaryInterceptor(hang))
	c := start(t, harness.Memory, otlp.Flags(collector.Address, sampleAll)...)
	for range 5000 { // more spans than the queue holds
		try(c.etcd.Get(c.ctx, "key")).ok(t)
	}
	contains(t, try(c.server.Metrics()).ok(t), "keelson_tracing_spans_exported_total 0")
	c.awaitMetric(`keelson_tracing_spans_dropped_total \d{4,}`)
	harness.Must(t, c.server.Stop())
}
