#include "backends/sql/log/log_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/tables/log_check.h"
#include "backends/sql/tables/log_table.h"
#include "backends/state/engine/extensions.h"

namespace keelson::sql {

namespace {
constexpr int kMaxReloadsInARow = 5;  // further ones get a pause and a new connection
constexpr base::Duration kLoadProgressInterval = std::chrono::seconds(5);
constexpr base::Duration kBacklogPollInterval = std::chrono::milliseconds(2);
constexpr base::Duration kWitnessPollInterval = std::chrono::milliseconds(50);
}  // namespace

LogReader::LogReader(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      reloads_(env.metrics.counter("keelson_sql_reloads_total",
                                   "Number of full reloads from the database.")) {}

absl::Status LogReader::verify_server(Session& session) {
  const HistoryGuard::Instance self{deps_.registry.member(),
                                    loaded_ ? std::optional(position_) : std::nullopt,
                                    pending_ == Reload::kDiverged};
  do {
    KEELSON_ASSIGN_OR_RETURN(const bool verified, deps_.guard.check(session, self));
    if (verified) return absl::OkStatus();
  } while (deps_.queue.sleep(kWitnessPollInterval));
  return error(kConnectionLost, "the server is stopping");
}

absl::Status LogReader::recover(Session& session) {
  KEELSON_RETURN_IF_ERROR(verify_server(session));
  if (!loaded_) KEELSON_RETURN_IF_ERROR(load(session));
  KEELSON_RETURN_IF_ERROR(
      base::with_context("cannot read the log up to its head", catch_up(session)));
  recovered_ = true;
  return absl::OkStatus();
}

absl::Status LogReader::catch_up(Session& session) {
  return reload(session, pending_ != Reload::kNone ? pending_ : read_to_head(session));
}

absl::Status LogReader::on_appended(Session& session, const Position& after,
                                    std::string_view stored) {
  if (after.seq <= position_.seq) return reload(session, Reload::kDiverged);
  if (after.seq > position_.seq + 1) return reload(session, read_log(session, after.seq));
  const Batch& batch = *deps_.in_flight.batch;
  const LogRow row{.after = after,
                   .id = batch.id,
                   .first_index = after.next_index - batch.proposals.size(),
                   .entries = static_cast<int64_t>(batch.proposals.size()),
                   .commands = ""};
  return reload(session, deliver(session, row, stored));
}

// A disk that keeps failing must not keep the database busy.
absl::Status LogReader::repair_cache(Session& session) {
  constexpr base::Duration kMinDelay = std::chrono::seconds(5);
  constexpr base::Duration kMaxDelay = std::chrono::minutes(10);
  if (!damaged_) return absl::OkStatus();
  const base::MonotonicTime now = env_.clock.now();
  if (now < next_repair_) return absl::OkStatus();
  const bool again = now - next_repair_ < kMaxDelay;
  repair_delay_ = again ? std::clamp(2 * repair_delay_, kMinDelay, kMaxDelay) : kMinDelay;
  next_repair_ = now + repair_delay_;
  KEELSON_RETURN_IF_ERROR(catch_up(session));  // in case the history has changed as well
  return reload(session, damaged_ ? Reload::kDamaged : Reload::kNone);
}

absl::StatusOr<LogReader::Reload> LogReader::read_to_head(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const Head head, read_head(session, position_));
  if (head.process != deps_.progress.server_process()) return other_server_error();
  deps_.progress.note_contact(env_.clock.now());
  deps_.progress.set_read_only(head.read_only);
  if (!head.same_history) return Reload::kDiverged;
  if (head.at.seq == position_.seq) return Reload::kNone;
  KEELSON_ASSIGN_OR_RETURN(const Reload reason, read_log(session));
  // A log that is truncated up to its head has no row that would show the gap.
  return reason == Reload::kNone && position_.seq < head.at.seq ? Reload::kTruncated : reason;
}

absl::StatusOr<LogReader::Reload> LogReader::read_log(Session& session, int64_t durable_seq) {
  while (true) {
    KEELSON_ASSIGN_OR_RETURN(const std::vector<LogRow> rows, read_batches(session, position_.seq));
    deps_.progress.note_contact(env_.clock.now());  // catching up may take long
    if (!rows.empty() && rows.back().after.seq > durable_seq) {
      const absl::Status synced = session.sync_visible_commits();
      if (synced.code() != kNoWrites) KEELSON_RETURN_IF_ERROR(synced);
    }
    for (const LogRow& row : rows) {
      if (row.after.seq != position_.seq + 1) return Reload::kTruncated;
      KEELSON_ASSIGN_OR_RETURN(const Reload reason, deliver(session, row, row.commands));
      if (reason != Reload::kNone) return reason;
      wait_for_memory();
    }
    if (rows.size() < kBatchesPerRead) return Reload::kNone;
  }
}

// `stored` is the row's column `commands`. For the batch in flight, `row.commands` may be empty.
absl::StatusOr<LogReader::Reload> LogReader::deliver(Session& session, const LogRow& row,
                                                     std::string_view stored) {
  if (row.first_index != position_.next_index ||
      row.after.hash != chain_hash(env_.digests, position_.hash, row.id, row.first_index, stored)) {
    const absl::StatusOr<bool> intact = check_batch(session, env_.digests, row.after.seq);
    if (absl::IsDataLoss(intact.status())) env_.fatal(intact.status());
    KEELSON_RETURN_IF_ERROR(intact.status());
    // If that cannot be told, a checkpoint has replaced the batch.
    return *intact ? Reload::kDiverged : Reload::kTruncated;
  }
  std::optional<Batch>& in_flight = deps_.in_flight.batch;
  // The writer has fenced its batch off with an empty one.
  if (in_flight && in_flight->id == row.id && row.entries == 0)
    deps_.in_flight.fail(backends::AppendFailure::kRefused);
  const Batch* own = in_flight && in_flight->id == row.id ? &*in_flight : nullptr;
  std::string_view commands;
  if (own != nullptr) {
    commands = own->commands;
  } else if (absl::Status opened = deps_.encryption.open(row, commands); !opened.ok()) {
    // While this instance was paused, a key rotation may have removed the row and its seed.
    KEELSON_ASSIGN_OR_RETURN(const std::optional<std::string> hash,
                             read_hash(session, row.after.seq));
    if (!hash) return Reload::kTruncated;
    env_.fatal(opened);
    return opened;
  }
  const size_t plain_bytes = commands.size(), stored_bytes = stored.size();
  KEELSON_RETURN_IF_ERROR(hand_to_store(row, commands, own));
  if (own != nullptr) in_flight.reset();
  if (recovered_ && row.id.instance != env_.instance) deps_.registry.note_peer_activity();
  if (env_.options.max_unapplied_bytes != 0) {
    backlog_.add(position_.next_index, plain_bytes);
    backlog_.trim(applied_);
  }
  if (row.id.instance == kBumpInstance) deps_.guard.on_bump(row.id.counter);
  deps_.maintenance.add_log_bytes(stored_bytes);
  return Reload::kNone;
}

absl::Status LogReader::hand_to_store(const LogRow& row, std::string_view commands,
                                      const Batch* own) {
  if (!split_commands(commands, row.entries, commands_)) {
    absl::Status corrupt = absl::DataLossError("log batch " + std::to_string(row.after.seq) +
                                               " is corrupt: malformed commands");
    env_.fatal(corrupt);
    return corrupt;
  }
  KEELSON_CHECK(own == nullptr || own->proposals.size() == commands_.size(),
                "a batch of this instance is in the log as it was appended");
  deps_.encryption.observe_commands(commands_);
  entries_.clear();
  for (size_t i = 0; i < commands_.size(); ++i) {
    backends::LogEntry& entry = entries_.emplace_back();
    entry.index = Index(row.first_index + i);
    entry.term = kTerm;
    entry.data = commands_[i];
    if (own != nullptr) entry.proposal = own->proposals[i];
  }
  position_ = row.after;
  deps_.progress.set_position(position_);  // first, so that the status is not behind a response
  deps_.listener.on_committed(entries_);
  return absl::OkStatus();
}

// The log may hold more than fits in memory. During recovery, each batch is applied as it is
// delivered, and only eviction can fall behind.
void LogReader::wait_for_memory() {
  if (!recovered_) {
    if (deps_.spill != nullptr) deps_.spill->wait_until_stored();
    return;
  }
  while (backlog_.bytes() > env_.options.max_unapplied_bytes &&
         deps_.queue.sleep(kBacklogPollInterval))
    backlog_.trim(applied_);
}

// Loads the tables until the log after them leads to the head.
absl::Status LogReader::reload(Session& session, const absl::StatusOr<Reload>& reason) {
  KEELSON_ASSIGN_OR_RETURN(Reload next, reason);
  for (int attempt = 0; next != Reload::kNone; ++attempt) {
    if (pending_ != Reload::kDiverged) pending_ = next;
    if (attempt == kMaxReloadsInARow) {
      return error(kConnectionLost,
                   "the log does not follow the checkpoint, even after repeated reloads");
    }
    KEELSON_LOG(env_.logger, kWarn,
                pending_ == Reload::kDiverged
                    ? "the database history has diverged from this instance; reloading"
                : pending_ == Reload::kDamaged
                    ? "the value cache file is damaged; reloading"
                    : "the log was truncated before this instance read it; reloading",
                {"seq", position_.seq});
    reloads_.add();
    if (pending_ == Reload::kDiverged) {
      // It may precede the bump, so its revisions must not be acknowledged.
      deps_.in_flight.fail(backends::AppendFailure::kUnknown);
      KEELSON_RETURN_IF_ERROR(verify_server(session));
    }
    KEELSON_RETURN_IF_ERROR(load(session));
    pending_ = Reload::kNone;
    damaged_ = false;
    KEELSON_ASSIGN_OR_RETURN(next, read_to_head(session));
  }
  return absl::OkStatus();
}

absl::Status LogReader::load(Session& session) {
  // First, so that the log is not truncated meanwhile. Without writes, that cannot happen either.
  if (absl::Status joined = deps_.registry.join(session); joined.code() != kNoWrites)
    KEELSON_RETURN_IF_ERROR(joined);
  // The keys come next, since the row tells the others which ones this instance has.
  if (loaded_) {
    deps_.encryption.refresh().IgnoreError();  // if a missing key matters, the load fails
  } else {
    KEELSON_RETURN_IF_ERROR(deps_.encryption.start());
  }
  const absl::Cleanup rollback = [&] { session.rollback(); };
  KEELSON_RETURN_IF_ERROR(session.begin(Isolation::kSnapshot));
  deps_.progress.count_load();
  absl::Status status = load_snapshot(session);
  deps_.progress.count_load();
  return status;
}

absl::Status LogReader::load_snapshot(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Loader> loader,
                           Loader::open(session, deps_.encryption.keys()));
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord record, read_server_record(session));
  const auto settings = loader->meta().find(engine::kSettingsKey);
  deps_.encryption.observe_settings(settings == loader->meta().end() ? "" : settings->second);
  // The checkpoint may include a bump that this instance has not applied.
  const bool went_back =
      loaded_ && (pending_ == Reload::kDiverged || deps_.guard.has_other_bumps(record));
  if (loaded_ || loader->header().applied_index != 0)
    KEELSON_RETURN_IF_ERROR(install(*loader, went_back));
  deps_.guard.on_load(record);
  loaded_ = true;
  backlog_ = {};
  position_ = loader->header().at;
  deps_.progress.set_position(position_);
  if (loader->header().phase != CheckpointPhase::kComplete)
    deps_.maintenance.add_log_bytes(env_.options.checkpoint_bytes);
  return absl::OkStatus();
}

absl::Status LogReader::install(Loader& loader, bool went_back) {
  base::MonotonicTime next_message = env_.clock.now() + kLoadProgressInterval;
  loader.on_progress([&](const backends::RowTotals& read, Revision revision) {
    const base::MonotonicTime now = env_.clock.now();
    if (now < next_message) return;
    next_message = now + kLoadProgressInterval;
    KEELSON_LOG(env_.logger, kInfo, "loading the checkpoint tables", {"rows", read.rows},
                {"bytes", read.bytes}, {"revision", revision},
                {"last-revision", loader.header().revision});
  });
  return deps_.listener.install([&](backends::LogListener& listener) {
    if (deps_.spill != nullptr) return deps_.spill->install(loader, went_back);
    listener.on_install(loader, went_back);
    return loader.failure();
  });
}

}  // namespace keelson::sql
