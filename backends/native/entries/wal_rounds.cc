#include "backends/native/entries/wal_rounds.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/check.h"

namespace keelson::native {

namespace {
// Beyond this, the oldest responses are dropped, which Raft tolerates. A disk may never return.
constexpr size_t kMaxWaitingResponses = 1024;

// Only the mark of a synced output has a commit index.
void merge_mark(std::optional<core::SaveMark>& earlier, core::SaveMark later) {
  if (earlier) later.commit = std::max(later.commit, earlier->commit);
  earlier = later;
}
}  // namespace

// --- Room ---

bool WalRounds::claim(int64_t bytes) {
  if (queued_bytes() + bytes > limit_) return false;
  claimed_ = bytes;
  if (wanted_ && *wanted_ <= bytes) wanted_.reset();
  check_invariants();
  return true;
}

void WalRounds::want_room(int64_t bytes, base::MonotonicTime now) {
  wanted_ = std::max(wanted_.value_or(0), bytes);
  make_due(now);
  check_invariants();
}

// The limit also bounds the memory of unsaved entries, so it is no higher than it has to be.
int64_t WalRounds::limit_for(const Room& room) const {
  return std::max({room.usual, queued_bytes() + claimed_, wanted_.value_or(0)});
}

// --- Work ---

std::vector<core::Message> WalRounds::add_save(node::Save save, int64_t bytes,
                                               base::MonotonicTime now) {
  set_state(save.state);
  claimed_ = 0;
  std::vector<core::Message> unhindered;
  if (save.sync) {
    if (bytes > 0) wanted_.reset();  // the node asks again for what still waits
    if (next_.entries.empty()) next_.entries.swap(save.entries);
    std::ranges::move(save.entries, std::back_inserter(next_.entries));
    next_.space.merge(queued_.reserve(bytes));
    ++next_.saves_to_sync;
    ++unsynced_saves_;
  } else {
    KEELSON_CHECK(save.entries.empty(), "W3: entries are synced");
  }

  if (!save.sync && save.messages.empty()) {
    // Only the commit index has changed. It goes with the next write.
  } else if (!save.sync && all_saves_are_durable()) {
    KEELSON_CHECK(unsynced_saves_ == 0, "W4: no message overtakes a save");
    release_mark(save.mark);
    unhindered = std::move(save.messages);
  } else {
    merge_mark(next_.mark, save.mark);
    add_messages(std::move(save.messages));
    make_due(now);
  }
  check_invariants();
  return unhindered;
}

void WalRounds::set_state(const core::HardState& state) {
  KEELSON_CHECK(state.term >= state_.term, "W6: the term never decreases");
  if (state != state_) state_unwritten_ = true;
  state_ = state;
}

void WalRounds::add_messages(std::vector<core::Message> messages) {
  for (core::Message& message : messages) {
    if (next_.messages.size() == kMaxWaitingResponses) next_.messages.erase(next_.messages.begin());
    core::append_or_merge(next_.messages, std::move(message));
  }
}

bool WalRounds::flush_state(base::MonotonicTime now) {
  if (!state_unwritten_) return false;
  next_.flush_state = true;
  make_due(now);
  check_invariants();
  return true;
}

void WalRounds::replace_state(const core::HardState& state) {
  KEELSON_CHECK(!busy_since_, "no round can write an older state afterwards");
  set_state(state);
  check_invariants();
}

void WalRounds::add_job(node::Task job, base::MonotonicTime now) {
  next_.jobs.push_back(std::move(job));
  make_due(now);
  check_invariants();
}

void WalRounds::make_due(base::MonotonicTime now) {
  due_ = true;
  if (!busy_since_) busy_since_ = now;
}

// --- Marks ---

bool WalRounds::all_saves_are_durable() const {
  if (disk_failed_ || next_.mark) return false;
  const Batch* current = current_before_sync();
  return current == nullptr || !current->mark;
}

void WalRounds::release_mark(const core::SaveMark& mark) {
  KEELSON_CHECK(!disk_failed_, "W4: nothing counts as saved after a failure");
  KEELSON_CHECK(mark.term <= state_.term, "W4: a mark describes a state that was saved");
  merge_mark(saved_, mark);
}

std::optional<core::SaveMark> WalRounds::take_saved() {
  wake_when_saved_ = false;
  return std::exchange(saved_, std::nullopt);
}

bool WalRounds::wake_when_saved() {
  wake_when_saved_ = true;
  return saved_.has_value();
}

// --- A round ---

WalRounds::Write WalRounds::begin(const Room& room) {
  KEELSON_CHECK(phase() == Phase::kIdle, "one round is under way at a time");
  KEELSON_CHECK(due_, "a round has work");
  due_ = false;
  Batch& batch = round_.emplace<Writing>(Writing{std::exchange(next_, {})}).batch;
  limit_ = std::min(limit_, limit_for(room));

  Write write;
  write.entries = std::exchange(batch.entries, {});
  write.room_to_keep = std::max(limit_, queued_bytes() + claimed_) - batch.space.bytes();
  // A state that need not be synced is not worth room that was promised to entries.
  const bool flushes = batch.flush_state && room.allocated >= write.room_to_keep;
  if (batch.saves_to_sync > 0 || flushes) {
    write.state = state_;
    state_unwritten_ = false;
  }
  check_invariants();
  return write;
}

bool WalRounds::written() {
  KEELSON_CHECK(phase() == Phase::kWriting, "a sync follows its write");
  Batch batch = std::move(std::get<Writing>(round_).batch);
  const bool sync = batch.saves_to_sync > 0;
  round_ = Syncing{std::move(batch)};
  check_invariants();
  return sync;
}

WalRounds::Released WalRounds::synced(bool disk_failed) {
  KEELSON_CHECK(phase() == Phase::kSyncing, "W4: nothing is released before the sync");
  Batch batch = std::move(std::get<Syncing>(round_).batch);
  round_ = Finishing{std::move(batch.space)};
  if (disk_failed) disk_failed_ = true;

  Released released;
  released.jobs = std::move(batch.jobs);
  if (batch.mark && !disk_failed_) {
    unsynced_saves_ -= batch.saves_to_sync;
    KEELSON_CHECK(unsynced_saves_ == next_.saves_to_sync, "W4: only later saves are unsynced");
    release_mark(*batch.mark);
    released.messages = std::move(batch.messages);
    released.wake_node = std::exchange(wake_when_saved_, false);
  }
  check_invariants();
  return released;
}

bool WalRounds::finish(const Room& room, std::optional<Allocation> allocation,
                       base::MonotonicTime now) {
  KEELSON_CHECK(phase() == Phase::kFinishing, "a round ends after its sync");
  round_ = Idle();
  busy_since_ = due_ ? std::optional(now) : std::nullopt;

  if (allocation && !allocation->succeeded) {
    refused_ = allocation->bytes;
    wanted_.reset();
  } else if (allocation) {
    refused_.reset();
  } else if (refused_ && *refused_ <= room.allocated) {
    refused_.reset();  // a new segment has brought the room
  }
  limit_ = std::min(room.allocated, limit_for(room));
  check_invariants();
  return allocation.has_value() || wanted_.has_value();
}

// --- Status ---

const WalRounds::Batch* WalRounds::current_before_sync() const {
  if (const Writing* writing = std::get_if<Writing>(&round_)) return &writing->batch;
  if (const Syncing* syncing = std::get_if<Syncing>(&round_)) return &syncing->batch;
  return nullptr;
}

int64_t WalRounds::current_bytes() const {
  if (const Batch* batch = current_before_sync()) return batch->space.bytes();
  if (const Finishing* finishing = std::get_if<Finishing>(&round_)) return finishing->space.bytes();
  return 0;
}

std::string WalRounds::describe() const {
  static constexpr const char* kPhases[] = {"idle", "writing", "syncing", "finishing"};
  std::string out = kPhases[round_.index()];
  if (due_) absl::StrAppend(&out, ", next due");
  absl::StrAppend(&out, ", queued ", queued_bytes(), " claimed ", claimed_, " limit ", limit_);
  if (wanted_) absl::StrAppend(&out, ", wanted ", *wanted_);
  if (refused_) absl::StrAppend(&out, ", refused ", *refused_);
  if (state_unwritten_) absl::StrAppend(&out, ", state unwritten");
  if (disk_failed_) absl::StrAppend(&out, ", failed");
  return out;
}

void WalRounds::check_invariants() const {
  const bool is_busy = due_ || phase() != Phase::kIdle;
  KEELSON_CHECK(busy_since_.has_value() == is_busy, "W1: a round has a start");
  if (!due_) {
    KEELSON_CHECK(!next_.mark, "W2: a save makes a round due");
    KEELSON_CHECK(!next_.flush_state, "W2: a flush makes a round due");
    KEELSON_CHECK(next_.jobs.empty(), "W2: a job makes a round due");
  }
  if (!next_.entries.empty()) KEELSON_CHECK(next_.saves_to_sync > 0, "W3: entries are synced");
  if (next_.saves_to_sync > 0 || !next_.messages.empty())
    KEELSON_CHECK(next_.mark.has_value(), "W3: a save has a mark");
  KEELSON_CHECK(queued_.reserved() == queued_bytes(), "W5: the reservations add up");
}

}  // namespace keelson::native
