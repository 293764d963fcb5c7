#include "backends/native/replication/catch_up.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
// A follower is silent while it loads a snapshot. It may take this long, plus its size at this
// rate.
constexpr base::Duration kMinStallTimeout = std::chrono::minutes(2);
constexpr uint64_t kMinLoadBytesPerSecond = uint64_t{4} << 20;
// A follower that has only just reached the entries in memory easily falls behind them again.
constexpr base::Duration kCaughtUpAfter = std::chrono::seconds(10);
// A snapshot that this member could not produce would most likely fail again, near its end.
constexpr base::Duration kUnreadableRetryDelay = std::chrono::seconds(30);

class CountingSink final : public node::BodySink {
 public:
  CountingSink(node::BodySink& sink, std::atomic<uint64_t>& bytes) : sink_(sink), bytes_(bytes) {}
  bool write(std::string_view chunk) override {
    bytes_ += chunk.size();
    failed_ = failed_ || !sink_.write(chunk);
    return !failed_;
  }
  bool aborted() override { return failed_ || sink_.aborted(); }

 private:
  node::BodySink& sink_;
  std::atomic<uint64_t>& bytes_;
  bool failed_ = false;
};
}  // namespace

CatchUp::CatchUp(CatchUpParts parts)
    : parts_(std::move(parts)),
      reader_(parts_.system.threads, parts_.system.clock, parts_.encryption,
              [this] { parts_.inbox.wake(); }) {}

void CatchUp::begin(node::OutgoingSnapshot& snapshot) {
  const core::Raft& raft = parts_.node.raft();
  const MemberId member = snapshot.message.to;
  const Index index = snapshot.message.snapshot->index;
  const wal::EntryTerms terms(raft.log(), index);
  const auto bytes = std::make_shared<std::atomic<uint64_t>>(0);
  snapshot.write = [write = std::move(snapshot.write), bytes,
                    unreadable = unreadable_](node::BodySink& sink) {
    CountingSink counted(sink, *bytes);
    const bool written = write(counted);
    if (!written && !counted.aborted()) *unreadable = true;
    return written;
  };
  auto source = std::make_shared<wal::EntryReader>(parts_.system.files, parts_.wal_dir, terms);
  sending_[member] = index;
  followers_.insert_or_assign(member, Follower{raft.term(), terms, std::move(source), bytes,
                                               core::Log({index, terms.at(index)})});
  parts_.node.set_stored_entries(member, index);
}

void CatchUp::on_snapshot_sent(MemberId member, Index index, bool succeeded) {
  if (unreadable_->exchange(false))
    next_snapshot_ = parts_.system.clock.now() + kUnreadableRetryDelay;
  // A transfer of an earlier term may end while the current one runs.
  const auto sent = sending_.find(member);
  if (sent == sending_.end() || sent->second != index) return;
  sending_.erase(sent);
  parts_.node.report_snapshot(member, succeeded ? index : Index());
  if (!succeeded) {
    followers_.erase(member);
    parts_.node.set_stored_entries(member, std::nullopt);
  } else if (const auto found = followers_.find(member); found != followers_.end()) {
    found->second.advanced_at = parts_.system.clock.now();
  }
}

// Null once the member is removed or the leadership that sent its snapshot has ended.
const core::Progress* CatchUp::progress(MemberId member, const Follower& follower) const {
  const core::Raft& raft = parts_.node.raft();
  return raft.term() == follower.term ? raft.progress(member) : nullptr;
}

// --- Sending ---

// A task runs after the acknowledgements are handled.
void CatchUp::add_work(node::Inputs& inputs) {
  if (followers_.empty()) [[likely]]
    return;
  inputs.tasks.emplace_back([this] {
    for (auto& [member, follower] : followers_) serve(member, follower);
  });
}

void CatchUp::serve(MemberId member, Follower& follower) {
  const core::Progress* peer = progress(member, follower);
  if (peer == nullptr || !follower.advanced_at) return;
  take_read(follower);
  drop_acknowledged(follower, peer->match());
  const core::Raft& raft = parts_.node.raft();
  const core::Log& buffer = follower.buffer;
  const Index sent(peer->next().value() - 1), read = buffer.last().index;
  if (sent >= raft.log().before().index || sent < buffer.before().index) return;
  if (sent <= read) {
    parts_.node.send_stored_entries(member, buffer);
  } else {
    // The last appends came from memory. Raft needs only their term to check that they arrived.
    parts_.node.send_stored_entries(member, core::Log({sent, follower.terms.at(sent)}));
  }
  // Half of the window is read while the rest is in flight. Reads overlap the entries in memory, or
  // the follower would forever stay just behind those.
  const uint64_t window = parts_.options.inflight_bytes;
  const uint64_t buffered = buffer.bytes() + buffer.size() * kBufferedEntryOverhead;
  const Index readable = std::min(raft.applied_index(), raft.saved_index());
  if (follower.read != nullptr || !follower.failure.empty() || read >= readable ||
      buffered > window / 2) {
    return;
  }
  follower.read = std::make_shared<WalRead>();
  follower.read->source = follower.source;
  follower.read->from = read.next();
  follower.read->last = readable;
  follower.read->max_bytes = window - buffered;
  reader_.start(follower.read);
}

