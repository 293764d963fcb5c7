// Finds the JSON objects in a request body that arrives in pieces, and bounds their size and depth
// before they are parsed.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace keelson::gateway {

// Of objects and arrays. This is the limit of Go's encoding/json, and so etcd's.
inline constexpr int kMaxJsonDepth = 10000;

// Only matches brackets: the parser checks the syntax. Not thread-safe.
class JsonSplitter {
 public:
  explicit JsonSplitter(size_t max_bytes) : max_bytes_(max_bytes) {}

  // Consumes `input` up to the end of the next object and returns that object, or "" if it needs
  // more input. A stray byte between objects is returned like one. Fails only if a limit is
  // exceeded, and must not be called again then.
  absl::StatusOr<std::string> next(std::string_view& input);
  // Of an incomplete object.
  size_t buffered_bytes() const { return buffer_.size(); }
  // Frees the buffer when no more input is wanted.
  void discard() { std::string().swap(buffer_); }

 private:
  void scan(char c);

  const size_t max_bytes_;
  std::string buffer_;
  int depth_ = 0;
  bool in_string_ = false, escaped_ = false;
};

}  // namespace keelson::gateway
