#include "backends/sql/housekeeper.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/base/seconds.h"
#include "backends/sql/loader.h"
#include "backends/sql/statements.h"
#include "backends/sql/step.h"
#include "backends/sql/text.h"
#include "backends/state/engine/engine.h"

namespace keelson::sql {

namespace {

constexpr base::Duration kHeartbeatEvery = std::chrono::seconds(1);
constexpr base::Duration kSizeEvery = std::chrono::seconds(10);
constexpr base::Duration kRest = std::chrono::milliseconds(200);
constexpr base::Duration kAfterFailedStep = std::chrono::seconds(5);
constexpr base::Duration kWhileBusy = std::chrono::seconds(1);
constexpr auto kLevel = static_cast<int64_t>(engine::kSupportedLevel);

}  // namespace

Housekeeper::Housekeeper(HousekeepingOptions options, HousekeepingParts parts)
    : options_(std::move(options)),
      parts_(parts),
      step_seconds_(parts.metrics.histogram("etcd_disk_backend_commit_duration_seconds",
                                            "Latency of saving a checkpoint.",
                                            base::Histogram::exponential(0.001, 2, 14))),
      reencryption_(parts.database, parts.encryption, parts.logger) {}

SqlError Housekeeper::put_row(Session& session, int64_t member) {
  const std::string peers = joined(options_.peer_urls, '\n'),
                    clients = joined(options_.client_urls, '\n'),
                    key_status = parts_.encryption.keyring_table().encoded_key_status();
  const std::array<Param, 7> row = {
      options_.instance, Text{options_.name}, Text{peers}, Text{clients}, kLevel, member,
      Text{key_status}};
  return session.execute(parts_.database.expand(statements::kRegister), row);
}

SqlError Housekeeper::enter(Session& session) {
  // Nobody else lives on a database of this process alone, whatever its rows say.
  const int64_t age = parts_.database.exclusive() ? -(int64_t{1} << 60) : kLiveMilliseconds;
  const std::array<Param, 3> dead = {member_.load(), options_.instance, age};
  SqlError error = session.execute(parts_.database.expand(statements::kFreeMember), dead);
  if (error.ok()) error = put_row(session, member_);
  if (error.failure == Failure::kConflict) {
    error = put_row(session, options_.instance);
    // What this process has told its clients stays.
    if (error.ok() && !entered_) member_ = options_.instance;
  }
  if (error.ok() || error.failure == Failure::kNoWrites) {
    entered_ = true;
    wake();
  }
  // At once, so that whoever appends from now on notifies this process of it.
  if (error.ok()) error = session.announce(options_.instance);
  if (!error.ok() && error.failure != Failure::kNoWrites) return error;
  const SqlError read = read_live(session);
  return read.ok() ? error : read;
}

void Housekeeper::start(base::Threads& threads) {
  last_step_ = last_heartbeat_ = parts_.clock.now();
  thread_ = threads.start("sql-keeper", [this] { run(); });
}

void Housekeeper::serve(backends::LogListener& listener) {
  listener_ = &listener;
  wake();
}

void Housekeeper::wake() {
  std::scoped_lock lock(mutex_);
  hurry_ = true;
  wake_.notify_one();
}

void Housekeeper::stop() {
  {
    std::scoped_lock lock(mutex_);
    stopping_ = true;
    wake_.notify_one();
  }
  thread_.reset();
  answer_reclaim(model::Error::kStopped);
}

void Housekeeper::appended(uint64_t bytes) {
  const uint64_t before = bytes_.fetch_add(bytes);
  if (before < options_.step_bytes && before + bytes >= options_.step_bytes) wake();
}

std::vector<model::Member> Housekeeper::members() const {
  std::scoped_lock lock(mutex_);
  return members_;
}

void Housekeeper::run() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    lock.unlock();
    round();
    lock.lock();
    wake_.wait_for(lock, rest_, [&] { return stopping_ || std::exchange(hurry_, false); });
  }
  lock.unlock();
  // One that ends right after it has begun may have entered and not come to a round yet.
  if (entered_ && !std::exchange(tried_, true)) {
    if (!parts_.database.connect(false, session_).ok()) session_.reset();
  }
  if (session_ == nullptr) return;
  const Param id = options_.instance;
  // Of no consequence when it fails: the others forget this process by its heartbeat.
  (void)session_->execute(parts_.database.expand(statements::kUnregister), {&id, 1});
}

