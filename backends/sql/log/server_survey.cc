#include "backends/sql/log/server_survey.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "backends/sql/tables/store_copies.h"

namespace keelson::sql {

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
  std::vector<StoreCopy> copies = find_writable_copies(env_.database, waiter_);
  std::erase_if(copies, [&](const StoreCopy& each) { return each.cluster != cluster_; });
  if (copies.empty()) return std::nullopt;
  const auto oldest = std::ranges::min_element(copies, {}, &StoreCopy::rank);
  const auto newest = std::ranges::max_element(copies, {}, &StoreCopy::rank);
  // Among equals, Database::connect() has made a choice that all instances share.
  if (!newest->recorded && newest->epoch == oldest->epoch) return std::nullopt;
  return newest->server;
}

void ServerSurvey::survey() {
  std::vector<StoreCopy> others = find_writable_copies(env_.database, waiter_);
  const VerifiedServer own = progress_.server();
  std::erase_if(
      others, [&](const StoreCopy& each) { return each.identity.process == own.identity.process; });
  const auto used_epoch = [&](const StoreCopy& each) {
    return each.recorded && each.cluster == cluster_ ? each.epoch : -1;
  };
  const auto best = std::ranges::max_element(others, {}, used_epoch);
  if (best != others.end() && used_epoch(*best) > own.epoch) {
    KEELSON_LOG(env_.logger, kWarn, "other instances use another database server; following them",
                {"server", best->server});
    env_.database.prefer(best->server);
    queue_.request({.reconnect = true});
  }
  std::erase_if(others, [&](const StoreCopy& each) {
    return !own.identity.group.empty() && each.identity.group == own.identity.group;
  });
  // A single sighting may be this instance's own server, just after a restart or a failover.
  const bool confirmed = std::exchange(suspected_, !others.empty()) && suspected_;
  other_primaries_.set(confirmed ? static_cast<int64_t>(others.size()) : 0);
  if (!confirmed) return;
  const std::string names =
      absl::StrJoin(others, ", ", [&](std::string* out, const StoreCopy& each) {
        out->append(each.server.empty() ? "at the same address" : each.server);
        if (each.cluster != cluster_) out->append(" (with another cluster ID)");
      });
  if (warnings_.is_due(names, env_.clock.now())) {
    KEELSON_LOG(env_.logger, kError, "another database server also accepts writes to this store",
                {"server", names});
  }
}

}  // namespace keelson::sql
