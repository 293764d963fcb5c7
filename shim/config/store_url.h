// The parser of database URLs, shared by the server (--endpoint, --backend-url) and the
// subcommands (--from, --to). It takes the forms of kine 0.17 for SQLite, PostgreSQL and MySQL.
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/backend.h"

namespace keelson::config {

inline constexpr std::string_view kDefaultSchema = "keelson";
inline constexpr std::string_view kKineDefaultFile = "./db/state.db";

// A place is a file name for SQLite, and a libpq connection string, with its password, for
// PostgreSQL. For MySQL it is the URL (api/base/mysql_dsn.h).
struct StoreUrl {
  base::Backend backend = base::Backend::kMemory;
  std::string kine_place;  // what kine opens; "" for an SQLite URI that gives kine no file
  // Every place that the URL can mean to kine, libpq or an earlier release, without duplicates;
  // backends/places/locate.h chooses among them. The first is where --endpoint has always
  // kept its data. For PostgreSQL, the last is libpq's reading. Empty only for memory.
  std::vector<std::string> places;
  bool default_file = false;  // an SQLite URL without a path
  // The first schema of search_path, which may be what separates two clusters of kine; "" if there
  // is none. Earlier releases ignored one that is set in libpq's options, and refused the
  // parameter.
  std::string schema;
  bool schema_in_options = false;
  std::string ignored;  // SQLite's parameters
};

// `data_dir` holds the default SQLite file. Errors never contain a password: NotFound for an
// unknown scheme, Unimplemented for an engine of kine that Keelson lacks, else InvalidArgument.
absl::StatusOr<StoreUrl> parse_store_url(std::string_view text, const std::string& data_dir);

// The default of --backend-schema for `url`. InvalidArgument if the operator has to choose one,
// because kDefaultSchema might be shared with another cluster.
absl::StatusOr<std::string> default_schema(const StoreUrl& url);

// InvalidArgument unless a server accepts `name` as --backend-schema.
absl::Status check_schema(std::string_view name, base::Backend backend = base::Backend::kPostgres);

}  // namespace keelson::config
