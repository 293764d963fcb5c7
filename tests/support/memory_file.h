// A base::File in memory, for tests of readers and writers of one file.
#pragma once

#include <string>

#include "api/base/file.h"

namespace keelson::tests {

class MemoryFile : public base::File {
 public:
  std::string bytes;

  absl::Status read_at(uint64_t offset, size_t size, std::string& out) override {
    out = offset >= bytes.size() ? "" : bytes.substr(offset, size);
    return absl::OkStatus();
  }
  absl::Status write_at(uint64_t offset, std::string_view data) override {
    if (bytes.size() < offset + data.size()) bytes.resize(offset + data.size());
    bytes.replace(offset, data.size(), data);
    return absl::OkStatus();
  }
  absl::Status sync_data() override { return absl::OkStatus(); }
  absl::Status sync_all() override { return absl::OkStatus(); }
  absl::Status truncate(uint64_t size) override {
    bytes.resize(size);
    return absl::OkStatus();
  }
  absl::Status allocate(uint64_t size) override {
    if (bytes.size() < size) bytes.resize(size);
    return absl::OkStatus();
  }
  absl::StatusOr<uint64_t> size() override { return bytes.size(); }
  absl::StatusOr<uint64_t> names() override { return 0; }
  absl::Status lock(base::LockKind) override { return absl::OkStatus(); }
};

}  // namespace keelson::tests