void Housekeeper::round() {
  rest_ = kRest;
  backends::LogListener* listener = listener_;
  // Nobody asks whether a process lives that has the database for itself.
  if (!entered_ || (listener == nullptr && parts_.database.exclusive())) return;
  tried_ = true;
  if (session_ == nullptr) {
    if (const SqlError error = parts_.database.connect(false, session_); !error.ok()) {
      log_failure("connect", error);
      session_.reset();
      return answer_reclaim(model::Error::kTimeout);
    }
  }
  session_->renew_if_expired();
  const base::MonotonicTime now = parts_.clock.now();
  if (now >= next_heartbeat_ || joined_.load() != counted_.load()) {
    next_heartbeat_ = now + kHeartbeatEvery;
    allow_for_outage(now);
    if (SqlError error = heartbeat(); !error.ok()) return failed("heartbeat", error);
    last_heartbeat_ = now;
  }
  if (listener == nullptr) return;
  if (must_save(now) || step_due(now) || reencryption_.needs_checkpoint(now)) {
    last_step_ = now;
    if (SqlError error = step(listener); !error.ok()) {
      // What it wrote in vain takes room until the database cleans up, on a full disk above all.
      next_step_ = now + kAfterFailedStep;
      return failed("checkpoint", error);
    }
    if (SqlError error = cut(); !error.ok()) return failed("log truncation", error);
    saved_ = next_step_ <= now;  // else it is put off
  }
  if (SqlError error = give_back(now); !error.ok()) return failed("space reclamation", error);
  if (SqlError error = reencrypt(now); !error.ok()) return failed("re-encryption", error);
  if (now >= next_size_) {
    next_size_ = now + kSizeEvery;
    measure(*session_);
  }
}

SqlError Housekeeper::reencrypt(base::MonotonicTime now) {
  bool more = false;
  SqlError error = reencryption_.advance(*session_, now, more);
  // Those who write have as much time in between.
  if (more) rest_ = std::min(parts_.clock.now() - now, kRest);
  return error;
}

void Housekeeper::measure(Session& session) {
  int64_t total = 0, in_use = 0;
  if (!session.size(total, in_use).ok()) return;
  size_ = total;
  size_in_use_ = in_use;
}

void Housekeeper::log_failure(std::string_view what, const SqlError& error) {
  reencryption_.report_failure(what, error);
  if (!failures_.is_due(error.text, parts_.clock.now())) return;
  KEELSON_LOG(parts_.logger, kWarn, "database maintenance failed", {"what", what},
              {"error", error.text});
}

void Housekeeper::failed(std::string_view what, const SqlError& error) {
  const base::MonotonicTime now = parts_.clock.now();
  log_failure(what, error);
  session_->rollback();
  // The next connection may lead to a server that lacks the rows rewritten so far.
  if (error.failure == Failure::kLost) reencryption_.restart();
  const bool no_writes = error.failure == Failure::kNoWrites;
  answer_reclaim(no_writes ? model::Error::kNoSpace : model::Error::kTimeout);
  if (no_writes) next_heartbeat_ = next_step_ = now + kAfterFailedStep;
  if (error.failure == Failure::kLost && parts_.database.exclusive() && options_.fatal) {
    return options_.fatal(error.text);
  }
  // What is set for a role or a database holds for a session as long as it lasts.
  if (error.failure == Failure::kLost || no_writes) session_.reset();
}

void Housekeeper::allow_for_outage(base::MonotonicTime now) {
  constexpr std::chrono::milliseconds kLive(kLiveMilliseconds);
  const auto gap = std::chrono::duration_cast<std::chrono::milliseconds>(now - last_heartbeat_);
  if (gap > kLive / 2) {
    grace_until_ = now + kLive;
    parts_.encryption.keyring_table().extend_liveness((gap + kLive).count());
  } else if (now >= grace_until_) {
    parts_.encryption.keyring_table().extend_liveness(0);
  }
}

SqlError Housekeeper::heartbeat() {
  bool known = false;
  const std::array<Param, 2> row = {options_.instance, parts_.mailbox.position().seq};
  SqlError error = session_->execute(parts_.database.expand(statements::kHeartbeat), row,
                                     [&](const Row&) { known = true; });
  // Forgotten after a long pause; the log's thread finds out by itself whether it still can follow.
  if (error.ok() && !known) return enter(*session_);
  if (error.ok()) error = parts_.encryption.keyring_table().sync_key_status(*session_);
  const Param forget = kForgetMilliseconds;
  if (error.ok()) {
    error = session_->execute(parts_.database.expand(statements::kForgetInstances), {&forget, 1});
  }
  return error.ok() ? read_live(*session_) : error;
}

