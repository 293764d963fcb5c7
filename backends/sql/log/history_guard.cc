#include "backends/sql/log/history_guard.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "backends/contract/revision_bump.h"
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

// On a server of the same group, a later heartbeat proves that its instance still has its history.
bool confirm_by_heartbeats(const std::vector<InstanceRow>& instances, int64_t now,
                           ServerRecord& record) {
  bool confirmed = false;
  for (const InstanceRow& each : instances) {
    if (now - each.heartbeat_age > record.changed_at && std::erase(record.witnesses, each.id) != 0)
      confirmed = true;
  }
  return confirmed;
}

absl::StatusOr<int64_t> database_time(Session& session, const std::vector<InstanceRow>& just_read) {
  if (just_read.empty()) return session.query_integer("SELECT {now}");
  return just_read.front().read_at;
}

// Why it is not proven that the new server has all writes.
std::string describe_missing_proof(const std::vector<InstanceRow>& instances,
                                   const std::vector<int64_t>& witnesses) {
  if (instances.empty()) return "no instance was running that could confirm that none was lost";
  if (witnesses.empty()) return "not all instances confirmed that none was lost";
  const auto append_name = [&](std::string* out, int64_t id) {
    const auto row = std::ranges::find(instances, id, &InstanceRow::id);
    absl::StrAppend(out, row != instances.end() ? row->name : absl::StrCat("with the ID ", id));
  };
  return absl::StrCat("instance ", absl::StrJoin(witnesses, " and instance ", append_name),
                      " did not confirm that none was lost");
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

void HistoryGuard::expect(const Choice& choice) {
  address_ = choice.server.address;
  process_ = choice.server.identity.process;
  at_home_ = choice.at_home;
  may_be_outdated_ = choice.may_be_outdated;
  // A new connection to the same Galera node needs no takeover, which would lose to every append
  // on the node that the record names.
  if (claimed_ != choice.server.identity.id) claimed_.reset();
  awaiting_witnesses_on_.reset();
}

absl::StatusOr<bool> HistoryGuard::check(Session& session, const Instance& instance) {
  // Writes wait for every round trip, so the calls that wait for witnesses repeat few of them.
  const std::optional<ServerIdentity> known = std::exchange(awaiting_witnesses_on_, std::nullopt);
  KEELSON_ASSIGN_OR_RETURN(const ServerIdentity server, known ? *known : session.identify());
  if (process_ == 0) process_ = server.process;
  if (server.process != process_) return other_server_error();
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord stored, read_own_record(session));
  if (!known) {
    KEELSON_RETURN_IF_ERROR(check_head(session));
    KEELSON_ASSIGN_OR_RETURN(trusts_restart_,
                             is_harmless_restart(session, server, stored, instance));
  }

  KEELSON_ASSIGN_OR_RETURN(const Update update, update_record(session, server, stored, instance));
  const Plan& planned = update.plan;
  const absl::Status& written = update.written;
  if (written.ok()) claimed_ = server.id;
  const ServerRecord& record = planned.record;
  if (written.ok() && (!record.witnesses.empty() || planned.bump == Bump::kUndecided)) {
    awaiting_witnesses_on_ = server;
    return false;
  }
  warn_if_postponed(planned, written);
  KEELSON_RETURN_IF_ERROR(update_identity(session, server, record));
  if (written.ok()) unhealed_loss_ = false;
  append_error_ = record.due_bump != 0 || planned.bump != Bump::kNone || unhealed_loss_
                      ? written
                      : absl::OkStatus();
  next_check_.reset();
  if (!written.ok() || record.due_bump != 0) next_check_ = env_.clock.now() + kRecheckInterval;
  if (written.ok()) adopt(record);
  progress_.set_server({server, address_, append_error_.ok()});
  return true;
}

// Behind a proxy, any statement or transaction may reach another server.
absl::StatusOr<ServerRecord> HistoryGuard::read_own_record(Session& session) const {
  KEELSON_ASSIGN_OR_RETURN(const StoreLabel label, read_store_label(session));
  if (label.process != process_ || label.cluster != progress_.memory().cluster)
    return other_server_error();
  return label.record;
}

// A former primary that returns after a failover was restarted cleanly too. Its table then still
// lists the instances that moved on, and an instance with a position misses their writes.
absl::StatusOr<bool> HistoryGuard::is_harmless_restart(Session& session,
                                                       const ServerIdentity& server,
                                                       const ServerRecord& stored,
                                                       const Instance& instance) const {
  if (!stored.is_restarted(server) || may_be_outdated_) return false;
  if (instance.position || saved_position_) return true;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<InstanceRow> last_live, last_live_instances(session));
  return last_live.empty();
}

// Whether no failover or restore lies between the record's server and this one.
bool HistoryGuard::is_same_server(const ServerIdentity& server, const ServerRecord& stored) const {
  return stored.server == server.id || (trusts_restart_ && stored.is_restarted(server));
}

