package kube

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"keelson/compat/harness"
	"keelson/compat/harness/otlp"
)

// Keelson samples nothing by itself here, so its spans exist because kube-apiserver sampled the request.
func TestTraceContinuesIntoKeelson(t *testing.T) {
	t.Parallel()
	collector := otlp.Start(t, "127.0.0.1:0")
	file := filepath.Join(t.TempDir(), "tracing.yaml")
	config := "apiVersion: apiserver.config.k8s.io/v1\nkind: TracingConfiguration\n" +
		"samplingRatePerMillion: 1000000\nendpoint: " + collector.Address + "\n"
	harness.Must(t, os.WriteFile(file, []byte(config), 0o600))
	traced := newest
	traced.flags = slices.Concat(newest.flags, []string{"--tracing-config-file=" + file})
	s := newSuite(t, traced, 0, harness.Options{Kind: harness.Native, Flags: otlp.Flags(collector.Address)})
	// kube-apiserver drops spans while its queue is full, as it may be right after the start.
	collector.Await(t, 1, func(span otlp.Span) bool { return span.Tags["url.path"] == `"/readyz"` })
	_, err := s.client.create("/api/v1/namespaces", object{"metadata": map[string]any{"name": "traced"}})
	harness.Must(s.t, err)

	span := collector.Await(t, 1, func(span otlp.Span) bool {
		return span.Tags["success_first_key"] == `"/registry/namespaces/traced"`
	})[0]
	var path []string
	for len(span.ParentSpanId) > 0 {
		path = append(path, span.Resource["service.name"]+" "+span.Name)
		span = collector.Await(t, 1, func(parent otlp.Span) bool {
			return bytes.Equal(parent.TraceId, span.TraceId) && bytes.Equal(parent.SpanId, span.ParentSpanId)
		})[0]
	}
	want := []string{`"etcd" txn`, `"etcd" etcdserverpb.KV/Txn`, `"apiserver" etcdserverpb.KV/Txn`}
	if len(path) < len(want) || !slices.Equal(path[:len(want)], want) || !slices.Contains(path, `"apiserver" POST /api/v1/namespaces`) {
		t.Errorf("the trace leads through %q", path)
	}
}
