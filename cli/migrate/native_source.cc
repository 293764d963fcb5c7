// A data directory of Keelson whose server is stopped.
#include <utility>

#include "api/base/status.h"
#include "backends/native/native_log.h"
#include "cli/migrate/source.h"

namespace keelson::migrate {

namespace {

// Applies the log to a state, up to the first error.
class IntoState final : public backends::LogListener {
 public:
  explicit IntoState(State& state) : state_(state) {}
  void on_committed(std::span<const backends::LogEntry> entries) override {
    for (const backends::LogEntry& entry : entries) {
      if (status_.ok()) status_ = state_.apply(entry);
    }
  }
  void on_install(backends::CheckpointReader& rows, bool) override {
    if (status_.ok()) status_ = state_.install(rows);
  }
  void on_failed(std::span<const backends::ProposalId>, backends::AppendFailure) override {}
  void on_leadership(const backends::Leadership&) override {}
  std::unique_ptr<backends::CheckpointSource> checkpoint() override { return nullptr; }
  const absl::Status& status() const { return status_; }

 private:
  State& state_;
  absl::Status status_;
};

class NativeSource final : public Source {
 public:
  NativeSource(std::string folder, std::string wal_dir, const crypt::KeyManagerOptions& encryption,
               const Parts& parts)
      : folder_(std::move(folder)),
        wal_dir_(std::move(wal_dir)),
        parts_(parts),
        key_manager_(encryption, key_manager_deps(parts)) {}

  // Everything is looked at when it is read.
  absl::Status open() override {
    native::NativeOptions options;
    options.data_dir = folder_;
    options.wal_dir = wal_dir_;
    log_ = std::make_unique<native::NativeLog>(
        std::move(options),
        native::NativeParts{parts_.files, parts_.digests, parts_.clock, parts_.threads,
                            parts_.logger, parts_.metrics, &key_manager_});
    return absl::OkStatus();
  }

  absl::Status load(State& state) override {
    IntoState listener(state);
    KEELSON_ASSIGN_OR_RETURN(end_, log_->read(listener));
    state.encrypt_with(key_manager_.keys());
    return base::with_context(folder_, listener.status());
  }

  sql::CopySource describe() const override { return {.log = end_}; }

 private:
  const std::string folder_, wal_dir_;
  const Parts parts_;
  crypt::KeyManager key_manager_;
  std::unique_ptr<native::NativeLog> log_;
  backends::LogEnd end_;
};

}  // namespace

std::unique_ptr<Source> make_native_source(const std::string& folder, const std::string& wal_dir,
                                           const crypt::KeyManagerOptions& encryption,
                                           const Parts& parts) {
  return std::make_unique<NativeSource>(folder, wal_dir, encryption, parts);
}

}  // namespace keelson::migrate
