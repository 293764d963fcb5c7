// How a request finds its connection: one that is there from an earlier request, or a new one.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "api/base/http_client.h"
#include "shim/transport/http/http_stream.h"
#include "shim/transport/io/names.h"
#include "shim/transport/server.h"
#include "shim/transport/tls/client_tls.h"

namespace keelson::transport {

class Http1Client;

// "host:port", "[v6]:port".
std::string authority_of(const base::HttpTarget& target);

// The connections of one client on one loop that wait for another request. On the loop's thread.
class ClientPool {
 public:
  ClientPool(IoLoop& loop, Names& names, std::shared_ptr<ClientTlsContext> tls,
             const HttpClientOptions& options)
      : loop_(loop),
        names_(names),
        tls_(std::move(tls)),
        most_rest_(options.idle_timeout),
        local_address_(numeric_address(options.local_address)) {}

  IoLoop& loop() { return loop_; }  // any thread
  Names& names() { return names_; }
  ClientTlsContext& tls() { return *tls_; }
  const SocketAddress& local_address() const { return local_address_; }

  // The one used last, or null.
  Http1Client* take(const std::string& key);
  // False: there are enough of them.
  bool keep(const std::string& key, Http1Client& client);
  void forget(const std::string& key, const Http1Client& client);
  // Closes those that wait. None is kept any more.
  void close();

 private:
  IoLoop& loop_;
  Names& names_;
  const std::shared_ptr<ClientTlsContext> tls_;
  const base::Duration most_rest_;
  const SocketAddress local_address_;
  absl::flat_hash_map<std::string, std::vector<Http1Client*>> resting_;
  bool closed_ = false;
};

// One request until its connection stands: finds the host, tries its addresses one after another.
// Kept by whatever it waits for.
class Dial final : public HttpStream::Carrier, public std::enable_shared_from_this<Dial> {
 public:
  // Any thread. The request's body is with the stream and has `body_bytes`, unless it is streamed.
  Dial(std::shared_ptr<ClientPool> pool, base::HttpAsk ask, size_t body_bytes,
       std::shared_ptr<HttpStream> stream);
  ~Dial();

  // The rest runs on the loop's thread.
  void start();
  const std::shared_ptr<ClientPool>& pool() const { return pool_; }
  const std::string& key() const { return key_; }
  // Of the connection that is being made.
  void on_connected(Http1Client& client);
  void on_failed(const std::string& why);

  void on_output() override {}
  void on_read_on() override {}
  void on_give_up(std::string_view error) override;

 private:
  void on_found(const absl::StatusOr<std::vector<SocketAddress>>& found);
  void try_next();
  bool try_address(const SocketAddress& address);
  void fail();
  static void on_late(void* self);

  const std::shared_ptr<ClientPool> pool_;
  const base::HttpAsk ask_;
  const size_t body_bytes_;
  const std::string key_;
  std::shared_ptr<HttpStream> stream_;  // null once that is decided
  std::vector<SocketAddress> addresses_;
  size_t next_ = 0;
  std::string error_;              // of the last address
  Http1Client* client_ = nullptr;  // whose connection is being made
  base::MonotonicTime connect_by_;
  Timer late_;
};

}  // namespace keelson::transport
