#include "shim/gateway/json_splitter.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::gateway {

void JsonSplitter::scan(char c) {
  if (in_string_) {
    in_string_ = escaped_ || c != '"';
    escaped_ = !escaped_ && c == '\\';
  } else if (depth_ == 0) {
    if (c == '{') ++depth_;
  } else if (c == '"') {
    in_string_ = true;
  } else if (c == '{' || c == '[') {
    ++depth_;
  } else if (c == '}' || c == ']') {
    --depth_;
  }
}

absl::StatusOr<std::string> JsonSplitter::next(std::string_view& input) {
  if (depth_ == 0) input.remove_prefix(std::min(input.find_first_not_of(" \t\r\n"), input.size()));
  size_t length = 0;
  for (const char c : input) {
    scan(c);
    ++length;
    if (depth_ == 0 || depth_ > kMaxJsonDepth) break;
  }
  if (buffer_.size() + length > max_bytes_) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the JSON request is larger than ", max_bytes_,
                     " bytes; send less or raise --max-request-bytes"));
  }
  if (depth_ > kMaxJsonDepth) {
    return absl::InvalidArgumentError(
        absl::StrCat("the JSON request exceeded max depth: it has more than ", kMaxJsonDepth,
                     " levels of nesting"));
  }
  buffer_.append(input.substr(0, length));
  input.remove_prefix(length);
  return depth_ == 0 ? std::exchange(buffer_, {}) : std::string();
}

}  // namespace keelson::gateway
