#include "tests/support/raft_cluster.h"

#include <algorithm>

#include "tests/support/raft_text.h"

namespace keelson::tests {

namespace {
constexpr uint64_t kTick = 10;
}  // namespace

RaftCluster::RaftCluster(uint64_t seed, Options options)
    : random_(seed),
      options_(std::move(options)),
      world_{witness_, random_, random_,
             [this](core::Message message) { carry(std::move(message)); },
             [this](MemberId, uint64_t) { ++counts_.reads; }} {
  const bool calm = random_.chance(20);
  weather_ = {.loss = calm ? 0 : random_.below(15),
              .twice = random_.below(10),
              .slow = random_.below(20),
              .save = random_.between(1, 30),
              .hang = random_.below(3),
              .crash = calm ? 2 : random_.between(5, 30),
              .cut = calm ? 2 : random_.between(5, 30)};
  const uint64_t kind = random_.below(20);
  const uint64_t size = kind == 0 ? 1 : kind == 1 ? 5 : kind == 2 ? 7 : 3;
  next_member_ = size + 1;
  for (uint64_t id = 1; id <= size; ++id) add(MemberId(id), bootstrapped_disk(size));
  for (uint64_t id = 1; id <= size; ++id) start(MemberId(id));
  after(kTick, [this] { client(); });
}

void RaftCluster::log(const std::function<std::string()>& line) {
  if (options_.trace) options_.trace(std::to_string(now_) + " " + line());
}

void RaftCluster::after(uint64_t time, std::function<void()> act) {
  events_.push({now_ + time, next_event_++, std::move(act)});
}

void RaftCluster::run_until(uint64_t time) {
  while (witness_.complaint().empty() && !events_.empty() && events_.top().time <= time) {
    const Event event = events_.top();
    events_.pop();
    now_ = event.time;
    ++counts_.steps;
    event.act();
  }
  now_ = std::max(now_, time);
  counts_.committed = witness_.committed().value();
}

// --- members ---

RaftMember& RaftCluster::add(MemberId id, RaftDisk disk) {
  core::Config config;
  config.self = id;
  config.pre_vote = options_.pre_vote;
  config.injected_bug = options_.injected_bug;
  config.append_bytes = 20;  // a handful of entries
  config.flow = {.messages = 4, .bytes = 60};
  auto& member = members_[id];
  member = std::make_unique<RaftMember>(config, std::move(disk), world_);
  return *member;
}

void RaftCluster::start(MemberId id) {
  RaftMember& member = *members_.at(id);
  if (member.up()) return;
  ++lives_[id];
  member.start();
  log([&] { return "starts " + text(member.raft()); });
  attend(member);
  after_in_life(id, random_.between(1, kTick), [this, id](RaftMember&) { tick(id); });
}

void RaftCluster::crash(MemberId id) {
  RaftMember& member = *members_.at(id);
  if (!member.up()) return;
  log([&] { return "dies " + text(member.raft()); });
  member.crash(true);
  ++lives_[id];
  saving_.erase(id);
  applying_.erase(id);
  ++counts_.crashes;
}

void RaftCluster::after_in_life(MemberId id, uint64_t time, std::function<void(RaftMember&)> act) {
  after(time, [this, id, life = lives_[id], act = std::move(act)] {
    if (lives_[id] != life) return;
    RaftMember& member = *members_.at(id);
    act(member);
    attend(member);
  });
}

void RaftCluster::tick(MemberId id) {
  after_in_life(id, kTick, [this, id](RaftMember&) { tick(id); });
  RaftMember& member = *members_.at(id);
  const core::Role before = member.raft().role();
  member.raft().tick();
  member.turn();
  if (member.up() && member.raft().role() != before) ++counts_.elections;
}

void RaftCluster::attend(RaftMember& member) {
  const MemberId id = member.id();
  if (!member.up()) {
    if (!member.fault().empty()) witness_.complain(id, "gives up: " + member.fault());
    return;
  }
  if (member.saving() && saving_.insert(id).second) {
    const bool hangs = random_.below(1000) < weather_.hang;
    after_in_life(id, hangs ? random_.between(100, 400) : random_.between(1, weather_.save),
                  [this, id](RaftMember& saver) {
                    saving_.erase(id);
                    saver.end_save();
                  });
  }
  if (member.applying() && applying_.insert(id).second) {
    after_in_life(id, random_.below(random_.chance(5) ? 100 : 5), [this, id](RaftMember& applier) {
      applying_.erase(id);
      applier.apply(healed_ ? 100 : random_.between(1, 10));
    });
  }
}

std::vector<RaftMember*> RaftCluster::up() {
  std::vector<RaftMember*> out;
  for (auto& [id, member] : members_) {
    if (member->up()) out.push_back(member.get());
  }
  return out;
}

core::Members RaftCluster::latest_members() const {
  return witness_.members_at(witness_.applied());
}

// --- network ---

bool RaftCluster::cut_off(MemberId from, MemberId to) const {
  return cuts_.contains({from, to});
}

void RaftCluster::carry(core::Message message) {
  if (message.type == core::MessageType::kSnapshot) return carry_snapshot(std::move(message));
  if (cut_off(message.from, message.to) || random_.chance(weather_.loss)) {
    log([&] { return "lost " + text(message); });
    if (!random_.chance(30)) return;
    after_in_life(message.from, 1, [to = message.to](RaftMember& sender) {
      sender.raft().report_unreachable(to);
      sender.turn();
    });
    return;
  }
  const auto shared = std::make_shared<core::Message>(std::move(message));
  for (int copies = random_.chance(weather_.twice) ? 2 : 1; copies > 0; --copies) {
    after(random_.chance(weather_.slow) ? random_.between(10, 300) : random_.between(1, 4),
          [this, shared] { deliver(*shared); });
  }
}

void RaftCluster::deliver(const core::Message& message) {
  const auto found = members_.find(message.to);
  if (found == members_.end() || !found->second->up()) return;
  RaftMember& member = *found->second;
  digest_ = (digest_ ^ (now_ + message.index.value() * 8 + message.term.value())) * 0x100000001b3 +
            static_cast<uint64_t>(message.type);
  log([&] { return text(message); });
  member.take(message);
  attend(member);
}

// The store's state travels beside the message, and takes its time.
void RaftCluster::carry_snapshot(core::Message message) {
  const RaftMember& sender = *members_.at(message.from);
  message.snapshot = sender.snapshot();
  const bool lost = cut_off(message.from, message.to) || random_.chance(weather_.loss);
  after_in_life(message.from, random_.between(5, 100), [this, lost, message](RaftMember& from) {
    const auto to = members_.find(message.to);
    const bool arrives = !lost && to != members_.end() && to->second->up();
    if (arrives) deliver(message);
    ++counts_.snapshots;
    from.raft().report_snapshot(message.to, arrives ? message.snapshot->index : Index());
    from.turn();
  });
}

// --- clients and accidents ---

void RaftCluster::client() {
  if (healed_) return;
  after(random_.between(1, 12), [this] { client(); });
  // Half of them go to whoever takes itself for the leader.
  std::vector<RaftMember*> members = up();
  const auto leads = [](RaftMember* member) {
    return member->raft().role() == core::Role::kLeader;
  };
  if (random_.chance(50) && std::ranges::any_of(members, leads))
    std::erase_if(members, std::not_fn(leads));
  if (!members.empty()) use(*members[random_.below(members.size())]);
  accident();
}

void RaftCluster::use(RaftMember& member) {
  core::Raft& raft = member.raft();
  const uint64_t what = random_.below(100);
  if (what < 50) {
    std::vector<core::Entry> entries;
    for (uint64_t n = random_.between(1, 3); n > 0; --n) {
      entries.push_back(text_entry("e" + std::to_string(++next_entry_)));
    }
    propose(member, std::move(entries));
  } else if (what < 80) {
    member.read(++next_read_);
  } else if (what < 87) {
    const uint64_t kept = random_.below(20);
    if (member.applied().value() > kept) member.compact(Index(member.applied().value() - kept));
  } else if (what < 92) {
    change_members(member);
  } else if (what < 94) {
    const std::vector<MemberId>& voters = raft.members().voters();
    if (!voters.empty() && raft.transfer_leadership(voters[random_.below(voters.size())])) {
      ++counts_.transfers;
    }
  } else if (what < 95) {
    raft.campaign();
  }
  member.turn();
  attend(member);
}

void RaftCluster::propose(RaftMember& member, std::vector<core::Entry> entries) {
  log([&] { return "proposes " + text(entries.front()) + " at " + text(member.raft()); });
  member.raft().propose(std::move(entries));
}

void RaftCluster::change_members(RaftMember& member) {
  const core::Members now = latest_members();
  std::vector<core::Entry> change;
  if (!now.learners().empty() && random_.chance(60)) {
    change.push_back(change_entry("add", now.learners().front()));
  } else if (now.voters().size() > 3 || (now.voters().size() > 1 && random_.chance(30))) {
    change.push_back(change_entry("remove", now.voters()[random_.below(now.voters().size())]));
  } else if (next_member_ < 20) {
    change.push_back(change_entry(random_.chance(60) ? "learner" : "add", MemberId(next_member_)));
  }
  if (change.empty()) return;
  ++counts_.changes;
  // A second one at once must do no harm.
  if (random_.chance(20)) change.push_back(change_entry("add", MemberId(next_member_)));
  propose(member, std::move(change));
}

void RaftCluster::accident() {
  // Whoever was added is started at some time.
  const core::Members now = latest_members();
  if (now.contains(MemberId(next_member_)) && random_.chance(10)) {
    add(MemberId(next_member_), RaftDisk());
    start(MemberId(next_member_++));
  }
  if (random_.below(1000) < weather_.crash) {
    const std::vector<RaftMember*> members = up();
    if (members.empty()) return;
    const MemberId id = members[random_.below(members.size())]->id();
    crash(id);
    after(random_.between(1, random_.chance(50) ? 20 : 500), [this, id] { start(id); });
  }
  if (random_.below(1000) < weather_.cut) cut();
}

void RaftCluster::cut() {
  const bool one_way = random_.chance(30);
  const MemberId alone(random_.between(1, next_member_));
  const uint64_t side = random_.chance(70) ? uint64_t{1} << alone.value() : random_.next();
  auto is_there = [&](MemberId id) { return (side >> id.value() & 1) != 0; };
  for (const auto& [from, unused] : members_) {
    for (const auto& [to, unused_too] : members_) {
      if (is_there(from) && !is_there(to)) {
        cuts_.insert({from, to});
        if (!one_way) cuts_.insert({to, from});
      }
    }
  }
  log([&] { return "cut: " + std::to_string(cuts_.size()) + " ways"; });
  after(random_.between(50, 600), [this] { cuts_.clear(); });
}

std::string RaftCluster::suffer(uint64_t ticks) {
  run_until(now_ + ticks * kTick);
  return witness_.complaint();
}

std::string RaftCluster::heal() {
  healed_ = true;
  weather_ = {.loss = 0, .twice = 0, .slow = 0, .save = 5, .hang = 0, .crash = 0, .cut = 0};
  std::string lacks = work_in_part();
  if (!lacks.empty()) return lacks;
  lacks = "nobody serves";
  for (int round = 0; round < 12 && !lacks.empty(); ++round) {
    cuts_.clear();
    const core::Members now = latest_members();
    if (now.contains(MemberId(next_member_))) add(MemberId(next_member_++), RaftDisk());
    for (auto& [id, member] : members_) start(id);
    const Index committed = witness_.committed();
    const uint64_t reads = counts_.reads;
    for (RaftMember* member : up()) {
      if (now.contains(member->id())) try_out(*member);
    }
    run_until(now_ + 20 * kTick);
    if (!witness_.complaint().empty()) break;
    lacks = converged();
    if (lacks.empty() && witness_.committed() == committed) lacks = "nothing is committed";
    if (lacks.empty() && counts_.reads < reads + now.voters().size()) lacks = "reads hang";
  }
  return witness_.complaint().empty() ? lacks : witness_.complaint();
}

void RaftCluster::try_out(RaftMember& member) {
  member.read(++next_read_);
  propose(member, {text_entry("healed")});
  member.turn();
  attend(member);
}

// A quorum that is up and hears each other has to work, whatever ways to and from the others are
// cut for good. It may be led by one of those.
std::string RaftCluster::work_in_part() {
  const core::Members now = latest_members();
  std::set<MemberId> part;
  for (MemberId id : now.voters()) {
    const auto member = members_.find(id);
    const bool fit =
        member != members_.end() && member->second->up() && member->second->raft().members() == now;
    if (fit && part.size() < now.quorum()) part.insert(id);
  }
  if (part.size() < now.quorum()) return "";
  cuts_.clear();
  for (const auto& [from, unused] : members_) {
    for (const auto& [to, unused_too] : members_) {
      const bool inside = part.contains(from) && part.contains(to);
      if (!inside && random_.chance(60)) cuts_.insert({from, to});
    }
  }
  int worked = 0;
  for (int round = 0; round < 15 && worked < 2; ++round) {
    const Index committed = witness_.committed();
    for (MemberId id : part) try_out(*members_.at(id));
    run_until(now_ + 20 * kTick);
    if (!witness_.complaint().empty()) return witness_.complaint();
    if (latest_members() != now) return "";
    if (witness_.committed() > committed) ++worked;
  }
  return worked == 2 ? "" : "a quorum is connected, and nothing is committed";
}

std::string RaftCluster::converged() {
  const core::Members now = latest_members();
  for (auto& [id, member] : members_) {
    if (now.contains(id)) {
      if (member->applied() == witness_.committed()) continue;
      return "it does not catch up: " + text(member->raft());
    }
  }
  return "";
}

}  // namespace keelson::tests
