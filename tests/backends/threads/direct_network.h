// A network between members of one process that run on real threads. A sender calls the receiver.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "raft/node/network.h"

namespace keelson::tests {

// Thread-safe. It outlives the networks that it gives.
class DirectNetwork {
 public:
  // One member's side, until it is destroyed.
  std::unique_ptr<node::Network> connect(MemberId self, const std::string& url,
                                         node::Inbound& inbound) {
    const std::unique_lock lock(mutex_);
    inbound_[self] = &inbound;
    urls_[url] = self;
    return std::make_unique<Side>(*this, self, inbound);
  }

 private:
  class Into final : public node::BodySink {
   public:
    explicit Into(node::IncomingSnapshot& intake) : intake_(intake) {}
    bool write(std::string_view piece) override { return intake_.write(piece); }

   private:
    node::IncomingSnapshot& intake_;
  };

  class Side final : public node::Network {
   public:
    Side(DirectNetwork& all, MemberId self, node::Inbound& own)
        : all_(all), self_(self), own_(own) {}
    ~Side() override {
      transfers_.clear();
      const std::unique_lock lock(all_.mutex_);
      all_.inbound_.erase(self_);
      const std::unique_lock answers(life_->mutex);
      life_->ended = true;
    }

    void set_member(MemberId, std::vector<std::string>) override {}
    void remove_member(MemberId) override {}
    void send(std::vector<core::Message> messages) override {
      for (core::Message& message : messages)
        all_.at(message.to, [&](node::Inbound& peer) { peer.on_message(std::move(message)); });
    }
    void send_snapshot(node::OutgoingSnapshot snapshot) override {
      transfers_.emplace_back([this, snapshot = std::move(snapshot)] { transfer(snapshot); });
    }
    void cancel_snapshots() override {}  // no transfer waits for a receiver
    std::optional<base::MonotonicTime> active_since(MemberId member) override {
      if (!all_.at(member, [](node::Inbound&) {})) return std::nullopt;
      return base::MonotonicTime();
    }
    bool accepts_term_bound(MemberId) override { return true; }
    void ask_for_trial(const std::vector<std::string>& urls, Term term, base::Duration,
                       base::Done<absl::Status> done) override {
      // The answer may come after this side's end.
      auto answer = [life = life_, done = std::move(done)](const absl::Status& outcome) mutable {
        const std::unique_lock lock(life->mutex);
        if (!life->ended) std::move(done)(outcome);
      };
      const auto ask = [&](node::Inbound& peer) { peer.on_trial_wanted(term, std::move(answer)); };
      if (!all_.at(all_.member_at(urls.front()), ask)) answer(absl::UnavailableError("down"));
    }

   private:
    struct Life {
      std::mutex mutex;
      bool ended = false;
    };

    void transfer(const node::OutgoingSnapshot& snapshot) {
      bool whole = false;
      all_.at(snapshot.message.to, [&](node::Inbound& peer) {
        const std::unique_ptr<node::IncomingSnapshot> intake = peer.on_snapshot(snapshot.message);
        if (intake == nullptr) return;
        Into into(*intake);
        if (snapshot.write(into))
          intake->finish([&whole](const absl::Status& status) { whole = status.ok(); });
      });
      own_.on_snapshot_sent(snapshot.message.to, snapshot.message.snapshot->index, whole);
    }

    DirectNetwork& all_;
    const MemberId self_;
    node::Inbound& own_;
    const std::shared_ptr<Life> life_ = std::make_shared<Life>();
    std::vector<std::jthread> transfers_;  // started by the log thread
  };

  MemberId member_at(const std::string& url) {
    const std::shared_lock lock(mutex_);
    return urls_.at(url);
  }
  // False if the member is down. Otherwise it stays up during `act`.
  bool at(MemberId member, const auto& act) {
    const std::shared_lock lock(mutex_);
    const auto found = inbound_.find(member);
    if (found != inbound_.end()) act(*found->second);
    return found != inbound_.end();
  }

  std::shared_mutex mutex_;
  std::map<MemberId, node::Inbound*> inbound_;
  std::map<std::string, MemberId> urls_;
};

}  // namespace keelson::tests
