// One HTTP/2 stream as its session sees it: a gRPC call, a plain HTTP exchange or a refusal.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "shim/transport/service.h"

namespace keelson::transport {

class H2Session;
class H2Writer;

// All methods run on the io thread.
class H2Stream {
 public:
  virtual ~H2Stream() = default;

  // `last`: on_remote_end() follows at once.
  virtual void on_data(std::string_view bytes, bool last) = 0;
  virtual void on_remote_end() = 0;
  // The stream is gone; `session` is null from here on. Runs inside the session's work.
  virtual void on_closed() = 0;

  // What is left after produce().
  enum class Left {
    kNothing,  // for now
    kMore,     // it was one turn of several
    kNoRoom,   // the peer's window is used up
    kEnded,    // END_STREAM is out
  };
  // Writes what there is to send, up to a turn's share. After H2Session::queue().
  virtual Left produce(H2Writer& out) = 0;

  // Events that may not run inside the session's work.
  virtual void after_flush() {}
  virtual void go_on() {}  // of a stream that AnswerRoom::admit() made wait
  virtual void end_call(const Status&) {}
  virtual void on_drain() {}                      // the server begins a graceful shutdown
  virtual bool endless() const { return false; }  // Method::endless

  H2Session* session = nullptr;
  int32_t id = 0;
  int64_t send_window = 0;  // what the peer takes of this stream

 protected:
  uint32_t advanced_ = 0;   // room for a long message, of which the peer has not made up
  bool responded_ = false;  // the head of its answer is out

 private:
  friend class H2Session;
  friend class RequestRoom;
  int64_t receive_window_ = 0;              // what the peer may still send
  uint32_t unannounced_ = 0;                // taken in, and not yet given back to that window
  int64_t wanted_ = 0;                      // the body's size up to which it waits for room
  int64_t announced_body_ = -1, body_ = 0;  // by content-length, and what came of it
  size_t head_held_ = 0;  // bytes of its request's headers, where they are counted
  bool remote_ended_ = false;
  bool queued_ = false;   // for produce()
  bool starved_ = false;  // waits for the connection's window
};

}  // namespace keelson::transport
