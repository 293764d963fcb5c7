#include "tests/support/raft_script.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "tests/support/raft_text.h"

namespace keelson::tests {

namespace {
// Every election timeout is the shortest.
class Shortest final : public base::Random {
 public:
  uint64_t next() override { return 0; }
};

uint64_t script_number(std::istringstream& words, uint64_t otherwise = 0) {
  uint64_t out = 0;
  return words >> out ? out : otherwise;
}

// `word` is a type, or sender and receiver, of which either may be left out.
bool fits(const core::Message& message, const std::string& word) {
  const size_t arrow = word.find('>');
  if (arrow == std::string::npos) return name(message.type) == word;
  const std::string from = word.substr(0, arrow), to = word.substr(arrow + 1);
  return (from.empty() || std::stoull(from) == message.from.value()) &&
         (to.empty() || std::stoull(to) == message.to.value());
}

std::string script_text(const core::Progress& peer) {
  static constexpr const char* kStates[] = {"probe", "replicate", "snapshot"};
  return std::string(kStates[static_cast<size_t>(peer.state())]) + " match " +
         std::to_string(peer.match().value()) + " next " + std::to_string(peer.next().value());
}
}  // namespace

RaftScript::RaftScript()
    : timeouts_(std::make_unique<Shortest>()),
      world_{witness_, random_, *timeouts_,
             [this](core::Message message) { send(std::move(message)); },
             [this](MemberId member, uint64_t id) {
               out_ +=
                   std::to_string(member.value()) + ": read " + std::to_string(id) + " is done\n";
             }} {}

std::string RaftScript::run(const std::string& command) {
  out_.clear();
  Words words(command);
  std::string verb;
  words >> verb;
  quiet_ = verb == "quietly";
  if (quiet_) words >> verb;
  act(verb, words);
  if (quiet_) out_.clear();
  if (!complaint().empty()) out_ += "broken: " + complaint() + "\n";
  return out_;
}

void RaftScript::act(const std::string& verb, Words& words) {
  if (verb == "limits" || verb == "members" || verb == "add" || verb == "log" || verb == "term") {
    set_the_scene(verb, words);
  } else if (verb == "show") {
    show();
  } else if (verb == "deliver" || verb == "deliver-back") {
    std::deque<core::Message> messages = take(words);
    if (verb == "deliver-back") std::ranges::reverse(messages);
    for (const core::Message& message : messages) deliver(message);
  } else if (verb == "deliver-one") {
    std::deque<core::Message> messages = take(words);
    wire_.insert(wire_.begin(), messages.begin() + 1, messages.end());
    deliver(messages.front());
  } else if (verb == "drop") {
    for (const core::Message& message : take(words)) lose(message);
  } else if (verb == "settle") {
    for (int most = 10'000; !wire_.empty() && most > 0; --most) {
      const core::Message message = std::move(wire_.front());
      wire_.pop_front();
      deliver(message);
    }
  } else if (!ask(verb, words) && !fate(verb, words)) {
    out_ += "no such command: " + verb + "\n";
  }
}

void RaftScript::set_the_scene(const std::string& verb, Words& words) {
  quiet_ = true;
  if (verb == "limits") {
    config_.flow.messages = static_cast<uint32_t>(script_number(words));
    config_.flow.bytes = script_number(words);
    config_.append_bytes = script_number(words);
  } else if (verb == "members") {
    const uint64_t count = script_number(words);
    for (uint64_t id = 1; id <= count; ++id) place(MemberId(id), bootstrapped_disk(count));
  } else if (verb == "add") {
    place(MemberId(script_number(words)), {});
  } else {
    const MemberId id(script_number(words));
    RaftDisk disk = members_.at(id)->disk();
    if (verb == "term") disk.state.term = Term(script_number(words));
    for (uint64_t term = script_number(words); term != 0; term = script_number(words)) {
      core::Entry entry = text_entry("term" + std::to_string(term));
      entry.term = disk.state.term = Term(term);
      entry.index = disk.last().index.next();
      disk.entries.push_back(std::move(entry));
    }
    place(id, std::move(disk));
  }
}

void RaftScript::place(MemberId id, RaftDisk disk) {
  config_.self = id;
  members_[id] = std::make_unique<RaftMember>(config_, std::move(disk), world_);
  members_[id]->start();
  work(*members_[id]);
}

RaftMember& RaftScript::member(Words& words) {
  const auto found = members_.find(MemberId(script_number(words)));
  KEELSON_CHECK(found != members_.end(), "a case names a member that it does not have");
  return *found->second;
}

bool RaftScript::ask(const std::string& verb, Words& words) {
  static const std::set<std::string> kVerbs = {"tick",  "campaign", "propose", "change",
                                               "read",  "transfer", "compact", "unreachable",
                                               "trial", "won"};
  if (!kVerbs.contains(verb)) return false;
  RaftMember& asked = member(words);
  core::Raft& raft = asked.raft();
  if (verb == "tick") {
    for (uint64_t times = script_number(words, 1); times > 0; --times) {
      raft.tick();
      work(asked);
    }
    return true;
  }
  if (verb == "campaign") raft.campaign();
  if (verb == "propose" || verb == "change") {
    std::vector<core::Entry> entries;
    for (std::string word; words >> word;) {
      entries.push_back(verb == "change" ? change_entry(word, MemberId(script_number(words)))
                                         : text_entry(word));
    }
    using Outcome = core::ProposeResult::Outcome;
    const Outcome outcome = raft.propose(std::move(entries)).outcome;
    if (outcome != Outcome::kAppended)
      out_ += outcome == Outcome::kDropped ? "refused\n" : "forwarded\n";
  }
  if (verb == "read") asked.read(script_number(words));
  if (verb == "transfer" && !raft.transfer_leadership(MemberId(script_number(words))))
    out_ += "refused\n";
  if (verb == "trial" && !raft.run_trial()) out_ += "refused\n";
  if (verb == "won") out_ += raft.won_trial() ? "won\n" : "not won\n";
  if (verb == "compact") asked.compact(Index(script_number(words)));
  if (verb == "unreachable") raft.report_unreachable(MemberId(script_number(words)));
  work(asked);
  return true;
}

bool RaftScript::fate(const std::string& verb, Words& words) {
  static const std::set<std::string> kVerbs = {"crash", "start", "slow", "fast", "save", "apply"};
  if (!kVerbs.contains(verb)) return false;
  RaftMember& struck = member(words);
  std::string what;
  if (verb == "crash") {
    struck.crash(false);
    shown_.erase(struck.id());
    return true;
  }
  if (verb == "start") struck.start();
  if (verb == "slow" && words >> what) {
    (what == "disk" ? slow_disks_ : slow_stores_).insert(struck.id());
  }
  if (verb == "fast") {
    slow_disks_.erase(struck.id());
    slow_stores_.erase(struck.id());
  }
  if (verb == "save" && struck.saving()) struck.end_save();
  if (verb == "apply") struck.apply(script_number(words, 1));
  work(struck);
  return true;
}

void RaftScript::work(RaftMember& worker) {
  const MemberId id = worker.id();
  if (worker.up()) worker.turn();
  while (worker.up() && complaint().empty()) {
    if (worker.saving() && !slow_disks_.contains(id)) {
      worker.end_save();
    } else if (worker.applying() && !slow_stores_.contains(id)) {
      worker.apply(UINT64_MAX);
    } else {
      break;
    }
  }
  const std::string now = worker.up() ? tests::text(worker.raft())
                                      : std::to_string(id.value()) + " gives up: " + worker.fault();
  if (now != shown_[id]) out_ += now + "\n";
  shown_[id] = now;
}

void RaftScript::send(core::Message message) {
  if (message.type == core::MessageType::kSnapshot) {
    message.snapshot = members_.at(message.from)->snapshot();
  }
  out_ += tests::text(message) + "\n";
  wire_.push_back(std::move(message));
}

void RaftScript::deliver(const core::Message& message) {
  const auto to = members_.find(message.to);
  if (to == members_.end() || !to->second->up()) return lose(message);
  to->second->take(message);
  work(*to->second);
  if (message.type != core::MessageType::kSnapshot) return;
  RaftMember& from = *members_.at(message.from);
  from.raft().report_snapshot(message.to, message.snapshot->index);
  work(from);
}

void RaftScript::lose(const core::Message& message) {
  if (message.type != core::MessageType::kSnapshot) return;
  RaftMember& from = *members_.at(message.from);
  from.raft().report_snapshot(message.to, Index());
  work(from);
}

std::deque<core::Message> RaftScript::take(Words& words) {
  Filter filter;
  for (std::string word; words >> word;) filter.push_back(word);
  std::deque<core::Message> taken, left;
  for (core::Message& message : wire_) {
    const bool wanted =
        std::ranges::all_of(filter, [&](const std::string& word) { return fits(message, word); });
    (wanted ? taken : left).push_back(std::move(message));
  }
  wire_ = std::move(left);
  return taken;
}

void RaftScript::show() {
  for (const auto& [id, member] : members_) {
    out_ += member->up() ? tests::text(member->raft()) : std::to_string(id.value()) + ": down";
    if (member->up()) out_ += ", " + tests::text(member->raft().members().state());
    out_ += "\n";
    for (const auto& [other, unused] : members_) {
      const core::Progress* peer = member->up() ? member->raft().progress(other) : nullptr;
      if (peer != nullptr)
        out_ += "  " + std::to_string(other.value()) + " " + script_text(*peer) + "\n";
    }
  }
}

}  // namespace keelson::tests
