#include "cli/migrate/state.h"

#include <utility>

#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "api/base/wire.h"
#include "api/model/key_value.h"
#include "backends/state/engine/command_codec.h"
#include "backends/state/engine/extensions.h"
#include "backends/storage/values/spill_reader.h"
#include "cli/migrate/outgoing.h"

namespace keelson::migrate {

using backends::Bucket;

namespace {

constexpr size_t kPublishEvery = 512, kPublishBytes = size_t{4} << 20;
constexpr size_t kSliceEntries = 4096;
// Of a walk through all keys at once.
constexpr size_t kChunkKeys = 1000, kChunkBytes = size_t{4} << 20;

// Counts what passes.
class Counted final : public backends::CheckpointReader {
 public:
  Counted(backends::CheckpointReader& rows, Progress& progress, const ProgressFn& tell)
      : rows_(rows), progress_(progress), tell_(tell) {}
  Index index() const override { return rows_.index(); }
  Term term() const override { return rows_.term(); }
  void rows(Bucket bucket, const backends::RowVisitor& visit) override {
    rows_.rows(bucket, [&](std::string_view key, std::string_view value) {
      ++progress_.rows;
      progress_.bytes += key.size() + value.size();
      if (tell_) tell_(progress_);
      return visit(key, value);
    });
  }
  absl::Status failure() const override { return rows_.failure(); }

