#include "backends/sql/log/position_saver.h"

#include <utility>

#include "api/base/replace_file.h"
#include "api/base/status.h"

namespace keelson::sql {

namespace {
constexpr base::Duration kSaveInterval = std::chrono::seconds(1);
}  // namespace

PositionSaver::PositionSaver(const Environment& env, const Progress& progress)
    : env_(env), progress_(progress), path_(position_path(env.options.data_dir)) {}

SavedPosition PositionSaver::read() {
  if (env_.options.data_dir.empty()) return {};
  absl::StatusOr<SavedPosition> saved = read_position(env_.files, env_.options.data_dir);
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
  if (env_.options.may_remember && !env_.options.may_remember()) return;
  std::optional<SavedPosition> position = progress_.position_to_save();
  if (!position) return;
  position->backend = env_.options.backend;
  position->client_urls = env_.options.client_urls;
  std::string undated = encode_position(*position);
  if (undated == saved_) return;
  position->saved_at = env_.clock.wall().since_epoch / std::chrono::milliseconds(1);
  const std::string text = encode_position(*position);
  const std::string& folder = env_.options.data_dir;
  absl::Status status =
      env_.files.exists(folder) ? absl::OkStatus() : base::make_folders(env_.files, folder);
  if (status.ok()) status = base::replace_file(env_.files, path_, 0600, text);
  if (status.ok()) saved_ = std::move(undated);
  if (std::exchange(failing_, !status.ok()) || status.ok()) return;
  KEELSON_LOG(env_.logger, kWarn,
              "cannot write the position file; a restored or stale database may go unnoticed after "
              "a restart",
              {"path", path_}, {"error", base::error_text(status)});
}

}  // namespace keelson::sql
