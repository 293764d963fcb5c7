#include "shim/cli/store_access.h"

#include "shim/cli/tool_parts.h"
#include "shim/client/fetch_snapshot.h"
#include "shim/os/process.h"

namespace keelson::main {

namespace {

constexpr uint64_t kMemoryPercent = 90;  // as at the start of a server

// Rows are cheaper than looks at the clock.
constexpr uint64_t kRowsPerLook = 64;

void show(ProgressLine& line, const migrate::Progress& progress) {
  std::string text(name_of(progress.phase));
  text += ": " + std::to_string(progress.rows) + " rows, " + std::to_string(progress.bytes >> 20) +
          " MiB";
  if (progress.of > 0) text += line.bar(progress.bytes, progress.of);
  line.show(text);
}

}  // namespace

void give_access(migrate::Options& options, const ClientFiles& client) {
  options.access.fetch = [client](const std::string& endpoint, base::File& file) {
    return fetch_snapshot(endpoint, client, file);
  };
  if (std::string folder = environment("TMPDIR"); !folder.empty())
    options.access.folder = std::move(folder);
  options.max_bytes = static_cast<int64_t>(os::memory_bound().bytes / 100 * kMemoryPercent);
}

migrate::ProgressFn progress_on(ProgressLine& line) {
  return [&line, calls = uint64_t{0}](const migrate::Progress& progress) mutable {
    if (++calls % kRowsPerLook == 0 && line.due()) show(line, progress);
  };
}

}  // namespace keelson::main
