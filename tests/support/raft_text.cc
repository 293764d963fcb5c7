#include "tests/support/raft_text.h"

#include "api/base/bytes.h"
#include "raft/core/codec.h"

namespace keelson::tests {

using core::MessageType;

namespace {
template <class Id>
std::string number(Id id) {
  return std::to_string(id.value());
}

std::string list(const std::vector<uint64_t>& ids) {
  std::string out;
  for (uint64_t id : ids) out += (out.empty() ? "" : " ") + std::to_string(id);
  return out;
}

std::string entries(const core::Message& message) {
  std::string out;
  for (const core::Entry& entry : message.entries) out += (out.empty() ? "" : ", ") + text(entry);
  return " [" + out + "]";
}

std::string context(const core::Message& message) {
  const std::string& bytes = message.context;
  if (bytes.empty()) return "";
  if (bytes.size() != 8) return " " + bytes;
  return " read " + std::to_string(base::load_le64(bytes.data()));
}

std::string read_id(const core::Message& message) {
  return " id " + std::to_string(base::load_be64(message.entries.front().data.data()));
}

// What the type uses, behind sender, receiver, type and term.
std::string fields(const core::Message& message) {
  const core::Position at{message.index, message.log_term};
  switch (message.type) {
    case MessageType::kPropose:
      return entries(message);
    case MessageType::kAppend:
      return " after " + text(at) + entries(message) + " commit " + number(message.commit);
    case MessageType::kAppendResponse:
      if (!message.reject) return " has " + number(message.index);
      return " refuses " + number(message.index) + ", maybe " +
             text(core::Position{message.reject_hint, message.log_term});
    case MessageType::kVote:
    case MessageType::kPreVote:
      return " last " + text(at) + context(message);
    case MessageType::kVoteResponse:
    case MessageType::kPreVoteResponse:
      return message.reject ? " no" : " yes";
    case MessageType::kSnapshot:
      if (!message.snapshot) return "";
      return " " + text(core::Position{message.snapshot->index, message.snapshot->term}) + " " +
             text(message.snapshot->members);
    case MessageType::kHeartbeat:
      return " commit " + number(message.commit) + context(message);
    case MessageType::kHeartbeatResponse:
      return context(message);
    case MessageType::kReadIndex:
      return read_id(message);
    case MessageType::kReadIndexResponse:
      return read_id(message) + " at " + number(message.index);
    case MessageType::kTimeoutNow:
    case MessageType::kNone:
      return "";
  }
  return "";
}
}  // namespace

std::string name(MessageType type) {
  static constexpr const char* kNames[] = {"None",
                                           "",
                                           "Propose",
                                           "Append",
                                           "AppendReply",
                                           "Vote",
                                           "VoteReply",
                                           "Snapshot",
                                           "Heartbeat",
                                           "HeartbeatReply",
                                           "",
                                           "",
                                           "",
                                           "",
                                           "TimeoutNow",
                                           "Read",
                                           "ReadReply",
                                           "PreVote",
                                           "PreVoteReply"};
  return kNames[static_cast<size_t>(type)];
}

std::string text(const core::Position& position) {
  return number(position.index) + "@" + number(position.term);
}

std::string text(const core::Entry& entry) {
  std::string out = entry.index == Index() ? "" : text(core::Position{entry.index, entry.term});
  if (entry.type == core::EntryType::kNormal) {
    return entry.data.empty() ? out : out + (out.empty() ? "" : " ") + std::string(entry.data);
  }
  core::ConfChange change;
  core::decode(entry.data, change);
  const char* what = change.type == core::ConfChangeType::kRemoveNode       ? "remove "
                     : change.type == core::ConfChangeType::kAddLearnerNode ? "learner "
                                                                            : "add ";
  return out + (out.empty() ? "" : " ") + what + number(change.node);
}

std::string text(const core::ConfState& members) {
  std::string out = "voters " + list(members.voters);
  return members.learners.empty() ? out : out + " learners " + list(members.learners);
}

std::string text(const core::Message& message) {
  std::string out = number(message.from) + ">" + number(message.to) + " " + name(message.type);
  if (message.term != Term()) out += " term " + number(message.term);
  return out + fields(message);
}

std::string text(const core::Raft& raft) {
  static constexpr const char* kRoles[] = {"follower", "pre-candidate", "candidate", "leader"};
  std::string out = number(raft.config().self) + ": " + kRoles[static_cast<size_t>(raft.role())];
  if (raft.role() == core::Role::kFollower && raft.leader() != MemberId()) {
    out += " of " + number(raft.leader());
  }
  out += " term " + number(raft.term()) + " last " + text(raft.log().last());
  if (raft.saved_index() != raft.log().last().index) out += " saved " + number(raft.saved_index());
  out += " commit " + number(raft.commit());
  if (raft.applied_index() != raft.commit()) out += " applied " + number(raft.applied_index());
  return out;
}

}  // namespace keelson::tests
