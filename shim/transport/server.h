// The front end: listeners, io loops, connections.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/http_client.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/threads.h"
#include "shim/transport/service.h"

namespace keelson::transport {

struct TlsOptions {
  // Without cert_file and key_file: where a self-signed certificate is made and kept; "": nowhere.
  std::string self_signed_dir;
  uint64_t self_signed_years = 1;
  std::vector<std::string> self_signed_hosts;  // names and addresses that it is for
  std::string cert_file, key_file;             // PEM; both or neither
  std::string trusted_ca_file;                 // verifies client certificates
  std::string crl_file;
  bool client_cert_auth =
      false;  // a client certificate is required; a trusted CA alone requires one too
  std::vector<std::string> cipher_suites;           // Go's names, TLS 1.2
  std::string min_version = "TLS1.2", max_version;  // "TLS1.2" | "TLS1.3" | ""
  std::vector<std::string> allowed_common_names, allowed_hostnames;
  // A client whose certificate is for addresses or hosts has to come from one of them.
  bool check_origin = false;
  bool peer_endpoint = false;  // selects etcd's log message for a failed handshake
};

// Of connections that go out.
struct ClientTls {
  std::string ca_file = {};                   // "": the system's authorities
  std::string cert_file = {}, key_file = {};  // of a client that shows one; both or none
  std::string server_name = {};  // that the other side has to prove; "": the host asked for
  bool verify = true;  // false: any certificate will do, as among etcd's peers with --peer-auto-tls
  // Whom this side takes, of all that prove their host; as in TlsOptions.
  std::vector<std::string> allowed_common_names = {}, allowed_hostnames = {};
};

struct HttpClientOptions {
  ClientTls tls;
  // A connection that nobody has used for so long is closed.
  base::Duration idle_timeout = std::chrono::seconds(90);
  std::string local_address = {};  // the source IP address; "": the kernel chooses
};

// One address to listen on. The scheme decides: a `tls` listener never answers plaintext unless the
// same host and port are also given without tls; then the first byte decides per connection.
struct Listen {
  std::string host;   // IP address or "localhost" or ""
  uint16_t port = 0;  // 0 picks a free one
  bool tls = false;
  std::string unix_path;    // instead of host and port
  bool grpc = true;         // serves gRPC
  bool http = true;         // serves plain HTTP
  bool owner_only = false;  // the socket's file gets mode 0600, whatever the umask
};

struct ServerOptions {
  int io_threads = 2;
  size_t max_message_bytes = 2 * 1024 * 1024;  // of one request message
  uint32_t max_concurrent_streams = UINT32_MAX;
  bool reuse_address = false, reuse_port = false;
  base::Duration keepalive_min_time = std::chrono::seconds(5);  // fastest client PING with streams
  base::Duration keepalive_interval = std::chrono::hours(2);    // our PINGs; 0 off
  base::Duration keepalive_timeout = std::chrono::seconds(20);
  // As in etcd. On a listener for TLS alone, it counts from when the connection is accepted.
  base::Duration tls_handshake_timeout = std::chrono::seconds(10);
  // For an HTTP/2 handshake or a first request that has begun, as long as grpc-go gives it.
  base::Duration handshake_timeout = std::chrono::minutes(2);
  // Between two requests of HTTP/1.1. Load balancers keep connections for as long as they are told.
  base::Duration idle_http_timeout = std::chrono::hours(24);
  // 0: no bound. At the bound an idle connection makes room for a new one.
  size_t max_connections = 0;
  size_t max_held_bytes = 1ull << 30;  // of unfinished requests, all connections together
  // Of answers that clients do not take: of one connection, of all together. Above it, the calls of
  // those who have some wait until they have read (unread_answers.h).
  size_t max_unsent_each = 256ull << 20, max_unsent_bytes = 2ull << 30;
  // Whether requests wait for the memory that unread messages hold. While they do, a call whose
  // client takes nothing of a large message for `stall_timeout` is reset. May be null.
  std::function<bool()> memory_wanted = nullptr;
  base::Duration stall_timeout = std::chrono::seconds(2);
  // Shows grpc_server_handling_seconds, for one more look at the clock per call.
  bool timed_calls = false;
  // Called on the I/O threads with each HTTP/2 header field received, credentials too. May be null.
  void (*trace_header)(std::string_view name, std::string_view value) = nullptr;
};

// Everything must outlive the server.
struct ServerParts {
  const MethodTable& methods;
  HttpHandler http;
  base::Threads& threads;
  base::Clock& clock;
  base::Logger& logger;
  base::Registry& metrics;
  // Takes plain HTTP requests in pieces; null: none.
  base::HttpStreamRoutes http_streams = {};
};

class Server {
 public:
  static std::unique_ptr<Server> make(ServerOptions options, ServerParts parts);
  virtual ~Server() = default;

  // Binds. "" or an error like "listen tcp 127.0.0.1:2379: bind: address already in use". A taken
  // port is an error; nothing is served before start(). `tls` is needed for tls listeners.
  virtual std::string listen(const Listen& listen, const TlsOptions& tls) = 0;
  virtual std::vector<uint16_t> ports() const = 0;  // of the listeners, in order
  // Optional, before start(): serves plain HTTP, while gRPC clients wait for the HTTP/2 handshake,
  // so that their load balancers keep to other members. The method table may still be filled.
  virtual void start_http() {}
  virtual void start() = 0;

  // Asks other servers, over HTTP/1.1, from the io threads of this one. It is gone before the
  // server; drain() ends its exchanges as it ends calls. nullptr with a sentence in `error`: a file
  // of `options.tls` cannot be read.
  virtual std::unique_ptr<base::HttpClient> http_client(const HttpClientOptions& options,
                                                        std::string& error);

  // Graceful: no new connections, GOAWAY to all, and the end for calls that have none of their own
  // (Method::endless); for the others, with server_stopped(), when `grace` is over. Returns when
  // every connection is closed. Then the threads end.
  virtual void drain(base::Duration grace) = 0;
};

}  // namespace keelson::transport
