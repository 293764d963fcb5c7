#include "backends/sql/choice/chooser.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "api/base/waiter.h"

namespace keelson::sql {

namespace {
constexpr base::Duration kStartRetryInterval = std::chrono::milliseconds(500);

void add_old_connection(Observation in_use, std::vector<Observation>& servers) {
  for (const Observation& each : servers) {
    if (each.identity.process != in_use.identity.process) continue;
    if (each.address == in_use.address) return;
    in_use.server = each.server;  // so that the server is not its own rival
  }
  servers.push_back(std::move(in_use));
}

absl::StatusOr<bool> is_read_only(const Database& database) {
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Session> session, database.connect({}));
  KEELSON_ASSIGN_OR_RETURN(const int64_t read_only, session->query_integer("SELECT {read_only}"));
  return read_only != 0;
}

}  // namespace

Choice ServerChooser::decide(Memory& memory, const Position& position,
                             const std::optional<Observation>& in_use) {
  std::vector<Observation>& servers = situation_.servers;
  servers = prober_.observe(position, /*patient=*/situation_.starting);
  if (in_use) add_old_connection(*in_use, servers);
  situation_.now = clock_.now();
  situation_.several_primaries = database_.has_several_primaries();
  situation_.grace = grace_;
  return choose_server(memory, situation_);
}

Choice ServerChooser::choose(Memory& memory, const Position& position,
                             const std::optional<Observation>& in_use) {
  Choice choice = decide(memory, position, in_use);
  const std::optional<Position> later =
      later_position_at_home(memory, situation_, choice, position);
  if (!later) return choice;
  return decide(memory, *later, in_use);
}

absl::StatusOr<Choice> ServerChooser::choose_at_start(Memory& memory, const Position& position,
                                                      base::Logger& logger) {
  Choice choice{.action = Choice::Action::kUse, .server = {}, .at_home = true, .reason = ""};
  if (database_.exclusive()) return choice;
  if (database_.servers().empty() && memory.cluster == ClusterId()) {
    // The rule has no reason to refuse the only server if that accepts writes.
    KEELSON_ASSIGN_OR_RETURN(const bool read_only, is_read_only(database_));
    if (!read_only) return choice;
  }
  situation_.starting = true;
  for (std::string logged;; base::Waiter().sleep(kStartRetryInterval)) {
    choice = choose(memory, position, std::nullopt);
    if (choice.action != Choice::Action::kWait) break;
    if (std::exchange(logged, choice.reason) != choice.reason)
      KEELSON_LOG(logger, kWarn, "waiting for the database", {"reason", choice.reason});
  }
  situation_.starting = false;
  if (choice.action == Choice::Action::kRefuse) {
    const bool answered = std::ranges::any_of(
        situation_.servers, [](const Observation& each) { return each.error.empty(); });
    return error(answered ? kRejected : kConnectionLost, choice.reason);
  }
  database_.use_server(choice.server.address);
  return choice;
}

absl::StatusOr<std::unique_ptr<Session>> connect_to_store(Database& database,
                                                          const ProbeParts& parts,
                                                          base::Logger& logger) {
  if (database.servers().empty()) return database.connect({});
  Memory none;
  KEELSON_RETURN_IF_ERROR(
      ServerChooser(database, parts).choose_at_start(none, {}, logger).status());
  return database.connect({});
}

}  // namespace keelson::sql
