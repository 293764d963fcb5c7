#include "backends/sql/tables/store_copies.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "backends/sql/tables/schema.h"
#include "backends/sql/tables/server_record.h"

namespace keelson::sql {

namespace {

absl::StatusOr<std::optional<StoreCopy>> read_copy(Session& session, const std::string& server) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_schema_version(session));
  if (version == 0) return std::nullopt;
  KEELSON_ASSIGN_OR_RETURN(const ClusterId cluster, read_cluster_id(session));
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord record, read_server_record(session));
  const absl::StatusOr<ServerIdentity> identity = session.identify();
  return StoreCopy{server, cluster, record.epoch, identity.value_or(ServerIdentity()),
                   identity.ok() && record.server == identity->id};
}

absl::StatusOr<std::optional<StoreCopy>> read_copy(const Database& database,
                                                   const ConnectOptions& options) {
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Session> session, database.connect(options));
  return read_copy(*session, options.server);
}

// Of two with the same history, a primary is better than its replica.
bool is_better(const StoreCopy& a, const StoreCopy& b) {
  return std::pair(a.rank(), !a.identity.id.empty()) > std::pair(b.rank(), !b.identity.id.empty());
}

absl::StatusOr<std::optional<StoreCopy>> find_newest_copy(const Database& database,
                                                          base::Logger& logger) {
  std::optional<StoreCopy> newest;
  std::vector<std::string> unreachable;
  for (const std::string& server : database.servers()) {
    const auto read = read_copy(database, {.server = server, .allow_replica = true});
    if (read.status().code() == kConnectionLost) unreachable.push_back(server);
    const std::optional<StoreCopy> found = read.value_or(std::nullopt);
    if (!found) continue;
    if (newest && found->cluster != newest->cluster) {
      return absl::FailedPreconditionError(
          absl::StrCat("the database servers ", newest->server, " and ", server,
                       " hold different stores: remove the wrong one from the URL"));
    }
    if (!newest || is_better(*found, *newest)) newest = found;
  }
  if (!newest && !unreachable.empty()) {
    KEELSON_LOG(logger, kWarn,
                "found no store, but some database servers are unreachable and may have one",
                {"unreachable", absl::StrJoin(unreachable, ", ")});
  }
  return newest;
}

}  // namespace

std::vector<StoreCopy> find_writable_copies(const Database& database, const base::Waiter& waiter) {
  std::vector<std::string> servers = database.servers();
  if (servers.empty()) servers.emplace_back();
  std::vector<StoreCopy> copies;
  for (const std::string& server : servers) {
    if (waiter.stopped()) break;
    std::optional<StoreCopy> copy = read_copy(database, {.server = server}).value_or(std::nullopt);
    if (copy && !copy->identity.id.empty()) copies.push_back(*std::move(copy));
  }
  return copies;
}

absl::StatusOr<std::unique_ptr<Session>> connect_to_store(Database& database,
                                                          base::Logger& logger) {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, database.connect({}));
  if (database.servers().empty()) return session;
  KEELSON_ASSIGN_OR_RETURN(const std::optional<StoreCopy> newest,
                           find_newest_copy(database, logger));
  if (!newest) return session;
  KEELSON_ASSIGN_OR_RETURN(std::optional<StoreCopy> reached, read_copy(*session, ""));
  // Among equals, Database::connect() has made a choice that all instances share.
  if (reached && !is_better(*newest, *reached)) return session;
  database.prefer(newest->server);
  KEELSON_ASSIGN_OR_RETURN(session, database.connect({}));
  KEELSON_ASSIGN_OR_RETURN(reached, read_copy(*session, ""));
  if (reached && reached->epoch >= newest->epoch) return session;
  return absl::FailedPreconditionError(
      absl::StrCat("the database server ", newest->server, " is read-only, and the writable one ",
                   reached ? "has older data" : "has no store", ": promote ", newest->server,
                   ", or remove it from the URL if its data is not needed"));
}

}  // namespace keelson::sql
