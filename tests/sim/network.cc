#include "tests/sim/network.h"

#include <algorithm>

#include "tests/sim/machine.h"

namespace keelson::sim {

class Network::Side final : public node::Network {
 public:
  Side(sim::Network& all, Machine& on, MemberId id, node::Inbound& into)
      : machine(on), self(id), inbound(into), all_(all) {
    all_.sides_[self] = this;
  }
  ~Side() override {
    all_.sides_.erase(self);
    all_.break_off(self);
  }

  void set_member(MemberId member, std::vector<std::string>) override { members.insert(member); }
  void remove_member(MemberId member) override { removed.insert(member); }
  void send(std::vector<core::Message> messages) override {
    for (core::Message& message : messages) {
      machine.promises(message);
      if (!removed.contains(message.to)) all_.carry(*this, {self, std::move(message), {}});
    }
  }
  void send_snapshot(node::OutgoingSnapshot snapshot) override {
    const auto body = std::make_shared<Body>(std::move(snapshot.write));
    bodies.insert(body);
    all_.carry(*this, {self, std::move(snapshot.message), body});
  }
  void cancel_snapshots() override {
    for (const std::shared_ptr<Body>& body : bodies) *body = [](node::BodySink&) { return false; };
  }
  std::optional<base::MonotonicTime> active_since(MemberId member) override {
    const auto found = connected_since.find(member);
    return found == connected_since.end() ? std::nullopt : std::optional(found->second);
  }
  // Every fourth machine forwards its proposals as an earlier release does.
  bool accepts_term_bound(MemberId) override { return machine.number() % 4 != 0; }
  void ask_about_disk(const std::vector<std::string>& urls,
                      base::Done<absl::StatusOr<node::DiskReport>> done) override {
    Side* peer = at(urls);
    if (peer == nullptr) return std::move(done)(absl::UnavailableError("unreachable"));
    std::move(done)(peer->inbound.disk_report());
  }
  void ask_for_state(const std::vector<std::string>& urls, Index at_least,
                     base::Done<absl::Status> done) override {
    Side* peer = at(urls);
    if (peer == nullptr) return std::move(done)(absl::UnavailableError("unreachable"));
    // The response may find this process ended.
    const auto respond =
        [&asker = machine, life = machine.life(),
         done = std::make_shared<base::Done<absl::Status>>(std::move(done))](absl::Status status) {
          if (asker.up() && asker.life() == life) std::move (*done)(std::move(status));
        };
    peer->machine.arrive([peer, id = self, at_least, respond] {
      peer->inbound.on_state_wanted(id, at_least, respond);
    });
  }
  void ask_for_trial(const std::vector<std::string>& urls, Term term, base::Duration timeout,
                     base::Done<absl::Status> done) override {
    Side* peer = at(urls);
    if (peer == nullptr) return std::move(done)(absl::UnavailableError("unreachable"));
    // Every third machine is of an earlier release.
    if (peer->machine.number() % 3 == 0)
      return std::move(done)(absl::UnimplementedError("an earlier release"));
    const auto respond =
        [&asker = machine, life = machine.life(),
         done = std::make_shared<base::Done<absl::Status>>(std::move(done))](absl::Status status) {
          if (!asker.up() || asker.life() != life || *done == nullptr) return;
          std::exchange(*done, nullptr)(std::move(status));
        };
    all_.time_.after(timeout, [&asker = machine, respond] {
      asker.arrive([respond] { respond(absl::DeadlineExceededError("no response")); });
    });
    all_.deliver(machine, peer->self, [&all = all_, asker = self, term, respond](Machine& there) {
      all.sides_.at(there.id())
          ->inbound.on_trial_wanted(
              term, [&all, &there, asker, respond](const absl::Status& outcome) {
                all.deliver(there, asker, [respond, outcome](Machine&) { respond(outcome); });
              });
    });
  }

  Machine& machine;
  const MemberId self;
  node::Inbound& inbound;
  std::set<MemberId> members, removed;
  std::map<MemberId, base::MonotonicTime> connected_since;
  // Of the snapshots that are on their way: the state that they are read from is pinned, until it
  // is known what became of them, or the process ends.
  std::set<std::shared_ptr<Body>> bodies;

 private:
  Side* at(const std::vector<std::string>& urls) const {
    for (const auto& [id, side] : all_.sides_) {
      const std::string url = "http://m" + std::to_string(side->machine.number()) + ":2380";
      const bool has_url = urls.front() == url || urls.front() == url_of_added_member(id);
      if (has_url && all_.reaches(self, id) && all_.reaches(id, self)) return side;
    }
    return nullptr;
  }

  sim::Network& all_;
};

namespace {
class Into final : public node::BodySink {
 public:
  explicit Into(node::IncomingSnapshot& intake) : intake_(intake) {}
  bool write(std::string_view piece) override { return intake_.write(piece); }

