// A blocking connection to a server, plaintext or TLS, for tools of the command line.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <string_view>

#include "api/base/clock.h"
#include "shim/transport/tls/client_tls.h"

namespace keelson::transport {

// For any socket that goes out. A peer that is gone without a word is noticed within half a minute
// even when nothing is sent, and a request is one write: there is nothing to wait for.
void prepare_outbound(int descriptor);

struct ClientTarget {
  std::string host, port;
  // In their place a Unix socket: its path, or @ and the name of an abstract one.
  std::string unix_path = {};
  bool tls = false;
  std::string ca_file;              // "": the system's authorities
  std::string cert_file, key_file;  // of a client that shows one; both or none
  std::string server_name = {};     // that the server has to prove; "": the host
  bool verify = true;               // false: any certificate will do
  std::string token = {};           // of etcd's authentication, told with each call
  base::Duration connect_within = std::chrono::seconds(10);  // for each address of the host

  std::string where() const { return unix_path.empty() ? host + ":" + port : unix_path; }
};

// One thread, but for shut(). No read or write waits longer than `patience`.
class ClientSocket {
 public:
  // "" or a sentence: no such host, refused, a certificate that is not the host's.
  static std::string open(const ClientTarget& target, base::Duration patience,
                          std::unique_ptr<ClientSocket>& out);
  ~ClientSocket();
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  bool write(std::string_view bytes);
  // What there is, at most so much; "" at the end of the stream or after an error.
  std::string read(size_t most);
  // From the next read or write on. REQUIRES: above 0.
  void set_patience(base::Duration patience);
  // Any thread: ends reads and writes under way, and lets all later ones fail.
  void shut();

 private:
  struct FreeSsl {
    void operator()(SSL* ssl) const { SSL_free(ssl); }
  };

  explicit ClientSocket(int descriptor) : descriptor_(descriptor) {}
  std::string start_tls(const ClientTarget& target);

  const int descriptor_;
  SslContext context_;
  std::unique_ptr<SSL, FreeSsl> ssl_;  // null: plaintext
};

}  // namespace keelson::transport
