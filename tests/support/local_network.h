// A network between logs of one test, without sockets: what is sent lies there until deliver() is
// called. Members can be cut off.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/node/network.h"

namespace keelson::tests {

// One thread. Outlives the networks that it gives.
class LocalNetwork {
 public:
  // One member's side, until it is destroyed. Strangers are answered, as by raft/peer.
  // Only a member with a `url` is found by requests outside Raft.
  std::unique_ptr<node::Network> connect(MemberId self, node::Inbound& inbound,
                                         const std::string& url = "") {
    inbound_[self] = &inbound;
    urls_[url] = self;
    return std::make_unique<Side>(*this, self);
  }
  // What this member says and is told is lost from now on, or no more.
  void cut_off(MemberId member, bool on) {
    if (on) {
      cut_off_.insert(member);
    } else {
      cut_off_.erase(member);
    }
  }
  // Likewise for the link between two members.
  void cut_link(MemberId a, MemberId b) { cut_links_.insert(std::minmax(a, b)); }
  // It runs no trial elections, like etcd.
  void make_older(MemberId member) { older_.insert(member); }
  // Everything that lies there now, in its order. False: that was nothing.
  bool deliver() {
    std::deque<Parcel> now = std::exchange(under_way_, {});
    for (Parcel& parcel : now) {
      if (parcel.body && holds_snapshots_ && !parcel.released) {
        held_.push_back(std::move(parcel));
      } else {
        deliver(parcel);
      }
    }
    return !now.empty();
  }
  int snapshots() const { return snapshots_; }  // that came whole
  int failed_snapshots() const { return failed_snapshots_; }
  // The next ones do not arrive.
  void lose_snapshots(int count) { lost_snapshots_ = count; }
  // While set, snapshots stay in transfer.
  void hold_snapshots(bool on) {
    holds_snapshots_ = on;
    for (Parcel& parcel : std::exchange(held_, {})) under_way_.push_back(std::move(parcel));
  }
  // Lets only those arrive that are held for this member.
  void release_snapshots_to(MemberId member) {
    for (Parcel& parcel : held_) parcel.released = parcel.message.to == member;
    hold_snapshots(holds_snapshots_);
  }
  size_t held_snapshots() const { return held_.size(); }
  // If set, it sees each message that would arrive, and returns false to drop it.
  std::function<bool(const core::Message&)> filter;

