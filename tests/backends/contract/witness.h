// The listener that holds a log to the rules of backends/contract/log.h: those that every call must
// keep are looked at in each; the others are asked for by the tests.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backends/contract/log.h"
#include "backends/state/engine/command_codec.h"
#include "backends/state/engine/engine.h"
#include "tests/support/status.h"

namespace keelson::tests {

// The key that a proposal puts, and nobody else.
inline std::string key_of(backends::ProposalId id) {
  return "<" + std::to_string(id) + ">";
}

// What a proposal proposes. Some 16 of them are a reason for a checkpoint.
inline std::string data_of(backends::ProposalId id) {
  const std::string key = key_of(id), value(1000, 'v');
  model::PutRequest put;
  put.key = key;
  put.value = value;
  model::Command command;
  command.body = put;
  std::string out;
  engine::encode_command(command, id, out);
  return out;
}

// Keeps the state that the entries make, as the store does, so that logs can save it.
class Witness final : public backends::LogListener {
 public:
  using Rows = std::map<std::string, std::string>;

  explicit Witness(bool leaderless) : leaderless_(leaderless) { begin_state(); }

  void on_committed(std::span<const backends::LogEntry> entries) override {
    const Call call(*this);
    for (const backends::LogEntry& entry : entries) {
      EXPECT_EQ(entry.index, last_.next()) << "entries come without gaps";
      EXPECT_GE(entry.term, term_);
      last_ = entry.index;
      term_ = entry.term;
      apply(entry);
      if (entry.proposal == 0) continue;
      if (entry.kind == backends::EntryKind::kCommand) {
        EXPECT_EQ(entry.data, data_of(entry.proposal));
      }
      EXPECT_TRUE(committed_.emplace(entry.proposal, entry.index).second) << "entries come once";
      const auto failed = failed_.find(entry.proposal);
      EXPECT_TRUE(failed == failed_.end() || failed->second == backends::AppendFailure::kUnknown)
          << "what was refused never comes";
      order_.push_back(entry.proposal);
    }
  }
  void on_failed(std::span<const backends::ProposalId> ids, backends::AppendFailure why) override {
    const Call call(*this);
    for (backends::ProposalId id : ids) {
      EXPECT_FALSE(committed_.contains(id)) << "what has come has not failed";
      EXPECT_TRUE(failed_.emplace(id, why).second) << "a failure is told once";
      if (why == backends::AppendFailure::kRefused) refused_.push_back(id);
    }
  }
  void on_leadership(const backends::Leadership& leadership) override {
    const Call call(*this);
    if (leaderless_) {
      EXPECT_EQ(leadership.term, Term(1));
      EXPECT_EQ(leadership.is_leader, leadership.leader != MemberId()) << "itself or nobody";
    }
    leadership_ = leadership;
  }
  void on_install(backends::CheckpointReader& source, bool) override {
    const Call call(*this);
    begin_state();
    EXPECT_OK(states_.back()->restore(source, {}));
    EXPECT_OK(source.failure());
    last_ = source.index();
    term_ = source.term();
    ++installed_;
  }
  std::unique_ptr<backends::CheckpointSource> checkpoint() override {
    std::scoped_lock lock(mutex_);
    EXPECT_FALSE(ended_) << "no call comes after stop() has returned";
    wake_.notify_all();
    if (withheld_ > 0) {
      --withheld_;
      return nullptr;
    }
    ++saved_;
    return states_.back()->checkpoint();
  }

  // Says "not now" so many times to a log that asks for a checkpoint.
  void withhold(int times) {
    std::scoped_lock lock(mutex_);
    withheld_ = times;
  }
  // stop() has returned.
  void end() {
    std::scoped_lock lock(mutex_);
    ended_ = true;
    wake_.notify_all();
  }

  // Under the lock of all calls: waits until the condition holds. The limit is there for tests that
  // fail.
  template <class Condition>
  bool wait(Condition condition) {
    std::unique_lock lock(mutex_);
    return wake_.wait_for(lock, std::chrono::minutes(2), [&] { return condition(*this); });
  }
  template <class Look>
  auto look(Look what) {
    std::scoped_lock lock(mutex_);
    return what(*this);
  }

  // Called in wait() or look().
  bool told(backends::ProposalId id) const {
    return committed_.contains(id) || failed_.contains(id);
  }
  const std::map<backends::ProposalId, Index>& committed() const { return committed_; }
  const std::map<backends::ProposalId, backends::AppendFailure>& failed() const { return failed_; }
  const std::vector<backends::ProposalId>& order() const { return order_; }
  const std::vector<backends::ProposalId>& refused() const { return refused_; }
  const backends::Leadership& leadership() const { return leadership_; }
  Index last() const { return last_; }
  Term term() const { return term_; }
  int installed() const { return installed_; }
  int saved() const { return saved_; }
  int withheld() const { return withheld_; }
  bool ended() const { return ended_; }
  std::vector<model::Member> members() const { return states_.back()->members(); }
  // All revisions of all keys.
  Rows rows() const {
    Rows out;
    states_.back()->checkpoint()->rows(backends::Bucket::kKey,
                                       [&](std::string_view key, std::string_view value) {
                                         out.emplace(key, value);
                                         return true;
                                       });
    return out;
  }
  bool has(backends::ProposalId id) const {
    for (const auto& [revision, row] : rows()) {
      if (row.find(key_of(id)) != std::string::npos) return true;
    }
    return false;
  }

 private:
  // One call of the log.
  class Call {
   public:
    explicit Call(Witness& of) : of_(of) {
      EXPECT_FALSE(of_.called_.exchange(true)) << "calls come one at a time";
      of_.mutex_.lock();
      EXPECT_FALSE(of_.ended_) << "no call comes after stop() has returned";
    }
    ~Call() {
      of_.wake_.notify_all();
      of_.mutex_.unlock();
      of_.called_ = false;
    }

   private:
    Witness& of_;
  };

  void begin_state() {
    engine::EngineOptions options;
    options.leaderless = leaderless_;
    states_.push_back(std::make_unique<engine::Engine>(options));
  }
  void apply(const backends::LogEntry& entry) {
    model::Command command;
    if (entry.kind == backends::EntryKind::kMembership) {
      ASSERT_NE(entry.membership, nullptr);
      command.body = *entry.membership;
    } else if (entry.kind == backends::EntryKind::kCommand) {
      ASSERT_TRUE(engine::decode_command(entry.data, command));
    }
    states_.back()->apply(command, entry.index, entry.term, {});
    states_.back()->publish();
  }

  const bool leaderless_;
  std::atomic<bool> called_{false};
  std::mutex mutex_;  // of all below
  std::condition_variable wake_;
  // The last one counts; a log may still read an earlier one.
  std::vector<std::unique_ptr<engine::Engine>> states_;
  std::map<backends::ProposalId, Index> committed_;
  std::map<backends::ProposalId, backends::AppendFailure> failed_;
  std::vector<backends::ProposalId> order_, refused_;
  backends::Leadership leadership_;
  Index last_;
  Term term_;
  int installed_ = 0, saved_ = 0, withheld_ = 0;
  bool ended_ = false;
};

}  // namespace keelson::tests
