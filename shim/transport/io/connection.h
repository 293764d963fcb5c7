// One socket: reads, decrypts, writes. Of one that was accepted it finds out what the peer speaks.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "shim/transport/io/io_loop.h"
#include "shim/transport/io/listener.h"
#include "shim/transport/io/protocol.h"
#include "shim/transport/tls/tls_session.h"

namespace keelson::transport {

// Owned by its loop; everything runs on the loop's thread. An idle connection holds no buffers.
class Connection final : public EventTarget {
 public:
  Connection(IoLoop& loop, const Listener& listener, int fd, Peer peer);
  // One that goes out, whose connect() is under way; `tls` is null for plaintext.
  Connection(IoLoop& loop, int fd, Peer peer, std::unique_ptr<TlsSession> tls);
  ~Connection() override;
  // What to speak on one that goes out; before start().
  void speak(std::unique_ptr<Protocol> protocol) { protocol_ = std::move(protocol); }

  void start();
  void on_events(uint32_t events) override;
  void read_again();
  // Sends what there is to send.
  void flush();
  // Asks the loop to flush at the end of the turn.
  void mark_dirty();
  // The server serves gRPC from now on.
  void resume_grpc();
  void drain();
  void end_calls(const Status& status);
  // Is there nobody who waits for anything? Then dismiss() closes it with a word to the peer.
  bool idle() const;
  void dismiss();
  base::MonotonicTime last_read() const { return last_read_; }
  // At once, without sending what is left.
  void close();
  // In one of the loop's lists, so it must not be deleted yet.
  bool scheduled() const { return dirty_ || readable_; }

  // The peer has shown that it means it (settings or a whole request head): there is no time limit
  // any more.
  void established();
  IoLoop& loop() { return loop_; }
  const Peer& peer() const { return peer_; }
  // What has ended it, as far as this side knows.
  std::string why() const;
  size_t place = 0;  // among its loop's connections

 private:
  enum class Phase { kConnecting, kFirstByte, kTls, kPreface, kServing, kLingering, kClosed };

  bool goes_out() const { return listener_ == nullptr; }
  void on_connected();
  void fail();  // closes for what errno says
  void read_last();
  void read_some();
  void take(std::string_view bytes);
  void take_tls(std::string_view bytes);
  void take_plain(std::string_view bytes);
  bool choose_protocol(std::string_view bytes);
  // A handshake or a first request has begun and must come to its end in time. Before and between
  // them a connection may be silent: clients and load balancers keep some open ahead of need.
  // On a listener for TLS alone, the handshake begins with the connection.
  void begin_setup();
  // Holds the connection until it is known whether the client comes from where its certificate
  // says.
  void check_origin();
  void on_origin(const std::string& wrong);
  void resume();  // after it was held
  void peer_closed();
  // Sends `pieces`, or keeps what the socket does not take. False when the connection is lost.
  bool send_pieces(const iovec* pieces, size_t count, size_t total);
  bool send_pending();
  bool send_gathered();
  void end();  // after the last write: shut down, wait a little for the peer, close
  static void on_setup_timeout(void* self);

  IoLoop& loop_;
  const Listener* const listener_;  // null: it goes out
  const int fd_;
  Peer peer_;
  Phase phase_;
  bool dirty_ = false, readable_ = false;
  bool blocked_ = false;  // the socket took less than was offered
  bool ending_ = false;   // send what is left, then end
  bool unread_ = false;   // reading stopped although there may be more
  bool draining_ = false;
  bool established_ = false;
  bool held_ = false;  // by check_origin(), or until gRPC is served: nothing is read
  bool awaits_grpc_ = false;
  bool peer_ended_ = false;  // epoll has reported it; the end itself may still be unread
  std::unique_ptr<TlsSession> tls_;
  std::unique_ptr<Protocol> protocol_;
  std::string first_bytes_;  // of an undecided protocol, or while held
  std::string pending_;      // accepted for sending, not taken by the socket
  size_t pending_at_ = 0;
  int error_ = 0;                  // of the socket
  base::MonotonicTime last_read_;  // or when it was accepted
  Timer setup_timer_;
  // For answers that may come when this is gone. On the loop's thread.
  std::shared_ptr<Connection*> self_;
};

}  // namespace keelson::transport
