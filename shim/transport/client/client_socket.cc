#include "shim/transport/client/client_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <system_error>

namespace keelson::transport {

namespace {

void set_patience(int descriptor, base::Duration patience) {
  using std::chrono::microseconds;
  // The kernel takes 0 for no limit.
  const int64_t micros = std::max<int64_t>(1, std::chrono::ceil<microseconds>(patience).count());
  timeval wait{};
  wait.tv_sec = micros / 1'000'000;
  wait.tv_usec = micros % 1'000'000;
  setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
  setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
}

struct Waits {
  base::Duration connect, answer;
};

int connect_to(const addrinfo& address, const Waits& waits) {
  const int descriptor = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return -1;
  set_patience(descriptor, waits.connect);
  prepare_outbound(descriptor);
  if (connect(descriptor, address.ai_addr, address.ai_addrlen) == 0) {
    set_patience(descriptor, waits.answer);
    return descriptor;
  }
  const int error = errno;
  close(descriptor);
  errno = error;
  return -1;
}

// The descriptor, or below 0 with errno.
int connect_to(const std::string& unix_path, const Waits& waits) {
  sockaddr_un at{};
  at.sun_family = AF_UNIX;
  if (unix_path.size() >= sizeof at.sun_path) {
    errno = ENAMETOOLONG;
    return -1;
  }
  std::memcpy(at.sun_path, unix_path.data(), unix_path.size());
  size_t size = offsetof(sockaddr_un, sun_path) + unix_path.size();
  const bool abstract = unix_path.starts_with('@');
  if (abstract) at.sun_path[0] = '\0';
  if (!abstract) ++size;  // its end
  addrinfo address{};
  address.ai_family = AF_UNIX;
  address.ai_addr = reinterpret_cast<sockaddr*>(&at);
  address.ai_addrlen = static_cast<socklen_t>(size);
  return connect_to(address, waits);
}

int connect_to_host(const ClientTarget& target, const Waits& waits, std::string& wrong) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int code = getaddrinfo(target.host.c_str(), target.port.c_str(), &hints, &found);
  if (code != 0) {
    wrong = "cannot find " + target.where() + ": " + gai_strerror(code);
    return -1;
  }
  int descriptor = -1;
  for (const addrinfo* at = found; at != nullptr && descriptor < 0; at = at->ai_next) {
    descriptor = connect_to(*at, waits);
  }
  const int error = errno;
  freeaddrinfo(found);
  errno = error;
  return descriptor;
}

std::string tls_error() {
  char text[256] = "the other side closed the connection";
  if (const unsigned long code = ERR_get_error(); code != 0)
    ERR_error_string_n(code, text, sizeof text);
  ERR_clear_error();
  return text;
}

}  // namespace

void prepare_outbound(int descriptor) {
  const int on = 1, idle = 15, interval = 5, probes = 3;
  setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

std::string ClientSocket::open(const ClientTarget& target, base::Duration patience,
                               std::unique_ptr<ClientSocket>& out) {
  std::string wrong;
  const Waits waits{target.connect_within, patience};
  const int descriptor = target.unix_path.empty() ? connect_to_host(target, waits, wrong)
                                                  : connect_to(target.unix_path, waits);
  if (!wrong.empty()) return wrong;
  if (descriptor < 0) {
    return "cannot connect to " + target.where() + ": " + std::generic_category().message(errno);
  }
  std::unique_ptr<ClientSocket> made(new ClientSocket(descriptor));
  if (target.tls) {
    wrong = made->start_tls(target);
    if (!wrong.empty()) return "cannot connect to " + target.where() + ": " + wrong;
  }
  out = std::move(made);
  return "";
}

std::string ClientSocket::start_tls(const ClientTarget& target) {
  std::string error;
  context_ = make_client_context(
      {target.ca_file, target.cert_file, target.key_file, target.server_name, target.verify},
      error);
  if (context_ == nullptr) return error;
  ssl_.reset(SSL_new(context_.get()));
  constexpr unsigned char kHttp2[] = {2, 'h', '2'};
  SSL_set_alpn_protos(ssl_.get(), kHttp2, sizeof kHttp2);
  expect_host(ssl_.get(), target.server_name.empty() ? target.host : target.server_name);
  SSL_set_fd(ssl_.get(), descriptor_);
  if (SSL_connect(ssl_.get()) == 1) return "";
  const long verdict = SSL_get_verify_result(ssl_.get());
  return verdict == X509_V_OK ? tls_error() : X509_verify_cert_error_string(verdict);
}

ClientSocket::~ClientSocket() {
  close(descriptor_);
}

void ClientSocket::set_patience(base::Duration patience) {
  transport::set_patience(descriptor_, patience);
}

void ClientSocket::shut() {
  shutdown(descriptor_, SHUT_RDWR);
}

bool ClientSocket::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ssl_ ? SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size()))
                              : send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

std::string ClientSocket::read(size_t most) {
  std::string out(most, '\0');
  const ssize_t got = ssl_ ? SSL_read(ssl_.get(), out.data(), static_cast<int>(most))
                           : recv(descriptor_, out.data(), most, 0);
  out.resize(got > 0 ? static_cast<size_t>(got) : 0);
  return out;
}

}  // namespace keelson::transport
