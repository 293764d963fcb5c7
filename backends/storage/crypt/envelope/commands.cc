#include "backends/storage/crypt/envelope/commands.h"

#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "api/base/wire.h"

namespace keelson::crypt {
namespace {

// What a length-delimited field holds. kRequest is a range, a put or a delete.
enum class Content : uint8_t { kCommand, kTxn, kCompare, kOperation, kRequest, kKey, kOther };

// Field numbers of raft_internal.proto and rpc.proto.
Content content_of(Content message, uint32_t field) {
  switch (message) {
    case Content::kCommand:
      if (field >= 3 && field <= 5) return Content::kRequest;
      return field == 6 ? Content::kTxn : Content::kOther;
    case Content::kTxn:
      return field == 1 ? Content::kCompare : Content::kOperation;
    case Content::kCompare:
      return field == 3 ? Content::kKey : Content::kOther;
    case Content::kOperation:
      return field == 4 ? Content::kTxn : Content::kRequest;
    default:
      return field == 1 ? Content::kKey : Content::kOther;
  }
}

struct OpenMessage {
  Content content;
  base::wire::Reader reader;
};

}  // namespace

// An explicit stack needs no depth limit, beyond which a value would be stored as plaintext.
void each_key(std::string_view command, absl::FunctionRef<bool(std::string_view key)> visit) {
  absl::InlinedVector<OpenMessage, 4> stack;
  stack.push_back({Content::kCommand, base::wire::Reader(command)});
  while (!stack.empty()) {
    base::wire::Reader& reader = stack.back().reader;
    if (!reader.next()) {
      stack.pop_back();
      continue;
    }
    if (reader.type() != base::wire::kBytes) continue;
    const Content content = content_of(stack.back().content, reader.field());
    if (content == Content::kKey) {
      if (!visit(reader.bytes())) return;
    } else if (content != Content::kOther) {
      stack.push_back({content, base::wire::Reader(reader.bytes())});
    }
  }
}

}  // namespace keelson::crypt
