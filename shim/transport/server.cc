#include "shim/transport/server.h"

#include <latch>
#include <mutex>
#include <utility>

#include "api/base/check.h"
#include "shim/transport/client/http_client.h"
#include "shim/transport/io/acceptor.h"
#include "shim/transport/io/io_loop.h"
#include "shim/transport/io/listener.h"

namespace keelson::transport {
namespace {

// How long answers that end the calls may take to be written before connections are cut.
constexpr base::Duration kLastWords = std::chrono::milliseconds(500);

class RealServer final : public Server {
 public:
  RealServer(const ServerOptions& options, ServerParts parts)
      : methods_(parts.methods),
        metrics_(parts.metrics),
        threads_(parts.threads),
        shared_(std::make_unique<Shared>(options, std::move(parts))) {
    const int loops = shared_->options.io_threads;
    KEELSON_CHECK(loops > 0, "a server has an I/O thread");
    for (int i = 0; i < loops; ++i) loops_.push_back(std::make_unique<IoLoop>(*shared_));
  }
  ~RealServer() override {
    if (!running_.empty()) drain(base::Duration(0));
    names_.reset();  // answers to the loops
    origins_.reset();
    // Connections point at listeners, and loops at what they share.
    loops_.clear();
    acceptors_.clear();
    listeners_.clear();
  }

  std::string listen(const Listen& listen, const TlsOptions& tls) override {
    KEELSON_CHECK(running_.empty(), "listen() comes before start()");
    std::unique_ptr<TlsContext> context;
    if (listen.tls) {
      std::string error;
      context = TlsContext::make(tls, shared_->clock, shared_->logger, error);
      if (context == nullptr) return error;
    }
    for (const auto& known : listeners_) {
      if (!known->same_address(listen)) continue;
      // The same address twice: plaintext and TLS side by side, or gRPC and HTTP given apart.
      known->add(listen, std::move(context));
      if (listen.tls && tls.check_origin) known->check_origins(*origins_);
      ports_.push_back(known->port());
      return "";
    }
    auto made = std::make_unique<Listener>();
    if (std::string error = made->open(listen, shared_->options, shared_->logger); !error.empty())
      return error;
    made->add(listen, std::move(context));
    if (listen.tls && tls.check_origin) made->check_origins(*origins_);
    ports_.push_back(made->port());
    listeners_.push_back(std::move(made));
    return "";
  }

  std::vector<uint16_t> ports() const override { return ports_; }

  std::unique_ptr<base::HttpClient> http_client(const HttpClientOptions& options,
                                                std::string& error) override {
    std::shared_ptr<ClientTlsContext> tls = ClientTlsContext::make(options.tls, error);
    if (tls == nullptr) return nullptr;
    return std::make_unique<LoopHttpClient>(loops_, *names_, tls, options);
  }

  void start() override {
    shared_->serve_grpc(methods_, metrics_);
    if (running_.empty()) return start_http();
    each([](IoLoop& loop) { loop.resume_grpc_connections(); });
  }

  void start_http() override {
    KEELSON_CHECK(running_.empty(), "the I/O threads are started once");
    for (auto& listener : listeners_) {
      acceptors_.push_back(std::make_unique<Acceptor>(*listener, loops_, next_loop_));
      Acceptor* acceptor = acceptors_.back().get();
      loops_.front()->post([acceptor] { acceptor->start(); });
    }
    for (size_t i = 0; i < loops_.size(); ++i) {
      IoLoop* loop = loops_[i].get();
      running_.push_back(threads_.start("io-" + std::to_string(i), [loop] { loop->run(); }));
    }
  }

  void drain(base::Duration grace) override {
    if (running_.empty()) return;
    std::latch stopped(1);
    loops_.front()->post([&] {
      for (auto& acceptor : acceptors_) acceptor->stop();
      stopped.count_down();
    });
    stopped.wait();
    // Comes after the last adoption that the acceptors have posted.
    each([](IoLoop& loop) { loop.drain_connections(); });
    if (!wait_idle(grace)) {
      std::latch told(static_cast<ptrdiff_t>(loops_.size()));
      each([&told](IoLoop& loop) {
        loop.end_calls(server_stopped());
        told.count_down();
      });
      told.wait();  // the last words have their time once they are said
      if (!wait_idle(kLastWords)) {
        each([](IoLoop& loop) { loop.close_connections(); });
        wait_idle(base::Duration(INT64_MAX / 2));
      }
    }
    for (auto& loop : loops_) loop->stop();
    running_.clear();
  }

 private:
  template <class F>
  void each(F f) {
    for (auto& loop : loops_) loop->post([at = loop.get(), f] { f(*at); });
  }
  bool wait_idle(base::Duration most) {
    std::unique_lock lock(shared_->idle_mutex);
    const auto idle = [this] { return shared_->connections.load() == 0; };
    if (most > std::chrono::hours(24)) return shared_->idle.wait(lock, idle), true;
    return shared_->idle.wait_for(lock, most, idle);
  }

  const MethodTable& methods_;
  base::Registry& metrics_;
  base::Threads& threads_;
  std::unique_ptr<Shared> shared_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::vector<uint16_t> ports_;
  std::vector<std::unique_ptr<IoLoop>> loops_;
  std::vector<std::unique_ptr<Acceptor>> acceptors_;
  std::vector<std::unique_ptr<base::Thread>> running_;
  size_t next_loop_ = 0;
  std::unique_ptr<Names> names_ = std::make_unique<Names>(threads_);
  std::unique_ptr<ClientOrigins> origins_ =
      std::make_unique<ClientOrigins>(threads_, shared_->clock);
};

}  // namespace

std::unique_ptr<base::HttpClient> Server::http_client(const HttpClientOptions&,
                                                      std::string& error) {
  error = "this transport has no HTTP client";
  return nullptr;
}

std::unique_ptr<Server> Server::make(ServerOptions options, ServerParts parts) {
  return std::make_unique<RealServer>(options, std::move(parts));
}

}  // namespace keelson::transport
