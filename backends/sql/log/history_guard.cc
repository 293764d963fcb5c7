#include "backends/sql/log/history_guard.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/contract/revision_bump.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/log_check.h"
#include "backends/sql/tables/log_table.h"
#include "backends/sql/tables/schema.h"

namespace keelson::sql {

namespace {

constexpr base::Duration kRecheckInterval = std::chrono::seconds(1);

// The instances that were live when the newest heartbeat was written.
absl::StatusOr<std::vector<InstanceRow>> last_live_instances(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(std::vector<InstanceRow> instances, read_instances(session));
  if (instances.empty()) return instances;
  const int64_t newest = std::ranges::min(instances, {}, &InstanceRow::heartbeat_age).heartbeat_age;
  std::erase_if(instances, [&](const InstanceRow& each) {
    return each.heartbeat_age - newest >= kLiveMilliseconds;
  });
  return instances;
}

absl::StatusOr<int64_t> database_time(Session& session, const std::vector<InstanceRow>& just_read) {
  if (just_read.empty()) return session.query_integer("SELECT {now}");
  return just_read.front().read_at;
}

}  // namespace

HistoryGuard::HistoryGuard(const Environment& env, Progress& progress)
    : env_(env),
      progress_(progress),
      bumps_(env.metrics.counter(
          "keelson_sql_revision_bumps_total",
          "Number of times this instance bumped the revision because writes may have been lost.")),
      last_bump_seconds_(env.metrics.gauge(
          "keelson_sql_last_revision_bump_timestamp_seconds",
          "Time of the last revision bump by any instance or operator, or 0 if there was none.")) {}

// --- Transitions ---

void HistoryGuard::expect(const Choice& choice) {
  target_.address = choice.server.address;
  target_.process = choice.server.identity.process;
  target_.at_home = choice.at_home;
  target_.may_be_outdated = choice.may_be_outdated;
  // A new connection to the same Galera node needs no takeover, which would lose to every append
  // on the node that the record names.
  if (target_.claimed != choice.server.identity.id) target_.claimed.reset();
  state_ = Unchecked();
}

absl::StatusOr<bool> HistoryGuard::check(Session& session, const Instance& instance) {
  // Writes wait for every round trip, so the calls that wait for witnesses repeat few of them.
  const bool resumes = std::holds_alternative<Awaiting>(state_);
  Found server = resumes ? std::get<Awaiting>(state_).server : Found();
  state_ = Unchecked();
  if (!resumes) {
    KEELSON_ASSIGN_OR_RETURN(server.identity, identify_target(session));
  }
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord stored, read_own_record(session));
  if (!resumes) {
    KEELSON_RETURN_IF_ERROR(check_head(session));
    KEELSON_ASSIGN_OR_RETURN(server.trusts_restart,
                             is_harmless_restart(session, server.identity, stored, instance));
  }

  KEELSON_ASSIGN_OR_RETURN(const Update update, update_record(session, server, stored, instance));
  if (update.written.ok()) target_.claimed = server.identity.id;
  const bool on_trial = update.plan.decision.verdict == BumpVerdict::kAwaitWitnesses;
  if (on_trial && update.written.ok()) {
    state_ = Awaiting{server};
  } else {
    KEELSON_RETURN_IF_ERROR(finish_check(session, server, update));
  }
  check_invariants();
  return !std::holds_alternative<Awaiting>(state_);
}

absl::Status HistoryGuard::finish_check(Session& session, const Found& server,
                                        const Update& update) {
  const ServerRecord& record = update.plan.decision.record;
  KEELSON_RETURN_IF_ERROR(update_identity(session, server, record));
  if (update.written.ok()) {
    enter_verified(record);
  } else {
    enter_unrecorded(update);
  }
  progress_.set_server({server.identity, target_.address, append_error().ok()});
  return absl::OkStatus();
}

void HistoryGuard::enter_verified(const ServerRecord& record) {
  state_ = Verified();
  target_.at_home = true;
  target_.may_be_outdated = false;
  past_.has_served = true;
  past_.knows_loss = false;
  progress_.change_memory(
      [&](Memory& memory) { memory.settle(target_.address, record.takeover()); });
}

