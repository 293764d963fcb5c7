#include "backends/sql/sql_log.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "backends/sql/statements.h"

namespace keelson::sql {

namespace {

// A read that could not be proved fresh fails after so long; etcd's limit of a request is longer.
constexpr base::Duration kReadPatience = std::chrono::seconds(5);
// The database counts as out of reach when it has not answered for so long.
constexpr base::Duration kOutOfReach = std::chrono::seconds(2);
// Connections to a database that stays silent are broken no less often.
constexpr base::Duration kLongestBorne = std::chrono::minutes(5);
constexpr base::Duration kWatchEvery = std::chrono::milliseconds(200);
constexpr base::Duration kListenFor = std::chrono::milliseconds(500);
// At the end the last batch has so long, and a step of the checkpoint that is under way.
constexpr base::Duration kLastBatch = std::chrono::seconds(2), kLastStep = std::chrono::seconds(5);

// Positive, so that every client and database holds it alike.
int64_t draw_instance(base::Random& random) {
  return static_cast<int64_t>(random.next() >> 1 | 1);
}

HousekeepingOptions housekeeping(HousekeepingOptions options, int64_t instance,
                                 std::function<void(const std::string&)> fatal) {
  options.instance = instance;
  options.fatal = std::move(fatal);
  return options;
}

}  // namespace

SqlLog::SqlLog(SqlOptions options, std::unique_ptr<Database> database, SqlParts parts,
               std::unique_ptr<values::SpillWriter> spill)
    : options_(std::move(options)),
      database_(std::move(database)),
      parts_(parts),
      spill_(std::move(spill)),
      instance_(draw_instance(parts.random)),
      head_look_(*database_),
      tail_statement_(sql(statements::kTail)),
      encryption_(parts.key_manager, *database_, instance_),
      barrier_(*database_, mailbox_, parts.clock),
      housekeeper_(housekeeping(options_.housekeeping, instance_,
                                [this](const std::string& why) { end(why); }),
                   {*database_, mailbox_, encryption_, parts.clock, parts.logger, parts.metrics}),
      append_seconds_(parts.metrics.histogram("etcd_disk_wal_fsync_duration_seconds",
                                              "Latency of committing a log batch to the database.",
                                              base::Histogram::exponential(0.001, 2, 14))),
      reloads_(parts.metrics.counter("keelson_sql_reloads_total",
                                     "Number of full reloads from the database.")) {}

SqlLog::~SqlLog() {
  stop();
}

void SqlLog::append(std::vector<backends::Proposal> proposals) {
  mailbox_.push(std::move(proposals), parts_.clock.now());
}

void SqlLog::read_barrier(base::Done<backends::BarrierReply> done) {
  // Nobody else writes: what was acknowledged is applied.
  if (database_->exclusive()) return std::move(done)({model::Error::kNone, Index(applied_.load())});
  barrier_.ask(std::move(done));
}

backends::LogStatus SqlLog::status() {
  backends::LogStatus out;
  out.last = out.committed = Index(mailbox_.position().next_index - 1);
  out.term = kTerm;
  if (reachable_) out.leader = housekeeper_.member();
  out.db_size = housekeeper_.size();
  out.db_size_in_use = housekeeper_.size_in_use();
  return out;
}

void SqlLog::reclaim(base::Done<model::Error> done) {
  if (database_->exclusive()) return housekeeper_.reclaim(std::move(done));
  std::move(done)(model::Error::kNone);
}

void SqlLog::tell_leadership(bool reachable) {
  std::scoped_lock lock(listener_mutex_);
  if (!reachable && !reachable_) return;
  reachable_ = reachable;
  listener_->on_leadership({reachable ? housekeeper_.member() : MemberId(), reachable, kTerm});
}

// Who reads a whole state for the listener has it for as long as the database lets them wait. To
// wait for that as well would keep this thread from what it is there for.
void SqlLog::tell_out_of_reach() {
  std::unique_lock lock(listener_mutex_, std::try_to_lock);
  if (!lock.owns_lock() || !reachable_.exchange(false)) return;
  KEELSON_LOG(parts_.logger, kWarn, "the database is not responding");
  listener_->on_leadership({MemberId(), false, kTerm});
}

void SqlLog::watch_over() {
  std::unique_lock lock(stop_mutex_);
  while (!stopping_) {
    stop_wake_.wait_for(lock, kWatchEvery, [&] { return stopping_; });
    if (stopping_) break;
    lock.unlock();
    const base::MonotonicTime now = parts_.clock.now();
    if (now.since_start > kReadPatience) barrier_.expire({now.since_start - kReadPatience});
    refuse_old(std::unique_lock(listener_mutex_, std::try_to_lock));
    // A file of this process alone is asked for nothing while there is nothing to write.
    if (!database_->exclusive()) bear_silence(now);
    lock.lock();
  }
  if (!database_->exclusive()) see_off(lock);
}

// The log's thread may wait for an append that the database holds back, as one does whose standby
// is dead; so a barrier asks as well. Where nothing is answered at all the kernel of a frozen
// server may still keep the connections up, and another one has long taken its place.
void SqlLog::bear_silence(base::MonotonicTime now) {
  if (now - mailbox_.last_contact() <= kOutOfReach) return next_interrupt_.reset();
  if (reachable_) tell_out_of_reach();
  barrier_.ask([](const backends::BarrierReply&) {});
  if (!next_interrupt_) {
    borne_ = options_.silence;
  } else if (now >= *next_interrupt_) {
    KEELSON_LOG(parts_.logger, kWarn, "the database is still not responding; reconnecting");
    database_->interrupt();
    borne_ = std::min(2 * borne_, kLongestBorne);
  } else {
    return;
  }
  next_interrupt_ = now + borne_;
}

// What the log's thread could not append in time leaves the memory, whatever that thread waits for;
// it is told by whoever has the listener.
void SqlLog::refuse_old(std::unique_lock<std::mutex> listener) {
  const base::Duration now = parts_.clock.now().since_start;
  if (now > options_.patience) mailbox_.drop_old({now - options_.patience});
  if (!listener.owns_lock()) return;
  const std::vector<backends::ProposalId> old = mailbox_.take_dropped();
  if (!old.empty()) listener_->on_failed(old, backends::AppendFailure::kRefused);
}

// A database that is frozen must not keep this process from ending.
void SqlLog::see_off(std::unique_lock<std::mutex>& lock) {
  if (stop_wake_.wait_for(lock, kLastBatch, [&] { return served_; }) &&
      stop_wake_.wait_for(lock, kLastStep, [&] { return left_; })) {
    return;
  }
  KEELSON_LOG(parts_.logger, kWarn,
              "timed out waiting for the database during shutdown; closing connections");
  database_->sever();
}

void SqlLog::listen() {
  std::unique_ptr<Session> session;
  std::unique_lock lock(stop_mutex_);
  while (!stopping_) {
    lock.unlock();
    Session::Notified notified;
    bool good = session != nullptr;
    if (!good) {
      good = database_->connect(true, session).ok();
      // What was notified of before this connection listened is not told again.
      notified.appended = good;
    } else if (session->renew_if_expired()) {
      notified.appended = true;
    } else {
      good = session->wait_notified(kListenFor, instance_, notified).ok();
    }
    if (notified.appended) mailbox_.look();
    if (notified.joined) housekeeper_.somebody_joined();
    if (!good) session.reset();
    lock.lock();
    if (!good) stop_wake_.wait_for(lock, kListenFor, [&] { return stopping_; });
  }
}

void SqlLog::end(const std::string& why) {
  KEELSON_LOG(parts_.logger, kFatal, "unrecoverable database error", {"error", why});
  if (!options_.fatal) std::_Exit(1);
  options_.fatal(why);
}

void SqlLog::stop() {
  {
    std::unique_lock lock(stop_mutex_);
    if (!std::exchange(running_, false)) {
      lock.unlock();
      return housekeeper_.stop();
    }
    stopping_ = true;
    stop_wake_.notify_all();
  }
  mailbox_.stop();
  log_thread_.reset();
  if (spill_ != nullptr) spill_->stop();
  barrier_.stop();
  auto note = [this](bool& what) {
    std::scoped_lock lock(stop_mutex_);
    what = true;
    stop_wake_.notify_all();
  };
  note(served_);
  housekeeper_.stop();
  listen_thread_.reset();
  note(left_);
  watch_thread_.reset();
  fail_rest();
}

// No thread is left that would append anything, or tell of it.
void SqlLog::fail_rest() {
  const std::vector<backends::ProposalId> old = mailbox_.take_dropped();
  if (!old.empty()) listener_->on_failed(old, backends::AppendFailure::kRefused);
  if (doubtful_) give_up(backends::AppendFailure::kUnknown);
  std::vector<backends::ProposalId> open;
  for (const Queued& each : mailbox_.take(SIZE_MAX)) open.push_back(each.proposal.id);
  if (!open.empty()) listener_->on_failed(open, backends::AppendFailure::kUnknown);
}

}  // namespace keelson::sql
