#include "backends/sql/log/position_saver.h"

#include <algorithm>
#include <utility>

#include "api/base/replace_file.h"
#include "api/base/status.h"

namespace keelson::sql {

namespace {
constexpr base::Duration kSaveInterval = std::chrono::seconds(1);
constexpr uint64_t kMaxPositionFileBytes = uint64_t{1} << 20;
}  // namespace

PositionSaver::PositionSaver(const Environment& env, const Progress& progress)
    : env_(env),
      progress_(progress),
      path_(env.options.data_dir + "/" + std::string(kPositionFile)) {}

SavedPosition PositionSaver::read() {
  if (env_.options.data_dir.empty() || !env_.files.exists(path_)) return {};
  const absl::StatusOr<std::unique_ptr<base::File>> file =
      env_.files.open(path_, base::OpenMode::kRead, 0);
  const absl::StatusOr<uint64_t> size = file.ok() ? (*file)->size() : file.status();
  absl::Status status = size.status();
  if (status.ok()) status = (*file)->read_at(0, std::min(*size, kMaxPositionFileBytes), saved_);
  absl::StatusOr<SavedPosition> saved = status.ok() ? decode_position(saved_) : status;
  if (saved.ok()) return *std::move(saved);
  KEELSON_LOG(env_.logger, kWarn, "cannot read the position file; starting without it",
              {"path", path_}, {"error", base::error_text(saved.status())});
  return {};
}

void PositionSaver::start() {
  if (env_.options.data_dir.empty()) return;
  thread_ = env_.threads.start("sql-position", [this] {
    do {
      save();
    } while (waiter_.sleep(kSaveInterval));
    save();
  });
}

void PositionSaver::stop() {
  waiter_.stop();
  thread_.reset();
}

void PositionSaver::save() {
  const std::optional<SavedPosition> position = progress_.position_to_save();
  if (!position) return;
  std::string text = encode_position(*position);
  if (text == saved_) return;
  const std::string& folder = env_.options.data_dir;
  absl::Status status =
      env_.files.exists(folder) ? absl::OkStatus() : base::make_folders(env_.files, folder);
  if (status.ok()) status = base::replace_file(env_.files, path_, 0600, text);
  if (status.ok()) saved_ = std::move(text);
  if (std::exchange(failing_, !status.ok()) || status.ok()) return;
  KEELSON_LOG(env_.logger, kWarn,
              "cannot write the position file; a restored or stale database may go unnoticed after "
              "a restart",
              {"path", path_}, {"error", base::error_text(status)});
}

}  // namespace keelson::sql
