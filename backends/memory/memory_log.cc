#include "backends/memory/memory_log.h"

#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/contract/sole_member.h"

namespace keelson::memory {
namespace {

constexpr Term kBootstrapTerm{1};
constexpr Term kLeaderTerm{2};

// The rows of another store, as the state before this log's first entry, which adds the member.
class RowsWithoutMembers final : public backends::CheckpointReader {
 public:
  explicit RowsWithoutMembers(backends::CheckpointReader& rows) : rows_(rows) {}
  Index index() const override { return Index(); }
  Term term() const override { return Term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override {
    if (bucket == backends::Bucket::kMembers || bucket == backends::Bucket::kMembersRemoved) return;
    rows_.rows(bucket, visit);
  }
  absl::Status failure() const override { return rows_.failure(); }
  absl::Status verify() override { return rows_.verify(); }

 private:
  backends::CheckpointReader& rows_;
};

}  // namespace

MemoryLog::MemoryLog(MemoryLogOptions options, base::Threads& threads)
    : options_(std::move(options)), threads_(threads) {}

MemoryLog::~MemoryLog() {
  stop();
}

absl::Status MemoryLog::start(backends::LogListener& listener) {
  KEELSON_CHECK(listener_ == nullptr, "a log is started once");
  listener_ = &listener;
  KEELSON_RETURN_IF_ERROR(install_initial_state());
  bootstrap();
  stopped_ = false;
  if (!options_.commit_inline) {
    thread_ = threads_.start("memory-log", [this] { run(); });
  }
  return absl::OkStatus();
}

absl::Status MemoryLog::install_initial_state() {
  const std::shared_ptr<backends::CheckpointReader> state = std::move(options_.initial_state);
  if (state == nullptr) return absl::OkStatus();
  RowsWithoutMembers rows(*state);
  listener_->on_install(rows, false);
  return rows.verify();
}

void MemoryLog::bootstrap() {
  model::MembershipChange change;
  change.member = options_.member;
  change.peer_urls = options_.peer_urls;
  backends::LogEntry entries[2];
  entries[0].index = Index(1);
  entries[0].term = kBootstrapTerm;
  entries[0].kind = backends::EntryKind::kMembership;
  entries[0].membership = &change;
  entries[1].index = Index(2);
  entries[1].term = kLeaderTerm;
  entries[1].kind = backends::EntryKind::kEmpty;
  last_ = Index(2);
  listener_->on_leadership({options_.member, true, kLeaderTerm});
  listener_->on_committed(entries);
}

void MemoryLog::append(std::vector<backends::Proposal> proposals) {
  std::unique_lock lock(mutex_);
  if (stopped_) return;
  bool wake = queue_.empty() && !delivering_;
  for (backends::Proposal& proposal : proposals) queue_.push_back(std::move(proposal));
  if (options_.commit_inline) {
    deliver(lock);
  } else if (wake) {
    wake_.notify_one();
  }
}

void MemoryLog::deliver(std::unique_lock<std::mutex>& lock) {
  if (delivering_) return;
  delivering_ = true;
  std::vector<backends::LogEntry> batch;
  while (!queue_.empty()) {
    batch.clear();
    std::vector<backends::Proposal> taken = std::exchange(queue_, {});
    const std::vector<backends::ProposalId> refused =
        backends::take_out_votes(taken, options_.member);
    for (backends::Proposal& proposal : taken) {
      last_ = last_.next();
      Entry& entry = entries_.emplace_back(Entry{last_, std::move(proposal)});
      backends::LogEntry& out = batch.emplace_back();
      out.index = last_;
      out.term = kLeaderTerm;
      // References into the deque stay good: it only grows at the back while this runs, and what
      // is applied leaves it after on_committed() has returned or by on_applied() of older entries.
      out.data = entry.proposal.data;
      out.proposal = entry.proposal.id;
      out.membership = entry.proposal.change.get();
      if (out.membership != nullptr) out.kind = backends::EntryKind::kMembership;
    }
    lock.unlock();
    if (!refused.empty()) listener_->on_failed(refused, backends::AppendFailure::kRefused);
    if (!batch.empty()) listener_->on_committed(batch);
    lock.lock();
    while (!entries_.empty() && entries_.front().index <= applied_) entries_.pop_front();
  }
  delivering_ = false;
  if (stopped_) wake_.notify_all();
}

void MemoryLog::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [&] { return !queue_.empty() || stopped_; });
    if (stopped_) return;
    deliver(lock);
  }
}

void MemoryLog::read_barrier(base::Done<backends::BarrierReply> done) {
  backends::BarrierReply reply;
  {
    std::scoped_lock lock(mutex_);
    reply.index = applied_;
    if (stopped_) reply.error = model::Error::kStopped;
  }
  std::move(done)(reply);
}

void MemoryLog::on_applied(Index index) {
  std::scoped_lock lock(mutex_);
  applied_ = index;
  // While a batch is handed out its data is still looked at.
  if (delivering_) return;
  while (!entries_.empty() && entries_.front().index <= applied_) entries_.pop_front();
}

backends::LogStatus MemoryLog::status() {
  std::scoped_lock lock(mutex_);
  backends::LogStatus status;
  status.last = status.committed = last_;
  status.term = kLeaderTerm;
  if (!stopped_) status.leader = options_.member;
  return status;
}

void MemoryLog::stop() {
  std::vector<backends::ProposalId> open;
  {
    std::scoped_lock lock(mutex_);
    if (stopped_) return;
    stopped_ = true;
    for (const backends::Proposal& proposal : queue_) open.push_back(proposal.id);
    queue_.clear();
    wake_.notify_one();
  }
  thread_.reset();
  {
    // With commit_inline some thread may still be handing out what it appended.
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [&] { return !delivering_; });
  }
  if (!open.empty()) listener_->on_failed(open, backends::AppendFailure::kUnknown);
}

}  // namespace keelson::memory
