// TLS on connections that go out: whom this side trusts, what it shows, and which name the other
// side has to prove.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "shim/transport/server.h"

namespace keelson::transport {

class TlsSession;

// A context of make_client_context(), which sessions outlive as far as OpenSSL goes.
struct FreeSslContext {
  void operator()(SSL_CTX* context) const;
};
using SslContext = std::unique_ptr<SSL_CTX, FreeSslContext>;

// nullptr with a sentence in `error`.
SslContext make_client_context(const ClientTls& options, std::string& error);
// The certificate has to be for `host`, a name or an IP address.
void expect_host(SSL* ssl, const std::string& host);
// Verifies a server's certificates (PEM, leaf first) as a handshake with `host` would, for a
// connection that another library has made. `context` comes from make_client_context(). Returns ""
// or the reason for rejecting them. Thread-safe.
[[nodiscard]] std::string verify_server_chain(SSL_CTX* context, std::string_view pem,
                                              const std::string& host);

// Thread-safe after make(). Changed files are read again, as etcd does for its peers.
class ClientTlsContext {
 public:
  // nullptr with a sentence in `error`.
  static std::shared_ptr<ClientTlsContext> make(const ClientTls& options, std::string& error);
  // A session for a new connection to `host`, by the newest readable files.
  std::unique_ptr<TlsSession> connect(const std::string& host);

 private:
  explicit ClientTlsContext(const ClientTls& options) : options_(options) {}
  std::string stamps() const;

  const ClientTls options_;
  std::mutex mutex_;
  std::shared_ptr<SSL_CTX> context_;  // guarded by mutex_
  std::string stamps_;                // of its files; guarded by mutex_
};

}  // namespace keelson::transport