SqlError Housekeeper::read_live(Session& session) {
  std::vector<model::Member> members;
  int64_t lowest = INT64_MAX;
  Reencryption::Instances instances;
  std::string live_keys;
  const std::string mark = parts_.encryption.writing()->rules_digest();
  const uint64_t joined = joined_.load();
  const Param age = kLiveMilliseconds;
  SqlError error =
      session.execute(parts_.database.expand(statements::kLive), {&age, 1}, [&](const Row& row) {
        model::Member member;
        member.id = MemberId(static_cast<uint64_t>(row.integer(0)));
        member.name = row.text(1);
        member.peer_urls = parted(row.text(2), '\n');
        member.client_urls = parted(row.text(3), '\n');
        lowest = std::min(lowest, row.integer(4));
        if (members.empty() && row.integer(7) != options_.instance) instances.worker = member.name;
        const KeyStatus key_status = decode_key_status(row.null(6) ? "" : row.text(6));
        if (!row.null(6)) live_keys += row.text(6);
        if (key_status.writes != mark) instances.differing = member.name;
        members.push_back(std::move(member));
      });
  if (!error.ok()) return error;
  if (!parts_.database.exclusive()) reencryption_.observe_instances(std::move(instances));
  // This one may not be able to write that it lives.
  const auto own = std::lower_bound(members.begin(), members.end(), member(),
                                    [](const auto& one, MemberId id) { return one.id < id; });
  if (own == members.end() || own->id != member()) {
    members.insert(own, {.id = member(),
                         .name = options_.name,
                         .peer_urls = options_.peer_urls,
                         .client_urls = options_.client_urls});
  }
  live_ = members.size();
  counted_ = joined;
  lowest_ = members.empty() ? 0 : lowest;
  std::scoped_lock lock(mutex_);
  members_ = std::move(members);
  // A key may be erased, or become usable, when an instance comes, goes or reloads its file.
  if (live_keys != live_keys_ && parts_.encryption.configured() && !parts_.database.exclusive())
    parts_.encryption.key_manager()->refresh_soon();
  live_keys_ = std::move(live_keys);
  return {};
}

bool Housekeeper::step_due(base::MonotonicTime now) {
  if (now < next_step_) return false;
  const uint64_t bytes = bytes_.load();
  return bytes >= options_.step_bytes || (bytes > 0 && now - last_step_ >= options_.step_age);
}

SqlError Housekeeper::step(backends::LogListener* listener) {
  const uint64_t bytes = bytes_.load();
  const base::MonotonicTime started = parts_.clock.now();
  const uint64_t loads = parts_.mailbox.loads();
  std::unique_ptr<backends::CheckpointSource> source = listener->checkpoint();
  const Position seen = parts_.mailbox.position();
  // The position of one history would vouch for the state of another.
  if (source == nullptr || loads % 2 != 0 || loads != parts_.mailbox.loads()) {
    next_step_ = started + kWhileBusy;
    return {};
  }
  StepOutcome outcome = StepOutcome::kNothing;
  SqlError error = move_checkpoint(parts_.database, *session_,
                                   {*source, seen, *parts_.encryption.writing()}, outcome);
  if (error.failure == Failure::kStaleKeyring && parts_.encryption.configured()) {
    parts_.encryption.key_manager()->refresh_soon();
    next_step_ = started + kWhileBusy;
    return {};
  }
  if (!error.ok()) return error;
  if (outcome == StepOutcome::kWrongHistory) parts_.mailbox.look();
  bytes_.fetch_sub(bytes);
  if (outcome != StepOutcome::kMoved) return {};
  const base::Duration took = parts_.clock.now() - started;
  step_seconds_.observe(base::seconds(took));
  KEELSON_LOG(parts_.logger, kInfo, "saved snapshot", {"snapshot-index", source->index().value()},
              {"took", took});
  return {};
}

// Behind the tables and every live process; a process that keeps too much of it is left behind. One
// that has the database for itself has applied what the tables hold, and reads none of it again.
SqlError Housekeeper::cut() {
  CheckpointHeader header;
  if (SqlError error = read_header(parts_.database, *session_, header); !error.ok()) return error;
  int64_t until = header.at.seq;
  if (lowest_ < until && !parts_.database.exclusive()) {
    int64_t within = 0;
    const Param kept = options_.kept_bytes;
    SqlError error = session_->execute(parts_.database.expand(statements::kFirstWithin), {&kept, 1},
                                       [&](const Row& row) { within = row.integer(0); });
    if (!error.ok()) return error;
    until = std::min(until, std::max(lowest_.load(), within - 1));
  }
  const Param seq = until;
  SqlError error = session_->execute(parts_.database.expand(statements::kCut), {&seq, 1});
  if (error.ok()) error = session_->execute(parts_.database.expand(statements::kForgetBatches));
  return error.ok() ? session_->tidy() : error;
}

}  // namespace keelson::sql
