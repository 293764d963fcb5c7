// An object store in memory whose paths all name the same object.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "backends/transfer/objects/object_store.h"

namespace keelson::fuzz {

struct OneObject final : objects::ObjectStore {
  absl::Status put(const std::string&, std::string_view content) override {
    bytes = content;
    return absl::OkStatus();
  }
  absl::Status read(const std::string&,
                    absl::FunctionRef<absl::Status(std::string_view)> take) override {
    return bytes.empty() ? absl::OkStatus() : take(bytes);
  }
  absl::StatusOr<std::unique_ptr<objects::Upload>> upload(const std::string&, uint64_t) override {
    return unused();
  }
  absl::StatusOr<objects::Listing> list(const std::string&) override { return unused(); }
  absl::Status remove(const std::string&) override { return unused(); }
  absl::Status abort_stale_uploads(const std::string&, base::Duration) override { return unused(); }
  void cancel() override {}
  static absl::Status unused() { return absl::UnimplementedError("not used by the fuzz targets"); }

  std::string bytes;
};

}  // namespace keelson::fuzz
