package services

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"keelson/compat/harness"
)

func contains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Fatalf("%q is missing from:\n%s", part, text)
	}
}

func TestGrpcurl(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Memory, "--bcrypt-cost=4")
	address := c.server.Address()
	grpcurl := func(arguments ...string) string {
		t.Helper()
		tool := try(harness.Tool("grpcurl")).ok(t)
		output, err := exec.CommandContext(c.ctx, tool, append([]string{"-plaintext"}, arguments...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("grpcurl %q: %v\n%s", arguments, err, output)
		}
		return string(output)
	}
	grpcurl("-d", `{"name": "am9i", "value": "bWU="}`, address, "v3electionpb.Election/Campaign")
	contains(t, grpcurl("-d", `{"key": "am9i", "range_end": "AA=="}`, address, "etcdserverpb.KV/Range"), `"value": "bWU="`)
	contains(t, grpcurl(address, "describe", "mvccpb.KeyValue"), "int64 mod_revision = 3;")

	c.enableAuth() // reflection needs no credentials
	var listed, served []string
	for service := range strings.FieldsSeq(grpcurl(address, "list")) {
		listed = append(listed, strings.Fields(grpcurl(address, "list", service))...)
	}
	counters := regexp.MustCompile(`grpc_server_started_total\{grpc_method="(\w+)",grpc_service="([\w.]+)"`)
	for _, match := range counters.FindAllStringSubmatch(try(c.server.Metrics()).ok(t), -1) {
		served = append(served, match[2]+"."+match[1])
	}
	slices.Sort(listed)
	slices.Sort(served)
	equal(t, strings.Join(listed, "\n"), strings.Join(served, "\n"))
}

func TestReflectionVersions(t *testing.T) {
	t.Parallel()
	c := start(t, harness.Memory)
	for _, service := range []string{"grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection"} {
		both := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
		stream := try(c.Conn.NewStream(c.ctx, both, "/"+service+"/ServerReflectionInfo")).ok(t)
		find := func(symbol string) *reflectionpb.ServerReflectionResponse {
			harness.Must(t, stream.SendMsg(&reflectionpb.ServerReflectionRequest{
				MessageRequest: &reflectionpb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: symbol},
			}))
			response := &reflectionpb.ServerReflectionResponse{}
			harness.Must(t, stream.RecvMsg(response))
			equal(t, response.OriginalRequest.GetFileContainingSymbol(), symbol)
			return response
		}
		for _, unserved := range []string{"", "no.Such", "opentelemetry.proto.collector.trace.v1.TraceService"} {
			equal(t, codes.Code(find(unserved).GetErrorResponse().GetErrorCode()), codes.NotFound)
		}
		for symbol, count := range map[string]int{service: 1, "v3lockpb.Lock.Unlock": 4} {
			files := &descriptorpb.FileDescriptorSet{}
			for _, encoded := range find(symbol).GetFileDescriptorResponse().GetFileDescriptorProto() {
				file := &descriptorpb.FileDescriptorProto{}
				harness.Must(t, proto.Unmarshal(encoded, file))
				files.File = append(files.File, file)
			}
			equal(t, try(protodesc.NewFiles(files)).ok(t).NumFiles(), count)
		}
	}
}
