// Accepts connections of one listener and hands them to the io loops in turn.
#pragma once

#include <memory>
#include <vector>

#include "shim/transport/io/io_loop.h"
#include "shim/transport/io/listener.h"

namespace keelson::transport {

// Lives on one loop's thread between start() and stop().
class Acceptor final : public EventTarget {
 public:
  // `next` is the turn, shared by all acceptors of the server.
  Acceptor(Listener& listener, std::vector<std::unique_ptr<IoLoop>>& loops, size_t& next);
  ~Acceptor() override;
  void start();
  void stop();
  void on_events(uint32_t events) override;

 private:
  void hand_out(int fd, Peer peer);
  // As many connections as there may be are open: one that is idle makes room, on the loop `at` or
  // on one of the `others` behind it. The new one is closed if all are in use.
  void squeeze_in(int fd, Peer peer, size_t at, size_t others);
  bool crowded() const;
  void run_short();  // of descriptors or memory
  // The listener is not looked at meanwhile, since epoll would report it again at once.
  void rest(base::Duration time);
  static void on_rested(void* self);

  Listener& listener_;
  std::vector<std::unique_ptr<IoLoop>>& loops_;
  size_t& next_;
  IoLoop& home_;
  bool watched_ = false;
  Timer rest_;
};

}  // namespace keelson::transport