 private:
  backends::CheckpointReader& rows_;
  Progress& progress_;
  const ProgressFn& tell_;
};

std::unique_ptr<values::SpillStore> make_spill(const State::Options& options) {
  if (options.temp_directory.empty() || options.max_bytes == 0) return nullptr;
  KEELSON_CHECK(options.parts.has_value(), "a temporary file needs a file system");
  const Parts& parts = *options.parts;
  return std::make_unique<values::SpillStore>(
      values::SpillOptions{.directory = options.temp_directory,
                           .setting = "TMPDIR",
                           .max_load_bytes = options.max_bytes},
      values::SpillParts{parts.files, parts.clock, parts.logger, parts.metrics});
}

std::string counted(int64_t count, const std::string& one) {
  return std::to_string(count) + " " + one + (count == 1 ? "" : "s");
}

}  // namespace

std::string describe(const Fingerprint& of) {
  std::string out = "revision " + std::to_string(of.revision);
  if (of.compacted >= 0) out += ", compacted at " + std::to_string(of.compacted);
  out += ", " + counted(of.keys, "key") + ", " + counted(static_cast<int64_t>(of.leases), "lease");
  return out + ", HashKV " + std::to_string(of.hash_kv);
}

State::State(Options options)
    : options_(std::move(options)), spill_(make_spill(options_)), engine_(engine_options()) {
  progress_.phase = options_.phase;
}

engine::EngineOptions State::engine_options() {
  engine::EngineOptions out{.leaderless = options_.leaderless};
  if (spill_ == nullptr) return out;
  // Values get only a quarter, because a bumped revision and kine need two states at once.
  out.cache = {.values = spill_->values(),
               .memory_bytes = options_.max_bytes - options_.max_bytes / 5,
               .value_bytes = options_.max_bytes / 4,
               .on_unreadable = [this](const absl::Status& error) { failure_.Update(error); }};
  return out;
}

absl::Status State::install(backends::CheckpointReader& rows) {
  Counted counted(rows, progress_, options_.progress);
  std::optional<values::SpillReader> spilled;
  backends::CheckpointReader* reader = &counted;
  if (spill_ != nullptr) reader = &spilled.emplace(counted, *spill_);
  absl::Status status = engine_.restore(*reader, base::MonotonicTime{}, options_.max_bytes);
  KEELSON_RETURN_IF_ERROR(reader->failure());  // the cause of whatever the engine found missing
  return status.ok() ? engine_.halted() : status;
}

absl::Status State::apply(const backends::LogEntry& entry) {
  const std::string at = "log entry " + std::to_string(entry.index.value());
  model::Command command;
  if (entry.kind == backends::EntryKind::kMembership) command.body = *entry.membership;
  if (entry.kind == backends::EntryKind::kCommand) {
    const bool known = engine::decode_command(entry.data, command) &&
                       (options_.leaderless || !engine::is_extension(command));
    if (!known) return absl::FailedPreconditionError(at + " contains " + engine::kUnknownCommand);
  }
  // How a command ends is part of the state; its answer was given when it was new.
  (void)engine_.apply(command, entry.index, entry.term, base::MonotonicTime{},
                      engine::Evicted::kOmit);
  if (!engine_.halted().ok()) return base::with_context(at, engine_.halted());
  ++progress_.rows;
  progress_.bytes += entry.data.size();
  if (options_.progress) options_.progress(progress_);
  unpublished_bytes_ += entry.data.size();
  if (++unpublished_ < kPublishEvery && unpublished_bytes_ < kPublishBytes) return absl::OkStatus();
  settle();
  return check_memory();
}

absl::Status State::disable_auth() {
  settle();
  model::Command command;
  command.body = model::AuthRequest{model::AuthRequest::Kind::kDisable, {}};
  command.caller.user = model::kRootUser;
  const model::Error error =
      engine_.apply(command, engine_.applied_index().next(), engine_.applied_term(), {}).error;
  settle();
  if (error == model::Error::kNone) return absl::OkStatus();
  return absl::DataLossError("cannot disable authentication as root: " +
                             std::string(model::text_of(error)));
}

absl::Status State::check_memory() const {
  if (options_.max_bytes == 0 || engine_.resident_bytes() <= options_.max_bytes) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(
      "the data needs more than " + std::to_string(engine_.resident_bytes() >> 20) +
      " MiB of memory, the limit is " + std::to_string(options_.max_bytes >> 20) + " MiB");
}

void State::settle() {
  unpublished_ = unpublished_bytes_ = 0;
  engine_.publish();
  engine_.forget_compaction_hashes();
  while (engine_.work_slice(kSliceEntries)) {
  }
  engine_.publish();
  if (spill_ != nullptr) evict();
}

// If the values cannot be stored, they stay in memory, and check_memory() has the last word.
void State::evict() {
  while (engine_.cache_slice()) {
  }
  if (!spill_->requested() || spill_->values()->failing()) return;
  spill_->append(*engine_.unpinned_checkpoint(), [] { return true; }).IgnoreError();
  while (engine_.cache_slice()) {
  }
}

Fingerprint State::fingerprint() const {
  Fingerprint out;
  out.revision = engine_.revision();
  out.compacted = engine_.compact_revision();
  out.hash_kv = engine_.hash_kv(0).hash;
  out.keys = engine_.live_keys();
  const std::unique_ptr<backends::CheckpointSource> state = rows();
  const Outgoing plain(*state, Outgoing::Own{});
  for (Bucket bucket : {Bucket::kLease, Bucket::kAuth, Bucket::kAuthRoles, Bucket::kAuthUsers}) {
    out.rest = base::crc32c(out.rest, backends::bucket_name(bucket));
    plain.rows(bucket, [&](std::string_view key, std::string_view value) {
      out.rest = base::crc32c(base::crc32c(out.rest, key), value);
      if (bucket == Bucket::kLease) ++out.leases;
      return true;
    });
  }
  return out;
}

absl::Status State::each_value(
    absl::FunctionRef<void(std::string_view key, std::string_view value)> visit) const {
  constexpr std::string_view kZero("\0", 1);
  return each_key({kZero, kZero}, [&](const model::KeyValue& kv) {
    visit(kv.key, kv.value);
    return true;
  });
}

absl::Status State::each_key(model::KeyRange range,
                             absl::FunctionRef<bool(const model::KeyValue&)> visit) const {
  model::RangeRequest all;
  all.key = range.key;
  all.range_end = range.end;
  std::unique_ptr<model::RangeCursor> cursor;
  const model::Error error = engine_.open_cursor(all, cursor);
  KEELSON_CHECK(error == model::Error::kNone, "all keys can be read at the current revision");
  for (bool last = false; !last;) {
    const model::RangeCursor::Chunk chunk = cursor->next(kChunkKeys, kChunkBytes);
    KEELSON_RETURN_IF_ERROR(failure_);
    KEELSON_CHECK(chunk.error == model::Error::kNone, "nothing compacts the state meanwhile");
    base::wire::Reader reader(chunk.kvs);
    while (reader.next()) {
      model::KeyValue kv;
      KEELSON_CHECK(model::decode(reader.bytes(), kv), "the engine's answers are well-formed");
      if (!visit(kv)) return absl::OkStatus();
    }
    last = chunk.last;
  }
  return absl::OkStatus();
}

}  // namespace keelson::migrate
