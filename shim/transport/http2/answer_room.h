// Room for the answers of one HTTP/2 connection: its calls wait until its client has read what they
// would add to.
#pragma once

#include <sys/types.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>

#include "shim/transport/http2/h2_limits.h"
#include "shim/transport/http2/h2_streams.h"
#include "shim/transport/http2/unread_answers.h"
#include "shim/transport/io/connection.h"

namespace keelson::transport {

// On the connection's io thread. The arguments outlive it.
class AnswerRoom {
 public:
  AnswerRoom(Connection& connection, const H2Streams& streams);
  ~AnswerRoom();
  AnswerRoom(const AnswerRoom&) = delete;
  AnswerRoom& operator=(const AnswerRoom&) = delete;

  // Counts bytes of answers that are not written yet; `list` as UnreadAnswers has it.
  void count(ssize_t more, bool list = false) {
    unread_.count(more, list);
    const size_t now = unread_.bytes();
    if (now > told_ + kToldUnsent || now + kToldUnsent < told_) tell();
  }
  // While this is false every call may begin, and need not ask.
  bool crowded() const {
    return unread_.bytes() > kHeldInAnyCase || streams_.size() > UnreadAnswers::kMostLists;
  }
  // May this call begin? If not, its go_on() comes when the client has read what it has to.
  bool admit(H2Stream& stream, bool may_list);
  // Lists that are admitted while the connection is crowded are counted.
  void begin_list() { unread_.begin_list(); }
  void end_list() { unread_.end_list(); }

  // After each write, when answers have gone out.
  void after_flush() {
    if (!waiting_[0].empty() || !waiting_[1].empty()) run_waiting();
  }

 private:
  void tell();
  void run_waiting();

  Connection& connection_;
  Shared& shared_;
  const H2Streams& streams_;
  UnreadAnswers unread_;
  size_t told_ = 0;  // of unread_, what the server knows
  // Calls that admit() made wait: any, and those whose answer may be a list.
  std::array<std::list<int32_t>, 2> waiting_;
};

}  // namespace keelson::transport
