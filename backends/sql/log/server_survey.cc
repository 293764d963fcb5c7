#include "backends/sql/log/server_survey.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "backends/sql/tables/schema.h"
#include "backends/sql/tables/server_record.h"

namespace keelson::sql {

namespace {

struct Store {
  ClusterId cluster;
  int64_t epoch = 0;
};

absl::StatusOr<std::optional<Store>> read_store(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_schema_version(session));
  if (version == 0) return std::nullopt;
  KEELSON_ASSIGN_OR_RETURN(const ClusterId cluster, read_cluster_id(session));
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord record, read_server_record(session));
  return Store{cluster, record.epoch};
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

absl::StatusOr<ServerSurvey::Primary> ServerSurvey::inspect(const std::string& name) const {
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Session> session,
                           env_.database.connect({.server = name}));
  KEELSON_ASSIGN_OR_RETURN(const ClusterId cluster, read_cluster_id(*session));
  if (cluster != cluster_) return absl::NotFoundError("the server has another store");
  KEELSON_ASSIGN_OR_RETURN(ServerIdentity identity, session->identify());
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord record, read_server_record(*session));
  const int64_t epoch = record.server == identity.id ? record.epoch : -1;
  return Primary{name, std::move(identity), epoch};
}

std::vector<ServerSurvey::Primary> ServerSurvey::find_primaries() const {
  std::vector<std::string> names = env_.database.servers();
  if (names.empty()) names.emplace_back();
  std::vector<Primary> primaries;
  for (const std::string& name : names) {
    if (waiter_.stopped()) break;
    if (absl::StatusOr<Primary> found = inspect(name); found.ok())
      primaries.push_back(*std::move(found));
  }
  return primaries;
}

std::optional<std::string> ServerSurvey::find_recorded_server() const {
  const std::vector<Primary> primaries = find_primaries();
  const auto best = std::ranges::max_element(primaries, {}, &Primary::epoch);
  if (best == primaries.end() || best->epoch < 0) return std::nullopt;
  return best->name;
}

absl::StatusOr<std::unique_ptr<Session>> ServerSurvey::connect_to_store() {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, env_.database.connect({}));
  if (env_.database.servers().empty()) return session;
  KEELSON_ASSIGN_OR_RETURN(const std::optional<Store> own, read_store(*session));
  std::optional<Store> newest = own;
  std::string newest_server;
  for (const std::string& name : env_.database.servers()) {
    const auto other = env_.database.connect({.server = name, .allow_replica = true});
    const std::optional<Store> found =
        other.ok() ? read_store(**other).value_or(std::nullopt) : std::nullopt;
    if (!found || (newest && (found->cluster != newest->cluster || found->epoch <= newest->epoch)))
      continue;
    newest = found;
    newest_server = name;
  }
  if (newest_server.empty()) return session;
  // It may be a replica of the server to use.
  cluster_ = newest->cluster;
  for (const Primary& primary : find_primaries()) {
    if (primary.epoch >= newest->epoch) newest_server = primary.name;
  }
  env_.database.prefer(newest_server);
  KEELSON_ASSIGN_OR_RETURN(session, env_.database.connect({}));
  KEELSON_ASSIGN_OR_RETURN(const std::optional<Store> reached, read_store(*session));
  if (reached && reached->epoch >= newest->epoch) return session;
  return absl::FailedPreconditionError(
      "the database server " + newest_server + " is read-only, and the writable one " +
      (own ? "is a former primary" : "has no store") +
      ": promote the former, or remove it from the URL if its data is not needed");
}

void ServerSurvey::survey() {
  std::vector<Primary> others = find_primaries();
  const VerifiedServer own = progress_.server();
  std::erase_if(others,
                [&](const Primary& each) { return each.identity.process == own.identity.process; });
  const auto best = std::ranges::max_element(others, {}, &Primary::epoch);
  if (best != others.end() && best->epoch > own.epoch) {
    KEELSON_LOG(env_.logger, kWarn, "other instances use another database server; following them",
                {"server", best->name});
    env_.database.prefer(best->name);
    queue_.request({.reconnect = true});
  }
  std::erase_if(others, [&](const Primary& each) {
    return !own.identity.group.empty() && each.identity.group == own.identity.group;
  });
  // A single sighting may be this instance's own server, just after a restart or a failover.
  const bool confirmed = std::exchange(suspected_, !others.empty()) && suspected_;
  other_primaries_.set(confirmed ? static_cast<int64_t>(others.size()) : 0);
  if (!confirmed) return;
  const std::string names = absl::StrJoin(others, ", ", [](std::string* out, const Primary& each) {
    out->append(each.name.empty() ? "at the same address" : each.name);
  });
  if (warnings_.is_due(names, env_.clock.now())) {
    KEELSON_LOG(env_.logger, kError, "another database server also accepts writes to this store",
                {"server", names});
  }
}

}  // namespace keelson::sql
