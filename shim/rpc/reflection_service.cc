#include "shim/rpc/reflection_service.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/proto/reflection.pb.h"
#include "shim/rpc/request_gate.h"
#include "shim/rpc/typed_method.h"

namespace keelson::rpc {

namespace {

namespace reflectionpb = ::grpc::reflection::v1;
using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;
using google::protobuf::FileDescriptorProto;

// The files of the served services and their imports. The generated pool also has storage formats
// and services that Keelson only calls. Thread-safe.
class ServedFiles {
 public:
  explicit ServedFiles(const transport::MethodTable& table) {
    services_.insert("grpc.reflection.v1.ServerReflection");
    for (const transport::Method& method : table.methods()) {
      services_.insert(method.path.substr(1, method.path.rfind('/') - 1));
    }
    for (const std::string& name : services_) {
      const auto* service = DescriptorPool::generated_pool()->FindServiceByName(name);
      KEELSON_CHECK(service != nullptr, "every served service has a linked descriptor");
      add_with_imports(*service->file());
    }
    add_v1alpha();
  }

  const std::set<std::string>& services() const { return services_; }
  const DescriptorPool& pool() const { return pool_; }
  const std::string& encoded(const FileDescriptor& file) const { return encoded_.at(file.name()); }

 private:
  void add(const FileDescriptorProto& file) {
    KEELSON_CHECK(pool_.BuildFile(file) != nullptr, "generated descriptors are valid");
    encoded_[file.name()] = file.SerializeAsString();
  }

  static FileDescriptorProto to_proto(const FileDescriptor& file) {
    FileDescriptorProto proto;
    file.CopyTo(&proto);
    file.CopyJsonNameTo(&proto);
    return proto;
  }

  void add_with_imports(const FileDescriptor& file) {
    if (encoded_.contains(file.name())) return;
    for (int i = 0; i < file.dependency_count(); ++i) add_with_imports(*file.dependency(i));
    add(to_proto(file));
  }

  void add_v1alpha() {
    using google::protobuf::TextFormat;
    FileDescriptorProto file = to_proto(*reflectionpb::ErrorResponse::descriptor()->file());
    std::string text;
    TextFormat::PrintToString(file, &text);
    absl::StrReplaceAll({{".v1", ".v1alpha"}, {".proto", "_v1alpha.proto"}}, &text);
    KEELSON_CHECK(TextFormat::ParseFromString(text, &file), "Protobuf parses its own output");
    add(file);
    services_.insert("grpc.reflection.v1alpha.ServerReflection");
  }

  std::set<std::string> services_;
  DescriptorPool pool_;
  std::map<std::string, std::string> encoded_;  // by file name
};

class ReflectionStream final : public transport::StreamHandler {
 public:
  ReflectionStream(const ServedFiles& files, transport::CallPtr call)
      : files_(files), call_(std::move(call)) {}

  void on_message(std::string message) override {
    Response response;
    Request& request = *response.mutable_original_request();
    if (!parse_request(*call_, MethodKind::kStreaming, message, request)) return;
    if (request.message_request_case() == Request::MESSAGE_REQUEST_NOT_SET) {
      return call_->finish({model::Code::kInvalidArgument, "the reflection request is empty"});
    }
    response.set_valid_host(request.host());
    if (!look_up(request, response)) {
      response.mutable_error_response()->set_error_code(model::Code::kNotFound);
      response.mutable_error_response()->set_error_message("not part of the served API");
    }
    call_->send(base::Payload(response.SerializeAsString()));
  }
  void on_half_close() override { call_->finish({}); }
  void on_writable() override {}
  void on_end() override {}
  bool wants_pause() override { return call_->queued_bytes() > kMaxQueuedBytes; }

 private:
  using Request = reflectionpb::ServerReflectionRequest;
  using Response = reflectionpb::ServerReflectionResponse;
  static constexpr size_t kMaxQueuedBytes = 256 << 10;

  bool look_up(const Request& request, Response& response) {
    const DescriptorPool& pool = files_.pool();
    switch (request.message_request_case()) {
      case Request::kListServices:
        for (const std::string& name : files_.services()) {
          response.mutable_list_services_response()->add_service()->set_name(name);
        }
        return true;
      case Request::kFileByFilename:
        return add_file(pool.FindFileByName(request.file_by_filename()), response);
      case Request::kFileContainingSymbol:
        return add_file(pool.FindFileContainingSymbol(request.file_containing_symbol()), response);
      case Request::kAllExtensionNumbersOfType:
        response.mutable_all_extension_numbers_response()->set_base_type_name(
            request.all_extension_numbers_of_type());
        return pool.FindMessageTypeByName(request.all_extension_numbers_of_type()) != nullptr;
      default:
        return false;  // the API has no extensions
    }
  }

  // Adds `file`, and those of its imports that this stream has not sent yet.
  bool add_file(const FileDescriptor* file, Response& response) {
    if (file == nullptr) return false;
    sent_.insert(file);
    response.mutable_file_descriptor_response()->add_file_descriptor_proto(files_.encoded(*file));
    for (int i = 0; i < file->dependency_count(); ++i) {
      if (!sent_.contains(file->dependency(i))) add_file(file->dependency(i), response);
    }
    return true;
  }

  const ServedFiles& files_;
  const transport::CallPtr call_;
  std::set<const FileDescriptor*> sent_;
};

}  // namespace

void add_reflection_methods(transport::MethodTable& table, ServiceContext& context) {
  const auto open = [files = std::make_shared<const ServedFiles>(table)](transport::CallPtr call) {
    return std::make_unique<ReflectionStream>(*files, std::move(call));
  };
  for (const MethodPath path :
       {MethodPath("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"),
        MethodPath("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo")}) {
    add_stream(table, context, {.path = path, .client_streaming = true, .endless = true}, open);
  }
}

}  // namespace keelson::rpc
