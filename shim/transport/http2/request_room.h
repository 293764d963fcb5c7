// Room for the requests of one HTTP/2 connection: what its peer may send before it hears of it, and
// what is held of messages that are not whole. An ordinary client waits where the room ends, and is
// not refused.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <list>

#include "shim/transport/http2/h2_limits.h"
#include "shim/transport/http2/h2_streams.h"
#include "shim/transport/http2/h2_writer.h"
#include "shim/transport/io/connection.h"

namespace keelson::transport {

// On the connection's io thread. The arguments outlive it.
class RequestRoom {
 public:
  // What a peer may send of all streams together, once the session has told it.
  static constexpr uint32_t kConnectionWindow = 8 << 20;

  RequestRoom(Connection& connection, H2Writer& writer, const H2Streams& streams);
  ~RequestRoom() { stop(); }
  RequestRoom(const RequestRoom&) = delete;
  RequestRoom& operator=(const RequestRoom&) = delete;

  void open(H2Stream& stream) const;
  void close(H2Stream& stream);

  // A DATA frame of so many bytes came. False: it is more than the window allows.
  bool take(uint32_t bytes);
  static bool take(H2Stream& stream, uint32_t bytes);
  // So many bytes of the stream's body are done with: the peer may send as many again.
  void consume(H2Stream& stream, size_t bytes);
  // So many bytes of a message are still to come. Where the stream's window is less it is opened
  // for all of them, now or when there is memory. Until the message is whole none of it is
  // consumed.
  void want(H2Stream& stream, size_t bytes);
  // Counts bytes of requests that are not handed on yet; false when it is too much.
  bool hold(ssize_t more);

  // The connection is gone.
  void stop() { connection_.loop().timers().cancel(again_); }

 private:
  void give();
  bool advance(H2Stream& stream, uint32_t bytes);
  void take_back(H2Stream& stream, uint32_t bytes);
  static void on_again(void* self);

  Connection& connection_;
  Shared& shared_;
  H2Writer& writer_;
  const H2Streams& streams_;
  int64_t window_ = kConnectionWindow;  // what the peer may still send
  uint32_t unannounced_ = 0;            // came, and is not yet given back to that window
  size_t held_ = 0;
  size_t advanced_ = 0;         // of all streams
  std::list<int32_t> wanting_;  // streams that wait for room
  Timer again_;                 // when others have taken it
};

}  // namespace keelson::transport
