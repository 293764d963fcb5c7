#include "shim/transport/http2/answer_room.h"

namespace keelson::transport {

AnswerRoom::AnswerRoom(Connection& connection, const H2Streams& streams)
    : connection_(connection),
      shared_(connection.loop().shared()),
      streams_(streams),
      unread_(shared_.options.max_unsent_each, shared_.options.max_unsent_bytes) {}

AnswerRoom::~AnswerRoom() {
  shared_.unsent_bytes.fetch_sub(told_);
}

void AnswerRoom::tell() {
  shared_.unsent_bytes.fetch_add(unread_.bytes() - told_);
  told_ = unread_.bytes();
}

bool AnswerRoom::admit(H2Stream& stream, bool may_list) {
  std::list<int32_t>& waiting = waiting_[may_list ? 1 : 0];
  if (waiting.empty() && !unread_.must_wait(may_list, shared_.unsent_bytes)) return true;
  drop_closed(waiting, streams_);
  waiting.push_back(stream.id);
  return false;
}

// Whom others keep waiting, by what they do not read, goes on as soon as it has read its own.
void AnswerRoom::run_waiting() {
  for (const bool may_list : {false, true}) {
    std::list<int32_t>& waiting = waiting_[may_list ? 1 : 0];
    while (!waiting.empty() && !unread_.must_wait(may_list, shared_.unsent_bytes)) {
      H2Stream* stream = find(streams_, waiting.front());
      waiting.pop_front();
      if (stream == nullptr) continue;
      stream->go_on();
      if (may_list) return connection_.mark_dirty();  // others have a turn before the next list
    }
  }
}

}  // namespace keelson::transport
