#include "backends/sql/log/server_survey.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "api/base/status.h"

namespace keelson::sql {

namespace {
constexpr base::Duration kUrgentSurveyInterval = std::chrono::milliseconds(400);
// Between the surveys for linearizable reads, each of which connects to every server.
constexpr base::Duration kConfirmationPause = std::chrono::milliseconds(100);
}  // namespace

ServerSurvey::ServerSurvey(const Environment& env, Progress& progress, ProposalQueue& queue)
    : env_(env),
      progress_(progress),
      queue_(queue),
      other_primaries_(env.metrics.gauge(
          "keelson_sql_other_primaries",
          "Number of other database servers that accept writes to a copy of this store.", {},
          {base::Vital::kOtherPrimaries})),
      chooser_(env.database, {env.digests, env.clock, env.threads}) {}

absl::StatusOr<Choice> ServerSurvey::choose_first_server(SavedPosition& saved) {
  const base::Lock lock(mutex_);
  KEELSON_ASSIGN_OR_RETURN(Choice choice,
                           chooser_.choose_at_start(saved.memory, saved.position, env_.logger));
  chose_read_only_ = choice.server.server.role == Role::kReadOnlyPrimary;
  return choice;
}

absl::StatusOr<Choice> ServerSurvey::choose_server() {
  const base::Lock lock(mutex_);
  Choice choice = choose(std::nullopt);
  if (choice.action != Choice::Action::kUse) return error(kConnectionLost, choice.reason);
  env_.database.use_server(choice.server.address);
  // The other threads may be waiting for the old server.
  if (choice.server.identity.process != progress_.server_process()) env_.database.interrupt();
  progress_.set_superseded(false);
  return choice;
}

Choice ServerSurvey::choose(const std::optional<Observation>& in_use) {
  // Read first, so that no observation is older than the memory.
  Memory memory = progress_.memory();
  Choice choice = chooser_.choose(memory, progress_.position(), in_use);
  progress_.change_memory([&](Memory& current) {
    memory.home = current.home;
    memory.takeover = current.takeover;
    current = memory;
  });
  // A server that is merely silent may go on as soon as it responds.
  const bool contested = std::ranges::any_of(chooser_.observations(), [&](const Observation& each) {
    return each.cluster == memory.cluster && each.takeover.supersedes(memory.takeover);
  });
  if (choice.action == Choice::Action::kUse) {
    chose_read_only_ = choice.server.server.role == Role::kReadOnlyPrimary;
  } else {
    progress_.set_superseded(contested || in_use);
  }
  return choice;
}

// An earlier survey would not do: an instance that takes over waits only for those that have a
// heartbeat, and none can be written to a read-only server.
bool ServerSurvey::confirm_read(const Head& head) {
  if (!head.read_only && !chose_read_only_) return true;
  if (!waiter_.sleep(next_confirmation_ - env_.clock.now())) return false;
  const std::optional<int64_t> chosen = survey(head.read_only);
  next_confirmation_ = env_.clock.now() + kConfirmationPause;
  return chosen == head.process;
}

void ServerSurvey::start() {
  thread_ = env_.threads.start("sql-survey", [this] { run(); });
}

void ServerSurvey::run() {
  const base::Duration interval =
      (env_.database.servers().empty() ? 6 : 1) * env_.options.survey_interval;
  base::MonotonicTime next = env_.clock.now() + interval;
  while (waiter_.sleep(kUrgentSurveyInterval)) {
    const bool urgent = progress_.take_survey_request() || progress_.superseded() || is_silent() ||
                        progress_.memory().home_away_since;
    if (!urgent && env_.clock.now() < next) continue;
    next = env_.clock.now() + interval;
    survey(progress_.read_only());
  }
}

std::optional<int64_t> ServerSurvey::survey(bool read_only) {
  const base::Lock lock(mutex_);
  if (!progress_.connected()) {
    other_primary_since_.reset();
    other_primaries_.set(0);
    return std::nullopt;
  }
  const VerifiedServer own = progress_.server();
  std::optional<Observation> in_use;
  if (!is_silent()) {
    const Memory memory = progress_.memory();
    in_use.emplace();
    in_use->address = own.address;
    in_use->server.role = read_only ? Role::kReadOnlyPrimary : Role::kPrimary;
    in_use->server.key = own.identity.group;
    in_use->cluster = memory.cluster;
    in_use->takeover = memory.takeover;
    in_use->self_named = in_use->old_connection = true;
    in_use->identity = own.identity;
  }
  const Choice choice = choose(in_use);
  report_other_primaries(own);
  if (choice.action != Choice::Action::kUse) {
    if (progress_.superseded() && warnings_.is_due(choice.reason, env_.clock.now())) {
      KEELSON_LOG(env_.logger, kError,
                  "stopped serving: another database server may be the primary",
                  {"reason", choice.reason});
    }
    return std::nullopt;
  }
  if (choice.server.identity.process == own.identity.process) {
    progress_.set_superseded(false);
    if (choice.server.identity.id != own.identity.id) queue_.request({.verify = true});
  } else {
    KEELSON_LOG(env_.logger, kWarn, "another database server has taken over; moving to it",
                {"server", choice.server.address});
    env_.database.use_server(choice.server.address);
    queue_.request({.reconnect = true});
    if (is_silent()) env_.database.interrupt();
  }
  return choice.server.identity.process;
}

void ServerSurvey::report_other_primaries(const VerifiedServer& own) {
  std::vector<std::string> others;
  for (const Observation& each : chooser_.observations()) {
    if (each.cluster == ClusterId() || each.server.role != Role::kPrimary ||
        each.identity.process == own.identity.process ||
        (!own.identity.group.empty() && each.identity.group == own.identity.group))
      continue;
    others.push_back(each.address.empty() ? "at the same address" : each.address);
    if (each.cluster != progress_.memory().cluster) others.back() += " (with another cluster ID)";
  }
  // A brief sighting may be this instance's own server after a restart, or a switchover.
  const base::MonotonicTime now = env_.clock.now();
  if (others.empty()) other_primary_since_.reset();
  if (!others.empty() && !other_primary_since_) other_primary_since_ = now;
  const bool confirmed =
      now - other_primary_since_.value_or(now) > env_.options.survey_interval / 2;
  other_primaries_.set(confirmed ? static_cast<int64_t>(others.size()) : 0);
  const std::string names = absl::StrJoin(others, ", ");
  if (confirmed && warnings_.is_due(names, now)) {
    KEELSON_LOG(env_.logger, kError, "another database server also accepts writes to this store",
                {"server", names});
  }
}

}  // namespace keelson::sql
