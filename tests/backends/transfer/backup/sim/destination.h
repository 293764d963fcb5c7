// A backup destination in memory, as one client sees it.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "backends/transfer/objects/object_store.h"

namespace keelson::backup::sim {

using Files = std::map<std::string, std::string>;

class Destination final : public objects::ObjectStore {
 public:
  struct Hooks {
    // Carries a request or its response, so a call that fails may have taken effect.
    std::function<absl::Status()> travel = [] { return absl::OkStatus(); };
    std::function<void(const std::string& path)> on_put = [](const std::string&) {};
    // True if the network keeps this write, to deliver it later. The call then fails.
    std::function<bool(const std::string& path, std::string_view bytes)> hold =
        [](const std::string&, std::string_view) { return false; };
  };
  Destination(Files& files, Hooks hooks) : files_(files), hooks_(std::move(hooks)) {}

  absl::Status put(const std::string& path, std::string_view bytes) override;
  absl::Status read(const std::string& path,
                    absl::FunctionRef<absl::Status(std::string_view)> take) override;
  absl::StatusOr<objects::Listing> list(const std::string& folder) override;
  absl::Status remove(const std::string& path) override;

  absl::StatusOr<std::unique_ptr<objects::Upload>> upload(const std::string&, uint64_t) override {
    return absl::UnimplementedError("only full backups are uploaded");
  }
  absl::Status abort_stale_uploads(const std::string&, base::Duration) override { return {}; }
  void cancel() override {}

 private:
  Files& files_;
  const Hooks hooks_;
};

}  // namespace keelson::backup::sim
