#include "shim/transport/io/connection.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "shim/transport/http1/http1_session.h"
#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {
namespace {

constexpr int kReadsPerTurn = 4;
constexpr unsigned char kTlsHandshakeRecord = 0x16;
// How long a closed connection waits for the peer to read the last answer.
constexpr base::Duration kLinger = std::chrono::seconds(1);

}  // namespace

Connection::Connection(IoLoop& loop, const Listener& listener, int fd, Peer peer)
    : loop_(loop),
      listener_(&listener),
      fd_(fd),
      peer_(std::move(peer)),
      phase_(Phase::kPreface),
      last_read_(loop.now()),
      setup_timer_(&Connection::on_setup_timeout, this) {
  if (listener_->tls() != nullptr) phase_ = listener_->plain() ? Phase::kFirstByte : Phase::kTls;
}

Connection::Connection(IoLoop& loop, int fd, Peer peer, std::unique_ptr<TlsSession> tls)
    : loop_(loop),
      listener_(nullptr),
      fd_(fd),
      peer_(std::move(peer)),
      phase_(Phase::kConnecting),
      blocked_(true),
      established_(true),
      tls_(std::move(tls)),
      last_read_(loop.now()),
      setup_timer_(&Connection::on_setup_timeout, this) {}

Connection::~Connection() {
  loop_.timers().cancel(setup_timer_);
  if (self_ != nullptr) *self_ = nullptr;
}

void Connection::start() {
  loop_.watch(fd_, this, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET);
  if (phase_ == Phase::kTls) begin_setup();
}

void Connection::on_setup_timeout(void* self) {
  static_cast<Connection*>(self)->close();
}

void Connection::on_connected() {
  socklen_t size = sizeof error_;
  getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error_, &size);
  if (error_ != 0) return close();
  blocked_ = false;
  if (tls_ != nullptr) {
    phase_ = Phase::kTls;
    return take_tls({});  // the client speaks first
  }
  phase_ = Phase::kServing;
  protocol_->on_ready();
  mark_dirty();
}

void Connection::fail() {
  error_ = errno;
  if (goes_out() && phase_ == Phase::kServing) read_last();
  close();
}

// A server that refuses a long request says so and closes: its answer is there although it takes
// no more.
void Connection::read_last() {
  ssize_t n = 0;
  while (phase_ == Phase::kServing && protocol_ != nullptr && protocol_->wants_read() &&
         (n = ::recv(fd_, loop_.read_buffer(), IoLoop::kReadBytes, 0)) > 0)
    take({loop_.read_buffer(), static_cast<size_t>(n)});
}

std::string Connection::why() const {
  if (tls_ != nullptr && !tls_->error().empty()) return "tls: " + tls_->error();
  if (error_ == 0) return "connection closed by peer";
  return std::generic_category().message(error_);
}

void Connection::begin_setup() {
  if (established_ || setup_timer_.armed()) return;
  const ServerOptions& options = loop_.shared().options;
  const base::Duration timeout =
      phase_ == Phase::kTls ? options.tls_handshake_timeout : options.handshake_timeout;
  loop_.timers().set(setup_timer_, loop_.now() + timeout);
}

void Connection::established() {
  if (std::exchange(established_, true)) return;
  if (phase_ == Phase::kServing) loop_.timers().cancel(setup_timer_);
}

void Connection::mark_dirty() {
  if (dirty_ || phase_ == Phase::kClosed) return;
  dirty_ = true;
  loop_.mark_dirty(*this);
}

void Connection::on_events(uint32_t events) {
  if (phase_ == Phase::kClosed) return;
  if (phase_ == Phase::kConnecting) return on_connected();
  if ((events & EPOLLOUT) != 0 && blocked_) {
    blocked_ = false;
    mark_dirty();
  }
  if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) peer_ended_ = true;
  if ((events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) read_some();
}

void Connection::read_again() {
  readable_ = false;
  if (phase_ != Phase::kClosed) read_some();
}

