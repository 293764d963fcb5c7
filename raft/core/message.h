// The messages that members exchange. Value types; message_codec.h encodes them.
//
// Fields and type numbers are those of etcd's raftpb, without its local message types.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "api/base/ids.h"
#include "raft/core/types.h"

namespace keelson::core {

enum class MessageType : uint8_t {
  kNone = 0,  // an unknown type, or one that a peer must not send
  kPropose = 2,
  kAppend = 3,
  kAppendResponse = 4,
  kVote = 5,
  kVoteResponse = 6,
  kSnapshot = 7,
  kHeartbeat = 8,
  kHeartbeatResponse = 9,
  kTimeoutNow = 14,
  kReadIndex = 15,
  kReadIndexResponse = 16,
  kPreVote = 17,
  kPreVoteResponse = 18,
};

// Describes the store after applying entry `index`. The data is sent alongside the message.
struct Snapshot {
  Index index;
  Term term;
  ConfState members;
  // The membership as v2 store JSON, which etcd before 3.8 requires.
  std::string data;
  friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

// The fields that each type uses:
//
//   kAppend             log_term and index of the entry before `entries`; commit
//   kAppendResponse     index, up to which the logs match; or reject, the rejected index, and
//                       reject_hint and log_term (the last position that may match)
//   kVote, kPreVote     log_term and index of the sender's last entry; context
//   their responses     reject
//   kHeartbeat          commit; context, which the response echoes exactly
//   kSnapshot           snapshot
//   kPropose            entries with data only; no term; log_term, see is_term_bound()
//   kReadIndex          one entry, whose data is the sender's request ID; no term, but
//                       the sender's in log_term, which etcd neither sets nor reads
//   kReadIndexResponse  the same entry; index, the read index
struct Message {
  MessageType type = MessageType::kNone;
  MemberId to, from;
  Term term;
  Term log_term;
  Index index;
  std::vector<Entry> entries;
  Index commit;
  bool reject = false;
  Index reject_hint;
  std::string context;
  std::optional<Snapshot> snapshot;
  friend bool operator==(const Message&, const Message&) = default;
};

// Returns a message with only its type and recipient set.
inline Message make_message(MessageType type, MemberId to) {
  Message message;
  message.type = type;
  message.to = to;
  return message;
}

// Whether this is a proposal that only the leader of `log_term` may append, and nobody may forward.
// Its sender can then tell when it is lost. etcd and releases before 0.5 must never receive one.
inline bool is_term_bound(const Message& message) {
  return message.type == MessageType::kPropose && message.log_term != Term();
}

// Appends `message`, or merges it into an acknowledgement at the end, since the higher index
// implies the lower.
inline void append_or_merge(std::vector<Message>& queue, Message message) {
  const auto acknowledges = [&message](const Message& each) {
    return each.type == MessageType::kAppendResponse && !each.reject && each.to == message.to &&
           each.term == message.term;
  };
  if (queue.empty() || !acknowledges(queue.back()) || !acknowledges(message))
    return queue.push_back(std::move(message));
  queue.back().index = std::max(queue.back().index, message.index);
}

// The `context` of a kVote during a leadership transfer: members vote even if the leader is active.
inline constexpr char kTransferContext[] = "CampaignTransfer";

// Whether this is the pre-vote of a trial election; see trial.cc.
inline bool is_trial_request(const Message& message) {
  return message.type == MessageType::kPreVote && message.context == kTransferContext;
}

inline uint64_t data_bytes(std::span<const Entry> entries) {
  uint64_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.data.size();
  return bytes;
}

}  // namespace keelson::core
