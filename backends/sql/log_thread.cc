// The log's thread: one batch at a time, each behind whatever any process appended before it.
#include <algorithm>
#include <utility>

#include "api/base/seconds.h"
#include "backends/sql/sql_log.h"
#include "backends/sql/statements.h"

namespace keelson::sql {

namespace {

constexpr size_t kBatchBytes = size_t{4} << 20;
constexpr base::Duration kBetweenAttempts = std::chrono::milliseconds(100);
// Of a database that takes no writes: how often leases begin anew, and a session that may.
constexpr base::Duration kBetweenRearms = std::chrono::seconds(1),
                         kBetweenSessions = std::chrono::seconds(5);

}  // namespace

void SqlLog::run() {
  while (true) {
    const base::MonotonicTime now = parts_.clock.now();
    const Mailbox::Work work = mailbox_.wait(std::max(base::Duration(0), next_look_ - now));
    if (work.stop) break;
    const bool connected = session_ != nullptr;
    if (take_turn(work.look)) continue;
    next_look_ = {};
    // A connection that was cut is made again at once. A database that goes on failing is left
    // alone in between, however many proposals come.
    if (!connected || session_ != nullptr) mailbox_.rest(kBetweenAttempts);
  }
  // What was appended before stop() is still tried; stop() fails what then is left.
  while (session_ != nullptr && take_turn(false) && !mailbox_.empty()) {
  }
  session_.reset();
}

// Appends a batch, if there is anything, and looks when it is time. False while that fails.
bool SqlLog::take_turn(bool look_now) {
  if (session_ == nullptr && !connect_again()) return false;
  if (doubtful_ && !settle()) return false;
  if (session_->renew_if_expired() && !look()) return false;
  if (damaged_ && !rebuild_cache()) return false;
  if (encryption_.adopt()) tell_leadership(true);
  // An append may have waited for long for the database, and what is behind it as well.
  refuse_old(std::unique_lock(listener_mutex_));
  if (Batch batch = next_batch(); !batch.proposals.empty() && !commit(std::move(batch)))
    return false;
  if (const base::MonotonicTime now = parts_.clock.now(); look_now || now >= next_look_) {
    const bool told = database_->exclusive() || database_->notifies();
    next_look_ = now + (told ? options_.poll_beside_notifications : options_.poll);
    if (!database_->exclusive() && !look()) return false;
  }
  // The one that watches over this thread may have given up on a database that was only slow.
  if (!reachable_) tell_leadership(true);
  return true;
}

// Empty when nothing is queued.
SqlLog::Batch SqlLog::next_batch() {
  Batch batch;
  const std::vector<Queued> queued = mailbox_.take(kBatchBytes);
  if (queued.empty()) return batch;
  batch.id = {instance_, ++counter_};
  batch.since = queued.front().since;
  for (const Queued& each : queued) {
    append_command(each.proposal.data, batch.commands);
    batch.proposals.push_back(each.proposal.id);
  }
  return batch;
}

// Appends and hands out; false when the connection failed and the batch is in doubt.
bool SqlLog::commit(Batch batch) {
  LogRow row;
  row.id = batch.id;
  row.entries = static_cast<int64_t>(batch.proposals.size());
  const base::MonotonicTime started = parts_.clock.now();
  std::string encrypted;
  SqlError error = encryption_.append(*session_,
                                      {.id = batch.id,
                                       .entries = row.entries,
                                       .commands = batch.commands,
                                       .notify = housekeeper_.shared(),
                                       .reached = position_.seq},
                                      encrypted, row.after);
  doubtful_ = std::move(batch);
  if (error.failure == Failure::kConflict) return tail() && !doubtful_;
  const bool refused = error.failure == Failure::kRefused || error.failure == Failure::kNoWrites ||
                       error.failure == Failure::kStaleKeyring;
  if (refused && !doubtful_->sent_before) return refuse(error);
  if (!error.ok()) {
    lost(error);
    return false;
  }
  const base::MonotonicTime now = parts_.clock.now();
  if (refusals_.end()) KEELSON_LOG(parts_.logger, kInfo, "the database accepts writes again");
  append_seconds_.observe(base::seconds(now - started));
  mailbox_.contact(now);
  // Others were there first, or the head went back: the rows tell, ours among them.
  if (row.after.seq != position_.seq + 1) {
    return (row.after.seq > position_.seq ? tail() : load_again(Load::kWentBack)) && !doubtful_;
  }
  row.first_index = row.after.next_index - static_cast<uint64_t>(row.entries);
  if (deliver(row, encrypted.empty() ? doubtful_->commands : encrypted, &*doubtful_) !=
      Reading::kThere) {
    return load_again(Load::kWentBack) && !doubtful_;
  }
  doubtful_.reset();
  return true;
}

// The database said no (a full disk, rights that were taken away): the batch is surely not in.
bool SqlLog::refuse(const SqlError& error) {
  if (refusals_.is_due(error.text, parts_.clock.now())) {
    KEELSON_LOG(parts_.logger, kError, "the database rejects writes", {"error", error.text});
  }
  {
    // It answers, so the log is not stuck.
    std::scoped_lock lock(listener_mutex_);
    listener_->on_committed({});
  }
  give_up(backends::AppendFailure::kRefused);
  if (error.failure == Failure::kNoWrites) bear_refusal();
  return true;
}

// Reads go on, and so do the looks at what others append.
void SqlLog::bear_refusal() {
  const base::MonotonicTime now = parts_.clock.now();
  // No lease ends while none can be renewed.
  if (now >= next_rearm_) {
    next_rearm_ = now + kBetweenRearms;
    tell_leadership(true);
  }
  // What was set for the role or the database holds for a session as long as it lasts.
  if (now < next_session_ || database_->exclusive()) return;
  next_session_ = now + kBetweenSessions;
  std::unique_ptr<Session> fresh;
  if (database_->connect(false, fresh).ok()) session_ = std::move(fresh);
}

// Tells what became of the batch in doubt when it does not come out of the log with its proposals.
void SqlLog::give_up(backends::AppendFailure why) {
  const std::vector<backends::ProposalId> proposals = std::move(doubtful_->proposals);
  doubtful_.reset();
  std::scoped_lock lock(listener_mutex_);
  listener_->on_failed(proposals, why);
}

// Finds out whether the batch in doubt is in the log, and appends it if it surely is not and its
// callers still wait.
bool SqlLog::settle() {
  SqlError error = session_->begin();
  // Waits for the transaction that was cut off, should it still be under way.
  if (error.ok()) error = session_->execute(sql(statements::kLockHead));
  bool found = false;
  const std::array<Param, 2> id = {doubtful_->id.instance, doubtful_->id.counter};
  if (error.ok()) {
    error = session_->execute(sql(statements::kFindBatch), id, [&](const Row&) { found = true; });
  }
  if (error.ok()) error = session_->commit();
  // Nor can the lock be had that would prove anything; who waits for the batch hears that.
  if (error.failure == Failure::kNoWrites) {
    session_->rollback();
    give_up(backends::AppendFailure::kUnknown);
    return true;
  }
  if (!error.ok()) {
    lost(error);
    return false;
  }
  // Read back with the others. What a load brought happened, or was buried: nobody can tell.
  if (found) {
    if (!look()) return false;
    if (doubtful_) give_up(backends::AppendFailure::kUnknown);
    return true;
  }
  if (parts_.clock.now() - doubtful_->since < options_.patience) {
    Batch again = std::move(*doubtful_);
    doubtful_.reset();
    again.sent_before = true;
    return commit(std::move(again));
  }
  return bury();
}

// The batch in doubt is not in the log and its callers wait no more: an empty one takes its name,
// so that no late packet of the old connection can append it.
bool SqlLog::bury() {
  Position after;
  SqlError error = session_->append({.id = doubtful_->id,
                                     .entries = 0,
                                     .commands = "",
                                     .notify = housekeeper_.shared(),
                                     .reached = position_.seq},
                                    after);
  // The late packet was there first.
  if (error.failure == Failure::kConflict) return tail() && !doubtful_;
  if (!error.ok()) {
    lost(error);
    return false;
  }
  give_up(backends::AppendFailure::kRefused);
  return look();
}

bool SqlLog::connect_again() {
  std::unique_ptr<Session> session;
  if (SqlError error = database_->connect(false, session); !error.ok()) {
    // The reason may change: it starts again, and then takes another password.
    if (unreachable_.is_due(error.text, parts_.clock.now())) {
      KEELSON_LOG(parts_.logger, kWarn, "cannot reach the database", {"error", error.text});
    }
    if (std::exchange(connected_before_, false)) tell_leadership(false);
    return false;
  }
  session_ = std::move(session);
  if (!look()) return false;
  KEELSON_LOG(parts_.logger, kInfo, "reconnected to the database", {"seq", position_.seq});
  connected_before_ = true;
  unreachable_.end();
  // Told after every gap: deadlines of leases begin anew.
  tell_leadership(true);
  return true;
}

// What a file of this process alone holds after a failed write or sync is unknown: that is final.
void SqlLog::lost(const SqlError& error) {
  if (database_->exclusive()) return end(error.text);
  KEELSON_LOG(parts_.logger, kWarn, "lost the connection to the database", {"error", error.text});
  session_.reset();
}

}  // namespace keelson::sql