// Whether plan() would have this instance take over, or confirm another's takeover.
bool HistoryGuard::is_sure_to_change(const ServerIdentity& server,
                                     const ServerRecord& stored) const {
  const bool is_witness = has_served_ && std::ranges::count(stored.witnesses, env_.instance) != 0;
  return is_witness || epoch_to_take(server, stored).has_value();
}

absl::StatusOr<HistoryGuard::Update> HistoryGuard::update_record(Session& session,
                                                                 const ServerIdentity& server,
                                                                 const ServerRecord& stored,
                                                                 const Instance& instance) {
  Update out;
  // A plan without the locks only shows whether they are needed, and costs round trips.
  const bool needs_locks = is_sure_to_change(server, stored);
  if (!needs_locks) {
    KEELSON_ASSIGN_OR_RETURN(out.plan, plan(session, server, stored, instance));
    if (!out.plan.changed) return out;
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
absl::Status HistoryGuard::change_record(Session& session, const ServerIdentity& server,
                                         const Instance& instance, Plan& planned) {
  int64_t amount = 0;
  KEELSON_RETURN_IF_ERROR(session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(session.lock(true).status());
    KEELSON_RETURN_IF_ERROR(lock_head(session));
    KEELSON_ASSIGN_OR_RETURN(const ServerRecord stored, read_own_record(session));
    KEELSON_ASSIGN_OR_RETURN(planned, plan(session, server, stored, instance));
    amount = planned.record.due_bump;
    return carry_out(session, planned);
  }));
  report(planned, amount);
  return absl::OkStatus();
}

// The record must have the server's data directory before a restart, to prove that it was clean.
absl::Status HistoryGuard::update_identity(Session& session, const ServerIdentity& server,
                                           const ServerRecord& record) const {
  const bool current = record.server == server.id && record.data_directory == server.data_directory;
  if (current || !is_same_server(server, record)) return absl::OkStatus();
  absl::Status written = update_recorded_identity(session, server);
  if (written.ok() && record.is_restarted(server)) {
    KEELSON_LOG(env_.logger, kInfo, "the database server began a new timeline at a clean restart",
                {"server", server.id});
  }
  // The next check tries again. An outdated record costs at most a needless bump.
  return written.code() == kNoWrites ? absl::OkStatus() : written;
}

// Reads, but writes nothing.
absl::StatusOr<HistoryGuard::Plan> HistoryGuard::plan(Session& session,
                                                      const ServerIdentity& server,
                                                      const ServerRecord& stored,
                                                      const Instance& instance) {
  KEELSON_ASSIGN_OR_RETURN(const bool lost, has_lost_history(session, stored, instance));
  // A bump that this instance has not seen is already above its revisions.
  const bool healed = stored.bumped >= progress_.bumped() + backends::kDefaultBump;
  unhealed_loss_ = (unhealed_loss_ || lost) && !healed;
  Plan out{.record = stored};
  const std::optional<int64_t> epoch = epoch_to_take(server, stored);
  if (!epoch && stored.due_bump == 0 && !unhealed_loss_) return out;

  ServerRecord& record = out.record;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<InstanceRow> last_live, last_live_instances(session));
  KEELSON_ASSIGN_OR_RETURN(const int64_t now, database_time(session, last_live));
  const bool moved = epoch && !stored.server.empty() && !is_same_server(server, stored);
  if (moved || unhealed_loss_) {
    const int64_t lost_bumps = std::max<int64_t>(0, progress_.bumped() - stored.bumped);
    record.due_bump = std::max(stored.due_bump, lost_bumps + bump_amount(stored, now));
    record.witnesses.clear();
  }
  if (epoch) record.take_over(server, {*epoch, now});
  const bool provable = stored.due_bump == 0 || !stored.witnesses.empty();
  if (moved && provable && !unhealed_loss_ && !env_.database.exclusive() &&
      std::ranges::all_of(last_live, supports_bump)) {
    for (const InstanceRow& each : last_live) record.witnesses.push_back(each.id);
    record.due_at = now + kLiveMilliseconds;
  }

  // An instance that never saw the old server proves nothing, and a restarted one never will.
  bool confirmed = has_served_ && std::erase(record.witnesses, env_.instance) != 0;
  if (!server.group.empty() && confirm_by_heartbeats(last_live, now, record)) confirmed = true;
  const bool replaces_witness = std::ranges::any_of(last_live, [&](const InstanceRow& each) {
    return each.member == static_cast<int64_t>(instance.member.value()) &&
           std::ranges::count(record.witnesses, each.id) != 0;
  });
  if (confirmed && record.witnesses.empty()) record.due_bump = record.due_at = 0;
  out.missing_proof = describe_missing_proof(last_live, record.witnesses);
  if (has_waited_for_witnesses(record) || replaces_witness) record.witnesses.clear();
  if (record.due_bump != 0 && record.witnesses.empty()) out.bump = decide_bump(last_live, now);
  out.changed = out.bump == Bump::kNow || record != stored;
  out.only_confirms = !epoch && !unhealed_loss_ && out.bump == Bump::kNone;
  return out;
}

