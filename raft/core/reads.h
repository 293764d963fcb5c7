// ReadIndex requests that wait for a quorum to confirm the leader (thesis 6.4). Not thread-safe.
//
// Every heartbeat carries the sequence number of the newest read. A response confirms that read and
// all earlier ones, so any number of reads share one round trip. Numbering restarts in each term,
// which is safe because responses from other terms are ignored.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/ids.h"
#include "raft/core/members.h"
#include "raft/core/types.h"

namespace keelson::core {

// The requesting member, and the entry to echo in the response.
struct ReadIndexRequest {
  MemberId from;
  Entry request;
  Term term{};  // of the requesting member; 0 if it did not say

  // A request shows its sender's term after the read began, as a heartbeat response would. Returns
  // whether that and the leader are a quorum, as they are among up to three voters.
  bool proves_quorum(const Members& members, MemberId leader, Term leader_term) const;
};

struct ConfirmedRead {
  ReadIndexRequest read;
  Index index;  // the commit index when the read arrived
};

class PendingReads {
 public:
  // `commit` is the current commit index, which must be at an entry of the leader's term.
  void add(ReadIndexRequest read, Index commit);
  bool empty() const { return waiting_.empty(); }
  // The heartbeat context, which responses echo: 8 bytes, little-endian, as in etcd 3.7. Empty if
  // no read is waiting.
  std::string context() const;
  // Whether reads were added since the last mark_sent().
  bool has_unsent() const { return count_ > sent_; }
  void mark_sent() { sent_ = count_; }
  void record_ack(MemberId member, std::string_view context);
  // Removes and returns the reads that a quorum has confirmed, in order.
  std::vector<ConfirmedRead> take_confirmed(const Members& members, MemberId self);

 private:
  uint64_t count_ = 0;  // sequence number of the newest read
  uint64_t sent_ = 0;
  std::deque<ConfirmedRead> waiting_;  // the last one has sequence number count_
  std::map<MemberId, uint64_t> acks_;
};

}  // namespace keelson::core
