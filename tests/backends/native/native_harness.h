// A native log on a simulated disk, driven from one thread of a test, and a listener that keeps
// what it was given as a state that checkpoints can be made of.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "backends/contract/formats/member_json.h"
#include "backends/contract/roster.h"
#include "backends/native/native_log.h"
#include "shim/os/system.h"
#include "tests/support/manual_clock.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/sim_disk.h"

namespace keelson::tests {

struct Kept {
  uint64_t term = 0;
  std::string data;
  friend bool operator==(const Kept&, const Kept&) = default;
};
using History = std::map<uint64_t, Kept>;  // by index

// Rows of a History: bucket key holds be64(index) -> be64(term) data; and the members.
class HistorySource : public backends::CheckpointSource {
 public:
  explicit HistorySource(History history, backends::Roster roster = {})
      : history_(std::move(history)), roster_(std::move(roster)) {}
  Index index() const override { return Index(history_.rbegin()->first); }
  Term term() const override { return Term(history_.rbegin()->second.term); }
  Revision revision() const override { return static_cast<Revision>(index().value()); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override {
    if (bucket == backends::Bucket::kMeta) {
      if (!visit("consistent_index", be64(index().value()))) return;
      visit("term", be64(term().value()));
    }
    if (bucket == backends::Bucket::kMembers) {
      std::map<std::string, std::string> members;
      for (const auto& [id, member] : roster_.members) {
        members[base::hex_id(id.value())] = backends::member_to_json(member);
      }
      for (const auto& [id, member] : members) {
        if (!visit(id, member)) return;
      }
    }
    if (bucket == backends::Bucket::kKey) key_rows_after(-1, visit);
  }
  void key_rows_after(Revision after, const backends::RowVisitor& visit) const override {
    for (const auto& [index, kept] : history_) {
      if (static_cast<Revision>(index) <= after) continue;
      if (!visit(be64(index), be64(kept.term) + kept.data)) return;
    }
  }
  Revision compacted() const override { return -1; }
  absl::Status failure() const override { return error; }
  absl::Status error;
  static std::string be64(uint64_t v) {
    std::string out(8, '\0');
    base::store_be64(out.data(), v);
    return out;
  }

 private:
  const History history_;
  const backends::Roster roster_;
};

class HistoryListener : public backends::LogListener {
 public:
  void on_committed(std::span<const backends::LogEntry> entries) override {
    std::lock_guard lock(mutex_);
    for (const backends::LogEntry& entry : entries) {
      const uint64_t last = history_.empty() ? 0 : history_.rbegin()->first;
      if (entry.index.value() != last + 1) gap_ = true;
      std::string data(entry.data);
      if (entry.membership != nullptr) {
        data = "member " + entry.membership->name;
        (void)roster_.change_membership(*entry.membership, 1);
      }
      history_[entry.index.value()] = {entry.term.value(), std::move(data)};
      open_.erase(entry.proposal);
      proposed_.insert(entry.proposal);
    }
    wake_.notify_all();
  }
  void on_failed(std::span<const backends::ProposalId> ids, backends::AppendFailure why) override {
    std::lock_guard lock(mutex_);
    for (backends::ProposalId id : ids) {
      open_.erase(id);
      failed_[id] = why;
    }
    wake_.notify_all();
  }
  void on_leadership(const backends::Leadership& leadership) override {
    std::lock_guard lock(mutex_);
    leadership_ = leadership;
  }
  void on_install(backends::CheckpointReader& source, bool) override {
    std::lock_guard lock(mutex_);
    history_.clear();
    roster_ = {};
    source.rows(backends::Bucket::kMembers, [&](std::string_view key, std::string_view value) {
      return roster_.take_member_row(backends::Bucket::kMembers, key, value).ok();
    });
    source.rows(backends::Bucket::kKey, [&](std::string_view key, std::string_view value) {
      history_[base::load_be64(key.data())] = {base::load_be64(value.data()),
                                               std::string(value.substr(8))};
      return true;
    });
    installed_ = source.index().value();
    if (!source.verify().ok()) history_.clear(), roster_ = {};
  }
  absl::Status refusal() override { return refuses; }
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    std::lock_guard lock(mutex_);
    if (withheld_ > 0) {
      --withheld_;
      return nullptr;
    }
    ++checkpoints_;
    auto source = std::make_unique<HistorySource>(history_, roster_);
    source->error = read_error;
    return source;
  }