void CatchUp::take_read(Follower& follower) {
  if (follower.read == nullptr || !follower.read->done) return;
  const std::shared_ptr<WalRead> read = std::move(follower.read);
  if (!read->status.ok()) {
    // A segment that the follower no longer needs may have been removed during the read.
    if (read->from > follower.buffer.before().index)
      follower.failure = base::error_text(read->status);
    return;
  }
  for (core::Entry& entry : read->entries) {
    if (entry.index > follower.buffer.last().index) follower.buffer.append(std::move(entry));
  }
}

void CatchUp::drop_acknowledged(Follower& follower, Index match) const {
  if (match <= follower.buffer.before().index) return;
  follower.advanced_at = parts_.system.clock.now();
  if (match <= follower.buffer.last().index) return follower.buffer.compact(match);
  follower.buffer = core::Log({match, follower.terms.at(match)});
}

// --- Retention ---

void CatchUp::update_retention() {
  if (followers_.empty() && retaining_ == 0) [[likely]]
    return;
  std::optional<Index> first;
  for (auto each = followers_.begin(); each != followers_.end();) {
    auto& [member, follower] = *each;
    if (keeps_retention(member, follower)) {
      const Index needed = follower.buffer.before().index.next();
      first = std::min(first.value_or(needed), needed);
      ++each;
    } else {
      parts_.node.set_stored_entries(member, std::nullopt);
      each = followers_.erase(each);
    }
  }
  parts_.storage.retain_from(first);
  if (std::exchange(retaining_, followers_.size()) > followers_.size())
    parts_.queue.run([this] { release(); });
  for (auto& [member, follower] : followers_) measure(follower);
}

// Space returns without waiting for the next checkpoint, which may need that space.
void CatchUp::release() const {
  if (parts_.storage.release()) parts_.on_released();
}

bool CatchUp::keeps_retention(MemberId member, Follower& follower) {
  const core::Progress* peer = progress(member, follower);
  if (peer == nullptr) return false;
  const base::MonotonicTime now = parts_.system.clock.now();
  if (peer->match() < parts_.node.raft().log().before().index) {
    follower.in_memory_since.reset();
  } else if (!follower.in_memory_since) {
    follower.in_memory_since = now;
  } else if (now - *follower.in_memory_since >= kCaughtUpAfter) {
    KEELSON_LOG(parts_.system.logger, kInfo, "a member has caught up after its snapshot",
                {"remote-peer-id", base::hex_id(member.value())});
    return false;
  }
  const std::string_view reason = reason_to_give_up(follower);
  if (reason.empty()) return true;
  KEELSON_LOG(parts_.system.logger, kWarn,
              "stopped retaining the write-ahead log for a member; it may need another snapshot",
              {"remote-peer-id", base::hex_id(member.value())}, {"reason", reason});
  return false;
}

// Empty if there is none. The transport times out a transfer that stalls.
std::string_view CatchUp::reason_to_give_up(const Follower& follower) {
  if (!follower.failure.empty()) return follower.failure;
  const uint64_t snapshot_bytes = *follower.snapshot_bytes;
  const base::Duration timeout =
      kMinStallTimeout + std::chrono::seconds(snapshot_bytes / kMinLoadBytesPerSecond);
  if (follower.advanced_at && parts_.system.clock.now() - *follower.advanced_at > timeout)
    return "the member makes no progress";
  const uint64_t retained = follower.cost->bytes;
  if (retained == 0) return {};
  if (retained > parts_.options.retained_wal_bytes + 2 * snapshot_bytes)
    return "the member is too far behind";
  if (parts_.encryption.reencrypting()) return "re-encryption must remove the old segments";
  return follower.cost->disk_is_short ? "the disk is almost full" : "";
}

void CatchUp::measure(Follower& follower) const {
  const base::MonotonicTime now = parts_.system.clock.now();
  const Index commit = parts_.node.raft().commit();
  const auto [index, time] = follower.measured;
  if (commit == index && now - time < parts_.options.heartbeat) return;
  if (follower.cost->measuring.exchange(true)) return;
  follower.measured = {commit, now};
  parts_.queue.run([this, cost = follower.cost, first = follower.buffer.before().index.next()] {
    release();
    cost->bytes = parts_.storage.retained_bytes(first);
    cost->disk_is_short = cost->bytes > 0 && !parts_.disk.has_room_for_retention();
    cost->measuring = false;
  });
}

}  // namespace keelson::native