void HistoryGuard::enter_unrecorded(const Update& update) {
  constexpr char kWarning[] =
      "the database may have lost writes, and the revision cannot be bumped while the database "
      "rejects writes";
  KEELSON_CHECK(update.written.code() == kNoWrites, "any other error ends the check");
  const BumpDecision& decision = update.plan.decision;
  const base::MonotonicTime now = env_.clock.now();
  const bool may_append = decision.verdict == BumpVerdict::kNoBump && !past_.knows_loss;
  state_ = Unrecorded{.next_check = now + kRecheckInterval,
                      .append_error = may_append ? absl::OkStatus() : update.written};
  if (decision.bumps() && warnings_.is_due(kWarning, now))
    KEELSON_LOG(env_.logger, kError, kWarning);
}

void HistoryGuard::check_invariants() const {
  if (const auto* awaiting = std::get_if<Awaiting>(&state_))
    KEELSON_CHECK(target_.claimed == awaiting->server.identity.id, "H1: the server is claimed");
  if (std::holds_alternative<Verified>(state_))
    KEELSON_CHECK(past_.has_served, "H2: a verified instance has served");
  if (past_.knows_loss) KEELSON_CHECK(!append_error().ok(), "H2, H3: a loss blocks appends");
}

void HistoryGuard::on_load(const ServerRecord& record) {
  last_bump_seconds_.set(record.bumped_at / 1000);
  progress_.set_bumped(record.bumped);
}

void HistoryGuard::on_bump(int64_t bumped) {
  if (bumped <= progress_.bumped()) return;  // it was in the loaded record
  progress_.set_bumped(bumped);
  last_bump_seconds_.set(env_.clock.wall().since_epoch / std::chrono::seconds(1));
}

// --- Status ---

bool HistoryGuard::recheck_due(base::MonotonicTime now) const {
  if (const auto* unrecorded = std::get_if<Unrecorded>(&state_))
    return now >= unrecorded->next_check;
  return !std::holds_alternative<Verified>(state_);
}

absl::Status HistoryGuard::append_error() const {
  const auto* unrecorded = std::get_if<Unrecorded>(&state_);
  return unrecorded == nullptr ? absl::OkStatus() : unrecorded->append_error;
}

// --- Reading ---

absl::StatusOr<ServerIdentity> HistoryGuard::identify_target(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(ServerIdentity identity, session.identify());
  if (target_.process == 0) target_.process = identity.process;
  if (identity.process != target_.process) return other_server_error();
  return identity;
}

// Behind a proxy, any statement or transaction may reach another server.
absl::StatusOr<ServerRecord> HistoryGuard::read_own_record(Session& session) const {
  KEELSON_ASSIGN_OR_RETURN(const StoreLabel label, read_store_label(session));
  if (label.process != target_.process) return other_server_error();
  if (label.cluster != progress_.memory().cluster) return other_server_error();
  return label.record;
}

// A former primary that returns after a failover was restarted cleanly too. Its table then still
// lists the instances that moved on, and an instance with a position misses their writes.
absl::StatusOr<bool> HistoryGuard::is_harmless_restart(Session& session,
                                                       const ServerIdentity& server,
                                                       const ServerRecord& stored,
                                                       const Instance& instance) const {
  if (!stored.is_restarted(server) || target_.may_be_outdated) return false;
  const bool has_position = instance.position || past_.saved_position;
  if (has_position) return true;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<InstanceRow> last_live, last_live_instances(session));
  return last_live.empty();
}

bool HistoryGuard::Found::continues(const ServerRecord& record) const {
  if (record.server == identity.id) return true;
  return trusts_restart && record.is_restarted(identity);
}

