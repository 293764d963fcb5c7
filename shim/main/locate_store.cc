#include "shim/main/locate_store.h"

#include "api/base/status.h"
#include "backends/migrate/locate.h"
#include "backends/native/unfinished.h"
#include "backends/sqlite/unfinished.h"

namespace keelson::main {

namespace {

absl::Status other_backend_error(const ServeOptions& options, const std::string& found) {
  return absl::FailedPreconditionError(
      "the server would start empty with --backend=" + options.backend + ", but data directory " +
      options.data_dir + " has a " + found + " store: pass --backend=" + found +
      ", copy the store with `keelson migrate`, or use another --data-dir");
}

absl::Status locate_sqlite(ServeOptions& options, const Runtime& runtime) {
  std::string& path = options.sql.url;
  const std::vector<std::string> found = migrate::existing_files(options.sql.places, runtime.files);
  if (!found.empty() && found[0] != path) {
    KEELSON_LOG(runtime.logger, kWarn, "using an existing SQLite file that the URL can also mean",
                {"path", found[0]}, {"instead-of", path});
    path = found[0];
  }
  // Earlier releases served the first, so this must not prevent a start.
  for (size_t i = 1; i < found.size(); ++i) {
    KEELSON_LOG(runtime.logger, kWarn,
                "ignoring another SQLite file that the URL can mean; if it has the data, move it "
                "and its -wal file to the path in use while the server is stopped",
                {"path", path}, {"ignored", found[i]});
  }
  KEELSON_RETURN_IF_ERROR(sqlite::refuse_unfinished(path, runtime.files));
  const bool beside_native = runtime.files.exists(options.data_dir + "/member") &&
                             path == options.data_dir + "/keelson.sqlite";
  if (beside_native && !runtime.files.exists(path)) return other_backend_error(options, "native");
  return absl::OkStatus();
}

}  // namespace

absl::Status locate_store(ServeOptions& options, const Runtime& runtime) {
  if (options.backend == "sqlite") KEELSON_RETURN_IF_ERROR(locate_sqlite(options, runtime));
  if (!options.data_dir.empty()) {
    const std::string file = options.data_dir + "/keelson.sqlite";
    KEELSON_RETURN_IF_ERROR(native::refuse_unfinished(options.data_dir, runtime.files));
    if (!options.initialized) {
      KEELSON_RETURN_IF_ERROR(sqlite::refuse_unfinished(file, runtime.files));
    }
    const bool bootstraps = options.backend == "native" && !options.initialized && !options.joins;
    if (bootstraps && runtime.files.exists(file)) return other_backend_error(options, "sqlite");
  }
  if (options.backend != "postgres") return absl::OkStatus();
  return migrate::locate_database(options.sql.url, options.sql.places, options.sql.schema);
}

}  // namespace keelson::main