  absl::Status read_error;  // of the sources; set only while no thread runs
  absl::Status refuses;     // set before the start

  // The next ones cannot be had, as while compaction removes rows.
  void withhold_checkpoints(int count) {
    std::lock_guard lock(mutex_);
    withheld_ = count;
  }
  void expect(backends::ProposalId id) {
    std::lock_guard lock(mutex_);
    open_.insert(id);
  }
  // Until every expected proposal has its outcome.
  void settle() {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [&] { return open_.empty(); });
  }
  History history() const {
    std::lock_guard lock(mutex_);
    return history_;
  }
  std::map<backends::ProposalId, backends::AppendFailure> failed() const {
    std::lock_guard lock(mutex_);
    return failed_;
  }
  // An entry of this process' proposal has come.
  bool proposed(backends::ProposalId id) const {
    std::lock_guard lock(mutex_);
    return proposed_.contains(id);
  }
  bool gap() const {
    std::lock_guard lock(mutex_);
    return gap_;
  }
  uint64_t installed() const {
    std::lock_guard lock(mutex_);
    return installed_;
  }
  int checkpoints() const {
    std::lock_guard lock(mutex_);
    return checkpoints_;
  }
  backends::Leadership leadership() const {
    std::lock_guard lock(mutex_);
    return leadership_;
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable wake_;
  History history_;
  backends::Roster roster_;
  std::set<backends::ProposalId> open_, proposed_;
  std::map<backends::ProposalId, backends::AppendFailure> failed_;
  backends::Leadership leadership_;
  uint64_t installed_ = 0;
  int checkpoints_ = 0, withheld_ = 0;
  bool gap_ = false;
};

// One life of a server's log.
class Life {
 public:
  explicit Life(base::FileSystem& disk, native::NativeOptions options = small(),
                crypt::KeyManager* key_manager = nullptr)
      : log_(watched(std::move(options)), native::NativeParts{disk, digests_, clock_, threads_,
                                                              logger_, metrics_, key_manager}) {}

  // Small enough that a short run cuts segments and writes checkpoints.
  static native::NativeOptions small() {
    native::NativeOptions options;
    options.data_dir = "/data";
    options.name = "m1";
    options.peer_urls = {"http://localhost:2380"};
    options.segment_bytes = 8192;
    options.checkpoint_bytes = 16384;
    options.keep_database_current = false;
    return options;
  }

  absl::Status start() { return log_.start(listener); }
  void propose(std::vector<backends::Proposal> batch) {
    for (const backends::Proposal& proposal : batch) listener.expect(proposal.id);
    log_.append(std::move(batch));
  }
  native::NativeLog& log() { return log_; }
  bool fatal() const { return fatal_; }
  std::string why() const {  // it was fatal
    std::lock_guard lock(why_mutex_);
    return why_;
  }

  HistoryListener listener;

 private:
  native::NativeOptions watched(native::NativeOptions options) {
    options.fatal = [this](const std::string& why) {
      std::lock_guard lock(why_mutex_);
      why_ = why;
      fatal_ = true;
    };
    return options;
  }
  std::atomic<bool> fatal_{false};
  mutable std::mutex why_mutex_;
  std::string why_;
  os::OpenSslDigests digests_;
  os::SystemThreads threads_;
  ManualClock clock_;
  QuietLogger logger_;
  base::Registry metrics_;
  native::NativeLog log_;
};

}  // namespace keelson::tests
