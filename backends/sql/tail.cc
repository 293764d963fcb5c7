// Reading the log and the tables: what others appended, and all of it at the start.
#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/loader.h"
#include "backends/sql/member.h"
#include "backends/sql/schema.h"
#include "backends/sql/sql_log.h"
#include "backends/sql/statements.h"
#include "backends/state/engine/extensions.h"

namespace keelson::sql {

namespace {
// More often in a row only with a pause, on a new connection.
constexpr int kLoadsAtOnce = 5;
constexpr base::Duration kLoadProgressInterval = std::chrono::seconds(5);
constexpr base::Duration kBacklogPollInterval = std::chrono::milliseconds(2);
}  // namespace

absl::Status SqlLog::start(backends::LogListener& listener) {
  listener_ = &listener;
  if (SqlError error = database_->connect(false, session_); !error.ok()) return error.status();
  KEELSON_RETURN_IF_ERROR(refuse_kine(*session_));
  KEELSON_RETURN_IF_ERROR(prepare_schema(*database_, *session_, parts_.random));
  SqlError error = session_->execute(sql(statements::kIdentity), {}, [&](const Row& row) {
    cluster_id_ = ClusterId(static_cast<uint64_t>(row.integer(0)));
  });
  if (!error.ok()) return error.status();
  housekeeper_.wish(make_member_id(parts_.digests, cluster_id_, options_.housekeeping.name,
                                   options_.housekeeping.client_urls));
  housekeeper_.start(parts_.threads);
  if (spill_ != nullptr) spill_->start(listener, parts_.threads);
  if (absl::Status status = recover(); !status.ok()) {
    if (spill_ != nullptr) spill_->stop();
    return status;
  }
  KEELSON_LOG(parts_.logger, kInfo, "opened the database", {"seq", position_.seq},
              {"index", position_.next_index - 1});
  housekeeper_.measure(*session_);
  running_ = connected_before_ = true;
  (void)encryption_.adopt();  // the listener is told the level below
  mailbox_.contact(parts_.clock.now());
  tell_leadership(true);
  log_thread_ = parts_.threads.start("sql-log", [this] { run(); });
  housekeeper_.serve(listener);
  if (!database_->exclusive()) barrier_.start(parts_.threads);
  watch_thread_ = parts_.threads.start("sql-watch", [this] { watch_over(); });
  if (database_->notifies()) {
    listen_thread_ = parts_.threads.start("sql-listen", [this] { listen(); });
  }
  return absl::OkStatus();
}

absl::Status SqlLog::recover() {
  KEELSON_RETURN_IF_ERROR(load(Load::kFirst));
  if (!look()) {
    return absl::UnavailableError(
        "cannot read the log up to its head (see the previous message); restart the server");
  }
  recovering_ = false;
  return absl::OkStatus();
}

// The place of this process is taken first, so that nothing it needs is cut meanwhile.
absl::Status SqlLog::load(Load reason) {
  SqlError error = housekeeper_.enter(*session_);
  // Where nothing can be written nothing is cut either; the keeper enters when that has ended.
  if (!error.ok() && error.failure != Failure::kNoWrites) return error.status();
  // The keys come behind its row, by which the others see what it can read.
  if (reason != Load::kFirst) {
    encryption_.refresh().IgnoreError();  // if a missing key matters, the load fails
  } else {
    KEELSON_RETURN_IF_ERROR(encryption_.start());
  }
  if (error = session_->begin(Isolation::kSnapshot); !error.ok()) {
    session_->rollback();
    return error.status();
  }
  mailbox_.turn_load();
  absl::Status status = load_state(reason);
  mailbox_.turn_load();
  session_->rollback();
  return status;
}

absl::Status SqlLog::load_state(Load reason) {
  CheckpointHeader header;
  SqlError error = read_header(*database_, *session_, header);
  if (error.ok()) error = check_whole(*database_, *session_, header);
  if (!error.ok()) return error.status();
  // A first state that is empty needs no installation.
  if (error = read_level(); !error.ok()) return error.status();
  if (header.applied_index != 0 || reason != Load::kFirst)
    KEELSON_RETURN_IF_ERROR(install(header, reason == Load::kWentBack));
  backlog_ = {};
  position_ = header.at;
  mailbox_.set_position(position_);
  return absl::OkStatus();
}

absl::Status SqlLog::install(const CheckpointHeader& header, bool went_back) {
  Loader loader(*database_, *session_, header, encryption_.keys());
  base::MonotonicTime next_message = parts_.clock.now() + kLoadProgressInterval;
  loader.on_progress([&](const backends::RowTotals& read, Revision revision) {
    const base::MonotonicTime now = parts_.clock.now();
    if (now < next_message) return;
    next_message = now + kLoadProgressInterval;
    KEELSON_LOG(parts_.logger, kInfo, "loading the checkpoint tables", {"rows", read.rows},
                {"bytes", read.bytes}, {"revision", revision}, {"last-revision", header.revision});
  });
  std::scoped_lock lock(listener_mutex_);
  if (spill_ != nullptr) return spill_->install(loader, went_back);
  listener_->on_install(loader, went_back);
  return loader.failure();
}

SqlError SqlLog::read_level() {
  std::string settings;
  const Param bucket = Text{backends::bucket_name(backends::Bucket::kMeta)};
  SqlError error =
      session_->execute(sql(statements::kBucketRows), {&bucket, 1}, [&](const Row& row) {
        if (row.bytes(0) == engine::kSettingsKey) settings = row.bytes(1);
      });
  encryption_.observe_settings(settings);
  return error;
}

// Everything again, on the connection at hand, until it leads to the head. False when the
// connection failed meanwhile; the next one begins with it.
bool SqlLog::load_again(Load reason) {
  for (int attempt = 0; attempt < kLoadsAtOnce; ++attempt) {
    // A history that went back must be told as such, whatever is seen later on.
    if (unloaded_ != Load::kWentBack) unloaded_ = reason;
    KEELSON_LOG(parts_.logger, kWarn,
                *unloaded_ == Load::kWentBack
                    ? "the database history has diverged from this instance; reloading"
                : *unloaded_ == Load::kDamaged
                    ? "the value cache file is damaged; reloading"
                    : "the log was truncated before this instance read it; reloading",
                {"seq", position_.seq});
    reloads_.add();
    if (const absl::Status status = load(*unloaded_); !status.ok()) {
      lost({Failure::kLost, base::error_text(status)});
      return false;
    }
    unloaded_.reset();
    damaged_ = false;
    switch (catch_up()) {
      case Reading::kThere:
        return true;
      case Reading::kGap:
        reason = Load::kBehind;
        break;
      case Reading::kOtherHistory:
        reason = Load::kWentBack;
        break;
      case Reading::kLost:
        return false;
    }
  }
  lost({Failure::kLost, "the log does not follow the checkpoint, even after repeated reloads"});
  return false;
}

// A disk that keeps failing must not keep the database busy. False when the connection failed.
bool SqlLog::rebuild_cache() {
  constexpr base::Duration kMinDelay = std::chrono::seconds(5),
                           kMaxDelay = std::chrono::minutes(10);
  const base::MonotonicTime now = parts_.clock.now();
  if (now < next_rebuild_) return true;
  const bool again = now - next_rebuild_ < kMaxDelay;
  rebuild_delay_ = again ? std::clamp(2 * rebuild_delay_, kMinDelay, kMaxDelay) : kMinDelay;
  next_rebuild_ = now + rebuild_delay_;
  // The look tells whether the history is still the one that the store has seen.
  return look() && (!damaged_ || load_again(Load::kDamaged));
}

// Whether the head moved, or went back. False when the connection failed.
bool SqlLog::look() {
  return unloaded_ ? load_again(*unloaded_) : mend(catch_up());
}

// Hands out all rows behind the position. False when the connection failed.
bool SqlLog::tail() {
  return mend(read_rows());
}

bool SqlLog::mend(Reading reading) {
  if (reading == Reading::kGap) return load_again(Load::kBehind);
  if (reading == Reading::kOtherHistory) return load_again(Load::kWentBack);
  return reading == Reading::kThere;
}

SqlLog::Reading SqlLog::catch_up() {
  Head head;
  if (SqlError error = head_look_.look(*session_, position_, head); !error.ok()) {
    lost(error);
    return Reading::kLost;
  }
  mailbox_.contact(parts_.clock.now());
  if (!head.same_history) return Reading::kOtherHistory;
  if (head.seq == position_.seq) return Reading::kThere;
  const Reading reading = read_rows();
  // A log that was cut up to its head has no row that would show the gap.
  return reading == Reading::kThere && position_.seq < head.seq ? Reading::kGap : reading;
}

SqlLog::Reading SqlLog::read_rows() {
  for (bool more = true; more;) {
    std::vector<LogRow> rows;
    const Param seq = position_.seq;
    SqlError error = session_->execute(tail_statement_, {&seq, 1}, [&](const Row& row) {
      LogRow& out = rows.emplace_back();
      out.after.seq = row.integer(0);
      out.id = {row.integer(1), row.integer(2)};
      out.first_index = static_cast<uint64_t>(row.integer(3));
      out.entries = row.integer(4);
      out.after.next_index = out.first_index + static_cast<uint64_t>(out.entries);
      out.after.hash = row.bytes(5);
      out.commands = row.bytes(6);
    });
    if (!error.ok()) {
      lost(error);
      return Reading::kLost;
    }
    mailbox_.contact(parts_.clock.now());  // catching up may take long
    for (const LogRow& row : rows) {
      if (row.after.seq != position_.seq + 1) return Reading::kGap;
      const bool mine = doubtful_ && doubtful_->id == row.id;
      // An empty one has its name: bury() did that, and the answer was lost.
      const bool buried = mine && row.entries == 0;
      const Reading result = deliver(row, row.commands, mine && !buried ? &*doubtful_ : nullptr);
      if (result != Reading::kThere) return result;
      if (buried) give_up(backends::AppendFailure::kRefused);
      if (mine) doubtful_.reset();
      wait_for_memory();
    }
    more = static_cast<int64_t>(rows.size()) == statements::kRowsOfTail;
  }
  return Reading::kThere;
}

// The log may hold more than fits in memory. During recovery, each batch is applied as it is
// delivered, and only eviction can fall behind.
void SqlLog::wait_for_memory() {
  if (recovering_) {
    if (spill_ != nullptr) spill_->wait_until_stored();
    return;
  }
  while (backlog_.bytes() > options_.max_unapplied_bytes && mailbox_.rest(kBacklogPollInterval))
    backlog_.trim(applied_);
}

// `stored` is the row's column `commands`; `row.commands` is needed only if the row is not `mine`.
SqlLog::Reading SqlLog::deliver(const LogRow& row, std::string_view stored, const Batch* mine) {
  if (row.first_index != position_.next_index) return Reading::kOtherHistory;
  const std::string hash =
      chain_hash(parts_.digests, position_.hash, row.id, row.first_index, stored);
  if (hash != row.after.hash) return Reading::kOtherHistory;
  std::string_view commands;
  if (mine != nullptr) {
    commands = mine->commands;
  } else if (const absl::Status status = encryption_.open(row, commands); !status.ok()) {
    return on_unreadable(row, status);
  }
  position_ = row.after;
  mailbox_.set_position(position_);  // first, so that status() is not behind what is answered
  hand_out(row, commands, mine);
  if (options_.max_unapplied_bytes != 0) {
    backlog_.add(position_.next_index, commands.size());
    backlog_.trim(applied_);
  }
  housekeeper_.appended(stored.size());
  return Reading::kThere;
}

// An instance that was paused after reading the row finds that a rotation has since removed both
// the row and its seed. That is an ordinary gap.
SqlLog::Reading SqlLog::on_unreadable(const LogRow& row, const absl::Status& reason) {
  bool present = false;
  const Param seq = row.after.seq;
  const SqlError error =
      session_->execute(sql(statements::kHashAt), {&seq, 1}, [&](const Row&) { present = true; });
  if (!error.ok()) {
    lost(error);
  } else if (present) {
    end(base::error_text(reason));
  } else {
    return Reading::kGap;
  }
  return Reading::kLost;
}

void SqlLog::hand_out(const LogRow& row, std::string_view commands, const Batch* mine) {
  if (!split_commands(commands, row.entries, commands_)) {
    return end("log batch " + std::to_string(row.after.seq) + " is corrupt: malformed commands");
  }
  encryption_.observe_commands(commands_);
  KEELSON_CHECK(mine == nullptr || mine->proposals.size() == commands_.size(),
                "a batch of this process is in the log as it was appended");
  entries_.clear();
  for (size_t i = 0; i < commands_.size(); ++i) {
    backends::LogEntry& entry = entries_.emplace_back();
    entry.index = Index(row.first_index + i);
    entry.term = kTerm;
    entry.data = commands_[i];
    if (mine != nullptr) entry.proposal = mine->proposals[i];
  }
  std::scoped_lock lock(listener_mutex_);
  listener_->on_committed(entries_);
}

}  // namespace keelson::sql