// While the database stands still, as Galera does for seconds after a failure, nobody can confirm.
bool HistoryGuard::has_waited_for_witnesses(const ServerRecord& record) {
  constexpr base::Duration kMaxStep = std::chrono::milliseconds(250);
  const base::MonotonicTime now = env_.clock.now();
  if (wait_.takeover != record.takeover()) wait_ = {record.takeover(), now};
  wait_.counted += std::min(now - std::exchange(wait_.last_look, now), kMaxStep);
  return wait_.counted >= env_.options.witness_timeout;
}

// The row of an older release may come from a dump, so only a new heartbeat postpones the bump.
HistoryGuard::Bump HistoryGuard::decide_bump(std::vector<InstanceRow> instances, int64_t now) {
  std::erase_if(instances, supports_bump);
  if (instances.empty() || env_.database.exclusive()) return Bump::kNow;
  if (!bump_due_since_) bump_due_since_ = now;
  const auto lives = [&](const InstanceRow& each) {
    return now - each.heartbeat_age > *bump_due_since_;
  };
  if (std::ranges::any_of(instances, lives)) return Bump::kPostponed;
  return now - *bump_due_since_ >= kLiveMilliseconds ? Bump::kNow : Bump::kUndecided;
}

absl::StatusOr<bool> HistoryGuard::has_lost_history(Session& session, const ServerRecord& record,
                                                    const Instance& instance) const {
  const std::optional<Position> known = instance.position ? instance.position : saved_position_;
  KEELSON_ASSIGN_OR_RETURN(const Head head, read_head(session, known.value_or(Position())));
  if (head.process != process_) return other_server_error();
  if (!known) return false;
  KEELSON_ASSIGN_OR_RETURN(History history, compare_history(session, env_.digests, *known, head));
  if (history == History::kOther) {
    const absl::Status intact = check_batch(session, env_.digests, known->seq).status();
    if (absl::IsDataLoss(intact)) env_.fatal(intact);
    KEELSON_RETURN_IF_ERROR(intact);
  }
  // Nothing is appended while a bump is due, so the truncation preceded the takeover.
  if (history == History::kUnknown && record.due_bump != 0) history = History::kSame;
  return instance.diverged || may_have_lost_writes(history, progress_.memory().takeover,
                                                   record.takeover(), !instance.position);
}

std::optional<int64_t> HistoryGuard::epoch_to_take(const ServerIdentity& server,
                                                   const ServerRecord& stored) const {
  // Instances on different Galera nodes would otherwise take over in turn, without end.
  if (claimed_ && !server.group.empty() && !stored.names(server)) return std::nullopt;
  return takeover_epoch(progress_.memory().takeover, stored.takeover(),
                        is_same_server(server, stored), at_home_);
}

absl::Status HistoryGuard::carry_out(Session& session, Plan& plan) {
  if (!plan.changed) return absl::OkStatus();
  // A dump that is still being restored must stay as it is. A takeover has checked that already.
  if (!plan.only_confirms) KEELSON_RETURN_IF_ERROR(Loader::open(session).status());
  return plan.bump == Bump::kNow ? append_bump(session, plan.record.due_bump, plan.record)
                                 : write_server_record(session, plan.record);
}

void HistoryGuard::report(const Plan& plan, int64_t amount) {
  if (plan.bump == Bump::kNow) bumps_.add();
  if (plan.bump == Bump::kNow && unhealed_loss_) {
    KEELSON_LOG(env_.logger, kWarn, "the database has lost writes; bumped the revision",
                {"amount", amount}, {"server", plan.record.server});
  } else if (plan.bump == Bump::kNow) {
    KEELSON_LOG(env_.logger, kWarn,
                "bumped the revision as a precaution after a failover or a restore; this instance "
                "found no write missing",
                {"reason", plan.missing_proof}, {"amount", amount}, {"server", plan.record.server});
  } else if (plan.changed && plan.record.due_bump == 0 && has_served_ &&
             !plan.record.names(progress_.server().identity)) {
    KEELSON_LOG(env_.logger, kInfo, "the database has failed over without losing a write",
                {"server", plan.record.server});
  }
}

void HistoryGuard::warn_if_postponed(const Plan& plan, const absl::Status& written) {
  if (plan.bump == Bump::kNone || (plan.bump == Bump::kNow && written.ok()))
    return bump_due_since_.reset();
  const std::string message =
      std::string("the database may have lost writes, and the revision cannot be bumped while ") +
      (written.ok() ? "an instance of an older release is live; upgrade it"
                    : "the database rejects writes");
  if (warnings_.is_due(message, env_.clock.now())) KEELSON_LOG(env_.logger, kError, message);
}

void HistoryGuard::adopt(const ServerRecord& record) {
  at_home_ = has_served_ = true;
  may_be_outdated_ = false;
  progress_.change_memory([&](Memory& memory) { memory.settle(address_, record.takeover()); });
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

}  // namespace keelson::sql