void Connection::read_some() {
  unread_ = false;
  for (int i = 0; i < kReadsPerTurn && phase_ != Phase::kClosed; ++i) {
    if (awaits_grpc_ && peer_ended_) return close();
    if (held_) return;
    if (protocol_ != nullptr && !protocol_->wants_read() && phase_ == Phase::kServing) {
      unread_ = true;
      return;
    }
    const ssize_t n = ::recv(fd_, loop_.read_buffer(), IoLoop::kReadBytes, 0);
    if (n < 0) {
      if (errno == EINTR) continue;
      if (errno != EAGAIN) fail();
      return;
    }
    if (n == 0) return peer_closed();
    last_read_ = loop_.now();
    take({loop_.read_buffer(), static_cast<size_t>(n)});
    // A short read has emptied the socket; what comes later makes a new edge. The end of the stream
    // does not if it came along with the last bytes.
    if (static_cast<size_t>(n) < IoLoop::kReadBytes && !peer_ended_) return;
  }
  if (phase_ == Phase::kClosed || readable_) return;
  readable_ = true;
  loop_.mark_readable(*this);
}

void Connection::peer_closed() {
  // A server's word that all is said came before, where there is TLS.
  if (phase_ != Phase::kServing || ending_ || (goes_out() && tls_ != nullptr)) return close();
  if (!protocol_->on_eof()) ending_ = true;
  mark_dirty();
}

void Connection::take(std::string_view bytes) {
  if (phase_ == Phase::kLingering || ending_) return;
  if (phase_ == Phase::kFirstByte)
    phase_ =
        static_cast<unsigned char>(bytes[0]) == kTlsHandshakeRecord ? Phase::kTls : Phase::kPreface;
  if (phase_ == Phase::kTls || tls_ != nullptr) return take_tls(bytes);
  take_plain(bytes);
}

void Connection::take_tls(std::string_view bytes) {
  if (tls_ == nullptr) {
    tls_ = listener_->tls()->accept();
    if (!loop_.shared().serves_grpc) tls_->prefer_http1();
    peer_.tls = true;
    begin_setup();
  }
  std::string& out = loop_.cipher_buffer();
  out.clear();
  const bool was_done = tls_->handshake_done();
  tls_->feed(bytes);
  if (!tls_->handshake(out)) {
    if (!goes_out()) listener_->tls()->log_failure(peer_.address, tls_->error());
    ending_ = true;
  } else if (tls_->handshake_done()) {
    if (!was_done) {
      loop_.timers().cancel(setup_timer_);
      phase_ = goes_out() ? Phase::kServing : Phase::kPreface;
      peer_.common_name = tls_->common_name();
      if (goes_out())
        protocol_->on_ready();
      else if (listener_->origins() != nullptr)
        check_origin();
    }
    size_t n = 0;
    while (!ending_ && phase_ != Phase::kClosed &&
           (n = tls_->decrypt(loop_.plain_buffer(), IoLoop::kReadBytes, out)) > 0)
      take_plain({loop_.plain_buffer(), n});
    if (tls_->closed() && phase_ != Phase::kClosed) {
      if (goes_out() && tls_->error().empty()) protocol_->on_eof();
      ending_ = true;
    }
  }
  if (phase_ == Phase::kClosed) return;
  if (!out.empty()) {
    const iovec piece = {out.data(), out.size()};
    if (!send_pieces(&piece, 1, out.size())) return;
  }
  mark_dirty();
}

void Connection::check_origin() {
  const X509* certificate = tls_->certificate();
  if (certificate == nullptr) return;
  self_ = std::make_shared<Connection*>(this);
  const std::optional<std::string> wrong = listener_->origins()->check(
      certificate, peer_.address, [self = self_, &loop = loop_](const std::string& verdict) {
        loop.post([self, verdict] {
          if (*self != nullptr) (*self)->on_origin(verdict);
        });
      });
  held_ = !wrong;
  if (held_) return begin_setup();
  if (wrong->empty()) return;
  listener_->tls()->log_failure(peer_.address, *wrong);
  ending_ = true;
}

