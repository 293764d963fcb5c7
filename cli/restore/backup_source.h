// A restore point as the source of a migration, which writes and verifies the new store.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "backends/transfer/backup/reader/backup_reader.h"
#include "cli/migrate/source.h"
#include "cli/restore/restore_point.h"

namespace keelson::backup {

struct RestoreOptions {
  std::string timeline;  // "": see choose_timeline()
  Target target;
  // Nothing: kDefaultBump, or a multiple of it if a later timeline has already passed that.
  std::optional<int64_t> bump;
  // Each member is restored separately, so any other bump than the default must be given.
  bool several_members = false;
  bool mark_compacted = true;
  // If set, the state has only these keys, needs only their encryption keys, and is no store's.
  KeyFilter only = nullptr;
};

struct RestoreReport {
  std::string timeline;
  Revision revision = 0;  // before the bump
  absl::Time time;        // at which the source had this state
  int64_t bump = 0;
  std::string full_path;
  size_t segments = 0;
  bool expired = false;            // load() failed, and its full backup is gone: a newer one may do
  std::vector<std::string> notes;  // sentences for the operator
};

// One thread. If the newest suitable full backup is damaged, it starts from an older one.
class BackupSource final : public migrate::Source {
 public:
  // `reader` and `report` must outlive it. load() fills the report.
  BackupSource(BackupReader& reader, RestoreOptions options, RestoreReport& report)
      : reader_(reader), options_(std::move(options)), report_(report) {}

  absl::Status open() override { return absl::OkStatus(); }
  absl::Status load(migrate::State& state) override;
  sql::CopySource describe() const override;

 private:
  using SegmentVisitor = absl::FunctionRef<absl::Status(const SegmentName&, Segment&)>;
  struct Plaintext {
    std::unique_ptr<backends::CheckpointReader> rows;
    std::shared_ptr<const crypt::Keys> keys;  // of the file; empty if only some rows are read
  };

  absl::Status load_point(migrate::State& state);
  absl::StatusOr<int64_t> choose_bump(const RestorePoint& point);
  absl::Status replay(const RestorePoint& point, const FullName& full, const Manifest& manifest,
                      native::CheckpointFile& snapshot, migrate::State& state);
  absl::StatusOr<Plaintext> decrypt(backends::CheckpointReader& file, const crypt::Keyring& keyring,
                                    const std::string& path);
  absl::Status read_segments(const RestorePoint& point, const FullName& full,
                             const std::vector<SegmentName>& names, SegmentVisitor visit);

  BackupReader& reader_;
  const RestoreOptions options_;
  RestoreReport& report_;
  std::string manifest_path_;  // of the full backup that was tried last
};

}  // namespace keelson::backup