absl::StatusOr<bool> HistoryGuard::has_lost_history(Session& session, const ServerRecord& record,
                                                    const Instance& instance) const {
  const std::optional<Position> known =
      instance.position ? instance.position : past_.saved_position;
  KEELSON_ASSIGN_OR_RETURN(const Head head, read_head(session, known.value_or(Position())));
  if (head.process != target_.process) return other_server_error();
  if (!known) return false;
  KEELSON_ASSIGN_OR_RETURN(History history, compare_history(session, env_.digests, *known, head));
  if (history == History::kOther) {
    const absl::Status intact = check_batch(session, env_.digests, known->seq).status();
    if (absl::IsDataLoss(intact)) env_.fatal(intact);
    KEELSON_RETURN_IF_ERROR(intact);
  }
  if (instance.diverged) return true;
  // Nothing is appended while a bump is due, so the truncation preceded the takeover.
  if (history == History::kUnknown && record.due_bump != 0) history = History::kSame;
  return may_have_lost_writes(history, progress_.memory().takeover, record.takeover(),
                              !instance.position);
}

std::optional<int64_t> HistoryGuard::epoch_to_take(const Found& server,
                                                   const ServerRecord& stored) const {
  // Instances on different Galera nodes would otherwise take over in turn, without end.
  const bool has_claimed_group = target_.claimed && !server.identity.group.empty();
  if (has_claimed_group && !stored.names(server.identity)) return std::nullopt;
  return takeover_epoch(progress_.memory().takeover, stored.takeover(), server.continues(stored),
                        target_.at_home);
}

// Whether plan() would have this instance confirm another's takeover, or take over itself.
bool HistoryGuard::is_sure_to_change(const Found& server, const ServerRecord& stored) const {
  const bool is_witness = std::ranges::count(stored.witnesses, env_.instance) != 0;
  if (is_witness && past_.has_served) return true;
  return epoch_to_take(server, stored).has_value();
}

// While the database stands still, as Galera does for seconds after a failure, nobody can confirm.
base::Duration HistoryGuard::WitnessTimer::count(const Takeover& takeover,
                                                 base::MonotonicTime now) {
  constexpr base::Duration kMaxStep = std::chrono::milliseconds(250);
  const base::Duration step = std::min(now - std::exchange(last_look_, now), kMaxStep);
  const bool same_trial = std::exchange(takeover_, takeover) == takeover;
  counted_ = same_trial ? counted_ + step : base::Duration(0);
  return counted_;
}

// Reads, but writes nothing.
absl::StatusOr<HistoryGuard::Plan> HistoryGuard::plan(Session& session, const Found& server,
                                                      const ServerRecord& stored,
                                                      const Instance& instance) {
  KEELSON_ASSIGN_OR_RETURN(const bool lost, has_lost_history(session, stored, instance));
  if (lost) past_.knows_loss = true;
  // A bump that this instance has not seen is already above its revisions.
  if (stored.bumped >= progress_.bumped() + backends::kDefaultBump) past_.knows_loss = false;
  const std::optional<int64_t> epoch = epoch_to_take(server, stored);
  const bool bump_in_question = stored.due_bump != 0 || past_.knows_loss;
  if (!epoch && !bump_in_question) return Plan{.decision = {.record = stored}};

  BumpFacts facts{.stored = stored,
                  .server = server.identity,
                  .exclusive = env_.database.exclusive(),
                  .same_server = server.continues(stored),
                  .instance = env_.instance,
                  .member = static_cast<int64_t>(instance.member.value()),
                  .bumped = progress_.bumped(),
                  .has_served = past_.has_served,
                  .knows_loss = past_.knows_loss};
  KEELSON_ASSIGN_OR_RETURN(facts.last_live, last_live_instances(session));
  KEELSON_ASSIGN_OR_RETURN(facts.now, database_time(session, facts.last_live));
  if (epoch) facts.takeover = Takeover{*epoch, facts.now};
  const base::Duration waited =
      witness_timer_.count(facts.takeover.value_or(stored.takeover()), env_.clock.now());
  facts.witnesses_late = waited >= env_.options.witness_timeout;

  Plan out{.decision = decide_bump(facts), .takes_over = epoch.has_value()};
  out.changes_record = out.decision.bumps() || out.decision.record != stored;
  return out;
}

// --- Writing ---

