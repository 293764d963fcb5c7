// Chooses among the places that a database URL can mean (shim/config/store_url.h), so that a server
// opens the store that a subcommand wrote, or refuses to start. Creates nothing. The functions
// block on the database, and their errors contain no password.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "backends/places/endpoint.h"
#include "backends/sql/driver/database.h"

namespace keelson::places {

struct SqlPlace {
  std::unique_ptr<sql::Database> database;
  std::unique_ptr<sql::Session> session;
};

// Does not connect yet. Its sessions keep no state, so they work behind any pooler.
std::unique_ptr<sql::Database> make_postgres_database(const std::string& url,
                                                      const std::string& schema);

// The distinct files among `names` that exist or that a restore has claimed, in the same order.
std::vector<std::string> existing_files(const std::vector<std::string>& names,
                                        base::FileSystem& files);

// For a subcommand: sets `store.place` to the one of `store.places` that is in use, if there is
// one. FailedPrecondition if several are.
absl::Status locate(Endpoint& store, const std::string& schema, base::FileSystem& files);

// Stores that a server may have been meant to open. The fields are "" if there is none.
struct StoresElsewhere {
  std::string database = "";  // another one that the URL can mean, without its password
  // A schema or an SQLite file that a restore or migration has written to, and no server since.
  std::string unserved_schema = "";
  std::string unserved_file = "";
};

// For a server on PostgreSQL, which never moves to another database or schema by itself, because
// that may be another cluster's. Sets `url` to the first of `places` if that accepts connections.
// Looks elsewhere only if `schema` has no store. FailedPrecondition if the operator then has to
// name a schema: with `must_exist`, or beside kine's table (other_schemas.h).
absl::StatusOr<StoresElsewhere> locate_database(std::string& url,
                                                const std::vector<std::string>& places,
                                                const std::string& schema, bool must_exist);

// Whether a restore or migration has written to the SQLite file, and no server since. False if the
// file cannot be read.
bool has_unserved_copy(const std::string& path, base::FileSystem& files, base::Digests& digests);

// The names of kine's tables in the SQLite file or the database of `store`, except those
// that are known to be empty. None if it cannot be opened. REQUIRES: this process does not have the
// file open.
std::vector<std::string> find_kine_tables(const Endpoint& store, base::FileSystem& files,
                                          base::Digests& digests);

}  // namespace keelson::places
