// Package otlp is an OpenTelemetry trace collector for tests.
package otlp

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"

	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"

	"keelson/compat/harness"
)

// Span is a received span, with its attributes and those of its resource as Go literals.
type Span struct {
	*tracepb.Span
	Tags, Resource map[string]string
}

// Collector keeps all spans. It is safe for concurrent use.
type Collector struct {
	collectorpb.UnimplementedTraceServiceServer
	Address string
	mutex   sync.Mutex
	spans   []Span
}

// Start serves on an address, whose port may be 0, until the test ends.
func Start(t testing.TB, address string, options ...grpc.ServerOption) *Collector {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	harness.Must(t, err)
	c := &Collector{Address: listener.Addr().String()}
	server := grpc.NewServer(options...)
	collectorpb.RegisterTraceServiceServer(server, c)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return c
}

// Flags makes etcd or Keelson export to an address.
func Flags(address string, more ...string) []string {
	return append([]string{"--enable-distributed-tracing", "--distributed-tracing-address=" + address}, more...)
}

func literals(attributes []*commonpb.KeyValue) map[string]string {
	out := map[string]string{}
	for _, attribute := range attributes {
		switch value := attribute.GetValue().GetValue().(type) {
		case *commonpb.AnyValue_StringValue:
			out[attribute.Key] = fmt.Sprintf("%q", value.StringValue)
		case *commonpb.AnyValue_IntValue:
			out[attribute.Key] = fmt.Sprint(value.IntValue)
		case *commonpb.AnyValue_BoolValue:
			out[attribute.Key] = fmt.Sprint(value.BoolValue)
		}
	}
	return out
}

// Export implements the service.
func (c *Collector) Export(_ context.Context, request *collectorpb.ExportTraceServiceRequest) (*collectorpb.ExportTraceServiceResponse, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, resource := range request.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				c.spans = append(c.spans, Span{span, literals(span.Attributes), literals(resource.Resource.GetAttributes())})
			}
		}
	}
	return &collectorpb.ExportTraceServiceResponse{}, nil
}

// Await returns the matching spans, once there are at least `count`.
func (c *Collector) Await(t testing.TB, count int, match func(Span) bool) (found []Span) {
	t.Helper()
	harness.Eventually(t, func() error {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		found = slices.DeleteFunc(slices.Clone(c.spans), func(span Span) bool { return !match(span) })
		return harness.Expect(len(found) >= count, "received %d of %d spans: %.2000s", len(found), count, fmt.Sprint(found))
	})
	return found
}
