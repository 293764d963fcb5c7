#include "backends/sql/log/server_survey.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "backends/sql/tables/schema.h"
#include "backends/sql/tables/server_record.h"

namespace keelson::sql {

namespace {

// What one server has of a store.
struct Copy {
  std::string server;  // "" for the URL's only one
  ClusterId cluster;
  int64_t epoch = 0;
  ServerIdentity identity;  // empty if the server is read-only
  bool recorded = false;    // its ServerRecord names it, so instances have used it

  // The highest is the server to use.
  auto rank() const { return std::pair(epoch, recorded); }
};

absl::StatusOr<std::optional<Copy>> read_copy(Session& session, const std::string& server) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_schema_version(session));
  if (version == 0) return std::nullopt;
  KEELSON_ASSIGN_OR_RETURN(const ClusterId cluster, read_cluster_id(session));
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord record, read_server_record(session));
  const absl::StatusOr<ServerIdentity> identity = session.identify();
  return Copy{server, cluster, record.epoch, identity.value_or(ServerIdentity()),
              identity.ok() && record.server == identity->id};
}

// Connects once to each server, and leaves out those that fail.
std::vector<Copy> read_copies(const Database& database, bool allow_replica,
                              const base::Waiter& waiter) {
  std::vector<std::string> names = database.servers();
  if (names.empty()) names.emplace_back();
  std::vector<Copy> copies;
  for (const std::string& name : names) {
    if (waiter.stopped()) break;
    const auto session = database.connect({.server = name, .allow_replica = allow_replica});
    if (!session.ok()) continue;
    if (std::optional<Copy> copy = read_copy(**session, name).value_or(std::nullopt))
      copies.push_back(*std::move(copy));
  }
  return copies;
}

std::vector<Copy> read_primaries(const Database& database, ClusterId cluster,
                                 const base::Waiter& waiter) {
  std::vector<Copy> copies = read_copies(database, false, waiter);
  std::erase_if(copies, [&](const Copy& each) {
    return each.cluster != cluster || each.identity.id.empty();
  });
  return copies;
}

}  // namespace

ServerSurvey::ServerSurvey(const Environment& env, const Progress& progress, ProposalQueue& queue)
    : env_(env),
      progress_(progress),
      queue_(queue),
      other_primaries_(env.metrics.gauge(
          "keelson_sql_other_primaries",
          "Number of other database servers that accept writes to a copy of this store.")) {}

void ServerSurvey::start() {
  thread_ = env_.threads.start("sql-survey", [this] {
    const int factor = env_.database.servers().empty() ? 6 : 1;
    while (waiter_.sleep(factor * env_.options.survey_interval)) survey();
  });
}

void ServerSurvey::stop() {
  waiter_.stop();
  thread_.reset();
}

std::optional<std::string> ServerSurvey::find_newest_primary() const {
  const std::vector<Copy> primaries = read_primaries(env_.database, cluster_, waiter_);
  if (primaries.empty()) return std::nullopt;
  const auto oldest = std::ranges::min_element(primaries, {}, &Copy::rank);
  const auto newest = std::ranges::max_element(primaries, {}, &Copy::rank);
  // Among equals, Database::connect() has made a choice that all instances share.
  if (!newest->recorded && newest->epoch == oldest->epoch) return std::nullopt;
  return newest->server;
}

absl::StatusOr<std::unique_ptr<Session>> ServerSurvey::connect_to_store() {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, env_.database.connect({}));
  if (env_.database.servers().empty()) return session;
  KEELSON_ASSIGN_OR_RETURN(const std::optional<Copy> own, read_copy(*session, ""));
  // Of two with the same history, a primary is better than its replica.
  const auto rank = [](const Copy& copy) {
    return std::pair(copy.rank(), !copy.identity.id.empty());
  };
  std::optional<Copy> newest = own;
  for (Copy& found : read_copies(env_.database, true, waiter_)) {
    if (!newest || (found.cluster == newest->cluster && rank(found) > rank(*newest)))
      newest = std::move(found);
  }
  if (!newest || newest->server.empty()) return session;
  env_.database.prefer(newest->server);
  KEELSON_ASSIGN_OR_RETURN(session, env_.database.connect({}));
  KEELSON_ASSIGN_OR_RETURN(const std::optional<Copy> reached, read_copy(*session, ""));
  if (reached && reached->epoch >= newest->epoch) return session;
  return absl::FailedPreconditionError(
      "the database server " + newest->server + " is read-only, and the writable one " +
      (own ? "is a former primary" : "has no store") +
      ": promote the former, or remove it from the URL if its data is not needed");
}

void ServerSurvey::survey() {
  std::vector<Copy> others = read_primaries(env_.database, cluster_, waiter_);
  const VerifiedServer own = progress_.server();
  std::erase_if(others,
                [&](const Copy& each) { return each.identity.process == own.identity.process; });
  const auto used_epoch = [](const Copy& each) { return each.recorded ? each.epoch : -1; };
  const auto best = std::ranges::max_element(others, {}, used_epoch);
  if (best != others.end() && used_epoch(*best) > own.epoch) {
    KEELSON_LOG(env_.logger, kWarn, "other instances use another database server; following them",
                {"server", best->server});
    env_.database.prefer(best->server);
    queue_.request({.reconnect = true});
  }
  std::erase_if(others, [&](const Copy& each) {
    return !own.identity.group.empty() && each.identity.group == own.identity.group;
  });
  // A single sighting may be this instance's own server, just after a restart or a failover.
  const bool confirmed = std::exchange(suspected_, !others.empty()) && suspected_;
  other_primaries_.set(confirmed ? static_cast<int64_t>(others.size()) : 0);
  if (!confirmed) return;
  const std::string names = absl::StrJoin(others, ", ", [](std::string* out, const Copy& each) {
    out->append(each.server.empty() ? "at the same address" : each.server);
  });
  if (warnings_.is_due(names, env_.clock.now())) {
    KEELSON_LOG(env_.logger, kError, "another database server also accepts writes to this store",
                {"server", names});
  }
}

}  // namespace keelson::sql