void Connection::on_origin(const std::string& wrong) {
  held_ = false;
  if (phase_ == Phase::kClosed) return;
  if (!wrong.empty()) {
    listener_->tls()->log_failure(peer_.address, wrong);
    return close();
  }
  resume();
}

void Connection::resume_grpc() {
  if (!std::exchange(awaits_grpc_, false) || phase_ == Phase::kClosed) return;
  held_ = false;
  resume();
}

void Connection::resume() {
  if (!first_bytes_.empty()) take_plain({});
  if (phase_ == Phase::kClosed || readable_) return;
  readable_ = true;
  loop_.mark_readable(*this);
}

void Connection::take_plain(std::string_view bytes) {
  if (held_) {
    first_bytes_.append(bytes);
    return;
  }
  begin_setup();
  if (protocol_ == nullptr) {
    if (!first_bytes_.empty() || kPreface.starts_with(bytes)) {
      first_bytes_.append(bytes);
      bytes = first_bytes_;
    }
    if (!choose_protocol(bytes)) return;
  }
  if (!protocol_->on_bytes(bytes)) ending_ = true;
  if (!first_bytes_.empty()) std::string().swap(first_bytes_);
  mark_dirty();
}

bool Connection::choose_protocol(std::string_view bytes) {
  const size_t n = std::min(bytes.size(), kPreface.size());
  const bool h2 = bytes.substr(0, n) == kPreface.substr(0, n);
  // "PRI" alone could still become anything; a TLS client that chose h2 is held to it.
  if (h2 && n < kPreface.size()) return false;
  const Listener::Serves& serves = listener_->serves(tls_ != nullptr);
  const bool speaks_h2 = h2 || (tls_ != nullptr && tls_->chose_h2());
  if (speaks_h2 && serves.grpc && !loop_.shared().serves_grpc) {
    if (first_bytes_.empty()) first_bytes_ = bytes;
    held_ = awaits_grpc_ = true;
    loop_.timers().cancel(setup_timer_);
    return false;
  }
  if (speaks_h2)
    protocol_ = make_h2_session(*this, serves);
  else
    protocol_ = make_http1_session(*this, serves);
  phase_ = Phase::kServing;
  if (draining_) protocol_->drain();
  return true;
}

void Connection::flush() {
  dirty_ = false;
  if (phase_ == Phase::kClosed) return;
  if (!blocked_ && !send_pending()) return;
  if (!blocked_ && !send_gathered()) return;
  if (protocol_ != nullptr) {
    protocol_->after_flush();
    if (phase_ == Phase::kClosed) return;
    if (protocol_->finished()) ending_ = true;
  }
  if (ending_ && !blocked_ && pending_.empty() && !dirty_) return end();
  if (unread_ && protocol_ != nullptr && protocol_->wants_read()) {
    unread_ = false;
    if (!readable_) {
      readable_ = true;
      loop_.mark_readable(*this);
    }
  }
}

bool Connection::send_gathered() {
  while (protocol_ != nullptr && !blocked_ && phase_ != Phase::kTls) {
    Gather& gather = loop_.gather();
    gather.reset(tls_ != nullptr);
    // Otherwise the last message stays in memory until this thread writes again.
    const absl::Cleanup release = [&gather] { gather.reset(/*copy_all=*/false); };
    if (!protocol_->produce(gather)) ending_ = true;
    if (gather.empty()) break;
    const std::vector<iovec>* pieces = &gather.pieces();
    const iovec* first = pieces->data();
    size_t count = pieces->size(), total = gather.total();
    iovec sealed{};
    if (tls_ != nullptr) {
      std::string& out = loop_.cipher_buffer();
      out.clear();
      if (!tls_->encrypt(*pieces, out)) {
        close();
        return false;
      }
      sealed = {out.data(), out.size()};
      first = &sealed, count = 1, total = out.size();
    }
    if (!send_pieces(first, count, total)) return false;
    if (!gather.full()) break;
    // A large response to a fast client must not keep the loop from its other connections.
    if (ending_ || blocked_) continue;
    mark_dirty();
    break;
  }
  return true;
}

