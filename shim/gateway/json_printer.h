// Converts Protobuf's wire format to JSON by the proto3 JSON mapping, with etcd's options: fields
// keep their .proto names, and default values are left out.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/base/payload.h"

namespace keelson::gateway {

// A JSON string literal. Invalid UTF-8 becomes U+FFFD. Thread-safe.
std::string quote_json(std::string_view text);

// Prints one message in steps, so that a response of any size needs little memory and little time
// per step. Supports the same field types as parse_json(). Not thread-safe.
class JsonPrinter {
 public:
  // REQUIRES: `message` is below 2 GiB, and the elements of a repeated field are adjacent.
  JsonPrinter(const google::protobuf::Descriptor& type, base::Payload message);

  // Appends fields until done(), or until `out` has at least `min_bytes`. Internal if the message
  // is malformed, or has a packed field, which no response of the API has.
  absl::Status print(size_t min_bytes, std::string& out);
  bool done() const { return objects_.empty(); }
  size_t message_bytes() const { return message_bytes_; }

 private:
  class PayloadInput final : public google::protobuf::io::CopyingInputStream {
   public:
    explicit PayloadInput(base::Payload payload) : payload_(std::move(payload)) {}
    int Read(void* buffer, int size) override;

   private:
    const base::Payload payload_;
    std::string_view unread_ = payload_.head;
    size_t next_slice_ = 0;
  };

  struct Object {
    const google::protobuf::Descriptor* type;
    google::protobuf::io::CodedInputStream::Limit outer_limit;
    const google::protobuf::FieldDescriptor* last_field = nullptr;
  };

  bool print_field(std::string& out);
  void print_name(const google::protobuf::FieldDescriptor& field, std::string& out);
  bool print_delimited(const google::protobuf::FieldDescriptor& field, uint64_t length,
                       std::string& out);
  void close_object(std::string& out);

  const size_t message_bytes_;
  PayloadInput payload_;
  google::protobuf::io::CopyingInputStreamAdaptor adaptor_{&payload_};
  google::protobuf::io::CodedInputStream input_{&adaptor_};
  std::vector<Object> objects_;
  std::string value_, base64_;  // reused between fields
};

}  // namespace keelson::gateway
