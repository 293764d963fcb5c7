// Log entries and Raft's persistent state. Value types.
//
// Field names and meanings are those of etcd's raftpb (proto2); codec.h encodes them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/ids.h"

namespace keelson::core {

enum class EntryType : uint8_t { kNormal = 0, kConfChange = 1, kConfChangeV2 = 2 };

// A log entry. `owner` keeps `data` alive and may be shared by a batch of entries. If it is null,
// the creator of the entry defines the lifetime of `data`.
struct Entry {
  Term term;
  Index index;
  EntryType type = EntryType::kNormal;
  std::string_view data;
  bool sealed = false;  // applies to `data`; only on disk, where the record type stores it
  std::shared_ptr<const void> owner = nullptr;
  friend bool operator==(const Entry& a, const Entry& b) {
    return a.term == b.term && a.index == b.index && a.type == b.type && a.data == b.data &&
           a.sealed == b.sealed;
  }
};

// The state that must survive a crash, besides the entries. Term and vote must be durable before a
// message that depends on them is sent. The commit index may lag, because Raft learns it again.
struct HardState {
  Term term;
  MemberId vote;  // 0 if this member has not voted in this term
  Index commit;
  friend bool operator==(const HardState&, const HardState&) = default;
};

// The member IDs of a configuration, in ascending order.
struct ConfState {
  std::vector<uint64_t> voters, learners, voters_outgoing, learners_next;
  bool auto_leave = false;
  friend bool operator==(const ConfState&, const ConfState&) = default;
};

enum class ConfChangeType : uint8_t {
  kAddNode = 0,
  kRemoveNode = 1,
  kUpdateNode = 2,
  kAddLearnerNode = 3,
};

// A change to one member. `id` identifies the waiting proposer; bootstrap entries have none.
struct ConfChange {
  std::optional<uint64_t> id;
  ConfChangeType type = ConfChangeType::kAddNode;
  MemberId node;
  std::string context;  // the member as JSON; see docs/formats/data_directory.md
  friend bool operator==(const ConfChange&, const ConfChange&) = default;
};

}  // namespace keelson::core