bool Connection::send_pieces(const iovec* pieces, size_t count, size_t total) {
  size_t sent = 0;
  // What is pending goes first.
  while (sent < total && !blocked_ && pending_.empty()) {
    // Skip what is sent; a list longer than the system takes goes out in parts.
    size_t skip = sent, at = 0;
    while (skip >= pieces[at].iov_len) skip -= pieces[at++].iov_len;
    iovec part[64];
    size_t n = 0, offered = 0;
    for (; n < std::size(part) && at < count; ++n, ++at, skip = 0) {
      part[n] = {static_cast<char*>(pieces[at].iov_base) + skip, pieces[at].iov_len - skip};
      offered += part[n].iov_len;
    }
    msghdr message{};
    message.msg_iov = part;
    message.msg_iovlen = n;
    const ssize_t wrote = ::sendmsg(fd_, &message, MSG_NOSIGNAL);
    if (wrote < 0) {
      if (errno == EINTR) continue;
      if (errno != EAGAIN) {
        fail();
        return false;
      }
      blocked_ = true;
      break;
    }
    sent += static_cast<size_t>(wrote);
    if (static_cast<size_t>(wrote) < offered) blocked_ = true;
  }
  for (size_t i = 0, skip = sent; i < count && sent < total; ++i) {
    const size_t from = std::min(skip, pieces[i].iov_len);
    pending_.append(static_cast<const char*>(pieces[i].iov_base) + from, pieces[i].iov_len - from);
    skip -= from;
  }
  return true;
}

bool Connection::send_pending() {
  if (pending_.empty()) return true;
  while (pending_at_ < pending_.size()) {
    const ssize_t n =
        ::send(fd_, pending_.data() + pending_at_, pending_.size() - pending_at_, MSG_NOSIGNAL);
    if (n < 0) {
      if (errno == EINTR) continue;
      if (errno != EAGAIN) {
        fail();
        return false;
      }
      blocked_ = true;
      return true;
    }
    pending_at_ += static_cast<size_t>(n);
  }
  std::string().swap(pending_);  // gives the memory back
  pending_at_ = 0;
  return true;
}

void Connection::end() {
  if (phase_ == Phase::kLingering) return;
  if (protocol_ != nullptr) {
    protocol_->on_lost();
    protocol_.reset();
  }
  if (tls_ != nullptr) {
    std::string& out = loop_.cipher_buffer();
    out.clear();
    tls_->say_goodbye(out);
    const iovec piece = {out.data(), out.size()};
    if (!out.empty() && !send_pieces(&piece, 1, out.size())) return;
  }
  // Closing with unread input would make the kernel reset the connection and with it throw away
  // what the peer has not read yet, so the peer's end is awaited for a moment.
  phase_ = Phase::kLingering;
  ::shutdown(fd_, SHUT_WR);
  loop_.timers().set(setup_timer_, loop_.now() + kLinger);
}

void Connection::drain() {
  draining_ = true;
  if (phase_ == Phase::kServing) {
    protocol_->drain();
    mark_dirty();
  } else if (phase_ != Phase::kLingering) {
    close();
  }
}

void Connection::end_calls(const Status& status) {
  // A closed connection stays in the loop's list until the end of the turn.
  if (protocol_ == nullptr || phase_ == Phase::kClosed) return close();
  protocol_->end_calls(status);
  mark_dirty();
}

bool Connection::idle() const {
  if (phase_ == Phase::kLingering || phase_ == Phase::kClosed) return false;
  return protocol_ == nullptr || protocol_->idle();
}

void Connection::dismiss() {
  if (protocol_ != nullptr) protocol_->dismiss();
  if (!blocked_ && !send_gathered()) return;
  close();
}

void Connection::close() {
  if (phase_ == Phase::kClosed) return;
  phase_ = Phase::kClosed;
  loop_.timers().cancel(setup_timer_);
  ::close(fd_);
  if (protocol_ != nullptr) protocol_->on_lost();
  loop_.retire(*this);
}

}  // namespace keelson::transport