absl::StatusOr<HistoryGuard::Update> HistoryGuard::update_record(Session& session,
                                                                 const Found& server,
                                                                 const ServerRecord& stored,
                                                                 const Instance& instance) {
  Update out;
  // A plan without the locks only shows whether they are needed, and costs round trips.
  const bool needs_locks = is_sure_to_change(server, stored);
  if (!needs_locks) {
    KEELSON_ASSIGN_OR_RETURN(out.plan, plan(session, server, stored, instance));
    if (!out.plan.changes_record) return out;
  }
  out.written = change_record(session, server, instance, out.plan);
  if (out.written.ok()) return out;
  if (out.written.code() != kNoWrites) return out.written;
  // Reads go on, as they do whenever the database takes no writes.
  if (needs_locks) {
    KEELSON_ASSIGN_OR_RETURN(out.plan, plan(session, server, stored, instance));
  }
  return out;
}

// Plans again under the locks, since another instance may have changed the record.
absl::Status HistoryGuard::change_record(Session& session, const Found& server,
                                         const Instance& instance, Plan& planned) {
  KEELSON_RETURN_IF_ERROR(session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(session.lock(true).status());
    KEELSON_RETURN_IF_ERROR(lock_head(session));
    KEELSON_ASSIGN_OR_RETURN(const ServerRecord stored, read_own_record(session));
    KEELSON_ASSIGN_OR_RETURN(planned, plan(session, server, stored, instance));
    return carry_out(session, planned);
  }));
  report(planned);
  return absl::OkStatus();
}

absl::Status HistoryGuard::carry_out(Session& session, const Plan& plan) {
  if (!plan.changes_record) return absl::OkStatus();
  const BumpDecision& decision = plan.decision;
  // A dump that is still being restored must stay as it is. A mere confirmation follows a takeover,
  // which has checked that already.
  if (plan.takes_over || decision.bumps()) KEELSON_RETURN_IF_ERROR(Loader::open(session).status());
  if (decision.bumps()) return append_bump(session, decision.record.due_bump, decision.record);
  return write_server_record(session, decision.record);
}

// The record must have the server's data directory before a restart, to prove that it was clean.
absl::Status HistoryGuard::update_identity(Session& session, const Found& server,
                                           const ServerRecord& record) const {
  const ServerIdentity& identity = server.identity;
  if (!server.continues(record)) return absl::OkStatus();
  const bool is_current =
      record.server == identity.id && record.data_directory == identity.data_directory;
  if (is_current) return absl::OkStatus();
  absl::Status written = update_recorded_identity(session, identity);
  // The next check tries again. An outdated record costs at most a needless bump.
  if (written.code() == kNoWrites) return absl::OkStatus();
  if (!written.ok()) return written;
  if (record.is_restarted(identity)) {
    KEELSON_LOG(env_.logger, kInfo, "the database server began a new timeline at a clean restart",
                {"server", identity.id});
  }
  return absl::OkStatus();
}

void HistoryGuard::report(const Plan& plan) {
  if (!plan.changes_record) return;
  const BumpDecision& decision = plan.decision;
  const ServerRecord& record = decision.record;
  if (decision.bumps()) {
    has_bumped_ = true;
    bumps_.add();
  }
  switch (decision.verdict) {
    case BumpVerdict::kAwaitWitnesses:
      return;
    case BumpVerdict::kNoBump:
      if (past_.has_served && !record.names(progress_.server().identity)) {
        KEELSON_LOG(env_.logger, kInfo, "the database has failed over without losing a write",
                    {"server", record.server});
      }
      return;
    case BumpVerdict::kBumpForLoss:
      KEELSON_LOG(env_.logger, kWarn, "the database has lost writes; bumped the revision",
                  {"amount", record.due_bump}, {"server", record.server});
      return;
    case BumpVerdict::kBumpUnprovable:
    case BumpVerdict::kBumpUnconfirmed:
      KEELSON_LOG(env_.logger, kWarn,
                  "bumped the revision as a precaution after a failover or a restore; this "
                  "instance found no write missing",
                  {"reason", decision.missing_proof}, {"amount", record.due_bump},
                  {"server", record.server});
      return;
  }
}

}  // namespace keelson::sql