 private:
  node::IncomingSnapshot& intake_;
};
}  // namespace

Network::Network(Timeline& time, Trace& trace, uint64_t seed)
    : time_(time), trace_(trace), random_(seed) {
  dial();
}

// Members keep asking each other for streams, and who was removed is told so.
void Network::dial() {
  time_.after(std::chrono::seconds(1), [this] {
    std::vector<std::pair<MemberId, MemberId>> calls;
    for (const auto& [from, side] : sides_) {
      for (const MemberId to : side->members) {
        calls.emplace_back(from, to);
        side->connected_since.emplace(to, side->machine.clock.now());
        if (!reaches(from, to) || !reaches(to, from)) side->connected_since.erase(to);
      }
    }
    for (const auto& [from, to] : calls) {
      if (const Side* called = reached(from, to); called != nullptr) answer_stranger(from, *called);
    }
    dial();
  });
}

bool Network::knows_others(MemberId member) const {
  const auto side = sides_.find(member);
  return side != sides_.end() && !side->second->members.empty();
}

// False: it is none.
bool Network::answer_stranger(MemberId from, const Side& called) {
  if (!called.removed.contains(from)) return false;
  if (Side* side = reached(called.self, from)) {
    side->machine.arrive([side] { side->inbound.on_removed(); });
  }
  return true;
}

std::unique_ptr<node::Network> Network::connect(Machine& machine, MemberId self,
                                                node::Inbound& inbound) {
  return std::make_unique<Side>(*this, machine, self, inbound);
}

// Who had a connection to a process hears that it has ended.
void Network::break_off(MemberId gone) {
  for (const auto& each : sides_) {
    time_.after(latency(gone, each.first), [this, gone, id = each.first] {
      Side* there = reached(gone, id);
      if (there == nullptr) return;
      there->machine.arrive([there, gone] { there->inbound.on_unreachable(gone); });
    });
  }
}

void Network::heal() {
  cuts_.clear();
  clogs_.clear();
  weather = {};
}

base::Duration Network::latency(MemberId from, MemberId to) {
  const auto typical = static_cast<uint64_t>(weather.latency.count());
  base::Duration out(random_.between(typical / 2, typical * 2));
  if (random_.chance(weather.late)) out *= random_.between(2, 200);
  const auto clogged = clogs_.find({from, to});
  if (clogged == clogs_.end()) return out;
  return out + std::max(base::Duration(0), clogged->second - time_.now());
}

void Network::carry(Side& from, Parcel parcel) {
  const MemberId to = parcel.message.to;
  const bool snapshot = parcel.message.type == core::MessageType::kSnapshot;
  if (random_.chance(weather.lost) && !snapshot) return;
  const bool once = snapshot || parcel.message.type == core::MessageType::kPropose;
  if (random_.chance(weather.twice) && !once) {
    from.machine.send(latency(from.self, to),
                      [this, copy = parcel]() mutable { arrive(std::move(copy)); });
  }
  from.machine.send(latency(from.self, to), [this, snapshot, parcel = std::move(parcel)]() mutable {
    snapshot ? arrive_snapshot(std::move(parcel)) : arrive(std::move(parcel));
  });
}

void Network::deliver(Machine& from, MemberId to, std::function<void(Machine&)> act) {
  if (random_.chance(weather.lost)) return;
  from.send(latency(from.id(), to), [this, id = from.id(), to, act = std::move(act)] {
    if (Side* side = reached(id, to)) side->machine.arrive([side, act] { act(side->machine); });
  });
}

Network::Side* Network::reached(MemberId from, MemberId to) {
  const auto side = sides_.find(to);
  return side == sides_.end() || cuts_.contains({from, to}) ? nullptr : side->second;
}

void Network::arrive(Parcel parcel) {
  const core::Message& message = parcel.message;
  Side* to = reached(parcel.from, message.to);
  if (to == nullptr || answer_stranger(parcel.from, *to)) return;
  trace_.note("message", {static_cast<int64_t>(message.type), to->machine.number(),
                          static_cast<int64_t>(message.term.value()),
                          static_cast<int64_t>(message.index.value()),
                          static_cast<int64_t>(message.entries.size())});
  to->machine.arrive([to, message = std::move(parcel.message)]() mutable {
    to->inbound.on_message(std::move(message));
  });
}

// The sender is told what became of it, whatever happens: its connection ends with the receiver.
void Network::arrive_snapshot(Parcel parcel) {
  const auto tell = [this, from = parcel.from, to = parcel.message.to,
                     index = parcel.message.snapshot->index, body = parcel.body](bool whole) {
    const auto sender = sides_.find(from);
    if (sender == sides_.end()) return;
    Side* side = sender->second;
    if (side->bodies.erase(body.lock()) == 0) return;  // of an earlier life
    side->machine.arrive([=] { side->inbound.on_snapshot_sent(to, index, whole); });
  };
  Side* side = reached(parcel.from, parcel.message.to);
  if (side == nullptr || random_.chance(weather.lost)) return tell(false);
  const auto take = [this, side, tell, parcel = std::move(parcel)]() mutable {
    std::unique_ptr<node::IncomingSnapshot> intake =
        side->inbound.on_snapshot(std::move(parcel.message));
    if (intake == nullptr) return tell(false);
    Into into(*intake);
    bool whole = false;
    const std::shared_ptr<Body> body = parcel.body.lock();
    const Body write = body != nullptr ? *body : nullptr;  // the sender may cancel it meanwhile
    if (write != nullptr && write(into)) {
      intake->finish([&](const absl::Status& status) { whole = status.ok(); });
    }
    intake.reset();
    snapshots_ += whole ? 1 : 0;
    trace_.note("snapshot", {side->machine.number(), whole});
    tell(whole);
  };
  side->machine.arrive(take, [tell] { tell(false); });
}

}  // namespace keelson::sim