 private:
  struct Parcel {
    MemberId from;
    core::Message message;
    std::function<bool(node::BodySink&)> body;  // of a snapshot
    bool released = false;                      // hold_snapshots() no longer applies to it
  };
  class Side final : public node::Network {
   public:
    Side(LocalNetwork& all, MemberId self) : all_(all), self_(self) {}
    ~Side() override {
      all_.inbound_.erase(self_);
      const auto is_own = [this](const Parcel& parcel) { return is_own_snapshot(parcel); };
      std::erase_if(all_.under_way_, is_own);
      std::erase_if(all_.held_, is_own);
    }
    bool is_own_snapshot(const Parcel& parcel) const {
      return parcel.from == self_ && parcel.body != nullptr;
    }
    void set_member(MemberId, std::vector<std::string>) override {}
    void remove_member(MemberId member) override { removed_.insert(member); }
    void send(std::vector<core::Message> messages) override {
      for (core::Message& message : messages) {
        if (!removed_.contains(message.to)) {
          all_.under_way_.push_back({self_, std::move(message), {}});
        }
      }
    }
    void send_snapshot(node::OutgoingSnapshot snapshot) override {
      all_.under_way_.push_back({self_, std::move(snapshot.message), std::move(snapshot.write)});
    }
    void cancel_snapshots() override {
      all_.hold_snapshots(all_.holds_snapshots_);  // all are under way until the next deliver()
      for (Parcel& parcel : all_.under_way_) {
        if (!is_own_snapshot(parcel)) continue;
        parcel.body = [](node::BodySink&) { return false; };
        parcel.released = true;
      }
    }
    std::optional<base::MonotonicTime> active_since(MemberId member) override {
      if (!all_.reaches(member, self_)) return std::nullopt;
      return base::MonotonicTime();  // ever since
    }
    void ask_about_disk(const std::vector<std::string>& urls,
                        base::Done<absl::StatusOr<node::DiskReport>> done) override {
      node::Inbound* peer = all_.at(self_, urls);
      if (peer == nullptr) return std::move(done)(absl::UnavailableError("unreachable"));
      std::move(done)(peer->disk_report());
    }
    void ask_for_state(const std::vector<std::string>& urls, Index at_least,
                       base::Done<absl::Status> done) override {
      node::Inbound* peer = all_.at(self_, urls);
      if (peer == nullptr) return std::move(done)(absl::UnavailableError("unreachable"));
      peer->on_state_wanted(self_, at_least, std::move(done));
    }
    void ask_for_trial(const std::vector<std::string>& urls, Term term, base::Duration,
                       base::Done<absl::Status> done) override {
      node::Inbound* peer = all_.at(self_, urls);
      if (peer == nullptr) return std::move(done)(absl::UnavailableError("unreachable"));
      if (all_.older_.contains(all_.urls_.at(urls.front())))
        return std::move(done)(absl::UnimplementedError("an earlier release"));
      // The answer may come after this side's end.
      peer->on_trial_wanted(term, [alive = std::weak_ptr(alive_),
                                   done = std::move(done)](const absl::Status& outcome) mutable {
        if (!alive.expired()) std::move(done)(outcome);
      });
    }

   private:
    const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
    LocalNetwork& all_;
    const MemberId self_;
    std::set<MemberId> removed_;
  };
  class Into final : public node::BodySink {
   public:
    explicit Into(node::IncomingSnapshot& intake) : intake_(intake) {}
    bool write(std::string_view piece) override { return intake_.write(piece); }

   private:
    node::IncomingSnapshot& intake_;
  };

  bool reaches(MemberId from, MemberId to) const {
    if (cut_links_.contains(std::minmax(from, to))) return false;
    return !cut_off_.contains(from) && !cut_off_.contains(to) && inbound_.contains(to);
  }
  node::Inbound* at(MemberId from, const std::vector<std::string>& urls) {
    const auto found = urls_.find(urls.front());
    return found != urls_.end() && reaches(from, found->second) ? inbound_[found->second] : nullptr;
  }
  void deliver(Parcel& parcel) {
    const MemberId to = parcel.message.to;
    const bool arrives = reaches(parcel.from, to);
    if (!parcel.body) {
      if (arrives && (!filter || filter(parcel.message)))
        inbound_[to]->on_message(std::move(parcel.message));
      return;
    }
    const Index index = parcel.message.snapshot->index;
    bool whole = false;
    if (lost_snapshots_ > 0) {
      --lost_snapshots_;
    } else if (arrives) {
      std::unique_ptr<node::IncomingSnapshot> intake =
          inbound_[to]->on_snapshot(std::move(parcel.message));
      if (intake != nullptr) {
        Into into(*intake);
        if (parcel.body(into))
          intake->finish([&](const absl::Status& status) { whole = status.ok(); });
      }
    }
    ++(whole ? snapshots_ : failed_snapshots_);
    if (inbound_.contains(parcel.from)) inbound_[parcel.from]->on_snapshot_sent(to, index, whole);
  }

  std::map<MemberId, node::Inbound*> inbound_;
  std::map<std::string, MemberId> urls_;
  std::set<MemberId> cut_off_, older_;
  std::set<std::pair<MemberId, MemberId>> cut_links_;
  std::deque<Parcel> under_way_, held_;
  bool holds_snapshots_ = false;
  int snapshots_ = 0, failed_snapshots_ = 0, lost_snapshots_ = 0;
};

}  // namespace keelson::tests
