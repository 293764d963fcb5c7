#include "cli/commands/store_access.h"

#include "backends/places/locate.h"
#include "cli/commands/runtime.h"
#include "shim/client/etcd_channel.h"
#include "shim/client/fetch_snapshot.h"
#include "shim/config/store_url.h"
#include "shim/os/posix_file.h"
#include "shim/os/process.h"

namespace keelson::cli {

namespace {

constexpr uint64_t kMemoryPercent = 90;  // the default of the server's startup limit

// Reading the clock costs more than processing a row.
constexpr uint64_t kRowsPerClockRead = 64;

void show(ProgressLine& line, const migrate::Progress& progress) {
  std::string text(name_of(progress.phase));
  text += ": " + std::to_string(progress.rows) + " rows, " + std::to_string(progress.bytes >> 20) +
          " MiB";
  if (progress.of > 0) text += line.bar(progress.bytes, progress.of);
  line.show(text);
}

}  // namespace

migrate::EtcdAccess snapshot_access(const ClientFlags& flags) {
  migrate::EtcdAccess access;
  access.fetch = [flags](const std::string& endpoint, base::File& file) -> absl::Status {
    KEELSON_ASSIGN_OR_RETURN(const client::Target target, flags.target(endpoint));
    return client::fetch_snapshot(target, file);
  };
  access.dial = [flags](const std::string& endpoint) -> absl::StatusOr<model::Dial> {
    KEELSON_ASSIGN_OR_RETURN(const client::Target target, flags.target(endpoint));
    return client::dial_to(target);
  };
  if (std::string directory = process_environment("TMPDIR"); !directory.empty())
    access.folder = std::move(directory);
  return access;
}

absl::Status configure_access(migrate::Options& options, const ClientFlags& flags) {
  options.access = snapshot_access(flags);
  options.temp_directory = options.access.folder;
  options.max_bytes = static_cast<int64_t>(os::memory_bound().bytes / 100 * kMemoryPercent);
  if (options.to.kind == places::Kind::kPostgres) {
    const absl::Status status = config::check_schema(options.postgres_schema);
    if (!status.ok()) return usage_error(base::error_text(status));
  }
  const auto files = os::make_posix_file_system();
  KEELSON_RETURN_IF_ERROR(places::locate(options.from, options.postgres_schema, *files));
  return places::locate(options.to, options.postgres_schema, *files);
}

migrate::ProgressFn report_progress(ProgressLine& line) {
  return [&line, calls = uint64_t{0}](const migrate::Progress& progress) mutable {
    if (++calls % kRowsPerClockRead == 0 && line.due()) show(line, progress);
  };
}

}  // namespace keelson::cli
