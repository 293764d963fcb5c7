#include "shim/gateway/gateway.h"

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "api/base/check.h"
#include "api/base/grpc_code.h"
#include "shim/gateway/exchange.h"
#include "shim/gateway/http_mapping.h"
#include "shim/gateway/routes.h"
#include "shim/gateway/websocket.h"

namespace keelson::gateway {
namespace {

// Large requests can take this many cores from other work, before they are authenticated.
constexpr size_t kParserThreads = 2;

// Responds after discarding the request body, so that the connection can be used again.
class Rejection final : public base::HttpReceiver {
 public:
  Rejection(std::shared_ptr<base::HttpAnswer> http, base::HttpResponse response)
      : http_(std::move(http)), response_(std::move(response)) {
    http_->set_patience({.read = std::chrono::minutes(1)});
  }
  bool on_data(std::string_view) override { return true; }
  void on_whole() override {
    http_->respond(std::move(response_));
    http_->finish();
  }
  void on_end(std::string_view) override {}

 private:
  const std::shared_ptr<base::HttpAnswer> http_;
  base::HttpResponse response_;
};

class Gateway {
 public:
  Gateway(const transport::MethodTable& table, base::Registry& metrics, base::Digests& digests,
          base::Threads& threads, const base::Clock& clock)
      : table_(table),
        metrics_(metrics),
        digests_(digests),
        parsers_(threads, clock, {.name = "json", .max_threads = kParserThreads}) {}

  std::unique_ptr<base::HttpReceiver> serve(const base::HttpRequest& request,
                                            base::Metadata response_headers,
                                            const std::shared_ptr<base::HttpAnswer>& http) {
    transport::IoLoop* loop = transport::IoLoop::current();
    KEELSON_CHECK(loop != nullptr, "the gateway runs on I/O threads");
    // Most servers never get a gateway request, and need not load the descriptors.
    std::call_once(resolved_, [&] { resolve_routes(loop->shared().options); });
    const auto reject = [&](base::HttpResponse response) {
      response.headers.insert(response.headers.end(), response_headers.begin(),
                              response_headers.end());
      return std::make_unique<Rejection>(http, std::move(response));
    };

    const Target* target = find_target(request.path);
    if (target == nullptr) return reject(error_response({base::grpc::kNotFound, "Not Found"}));
    Client client{http, nullptr, is_websocket_upgrade(request)};
    if (!client.websocket && request.method != "POST") {
      return reject(error_response({base::grpc::kUnimplemented, "Method Not Allowed"}));
    }
    absl::StatusOr<CallHead> head = make_call_head(request, loop->now());
    if (!head.ok()) return reject(error_response(to_call_status(head.status())));

    if (client.websocket) {
      base::HttpResponse handshake = websocket_handshake(request, digests_);
      if (handshake.status != 101) return reject(std::move(handshake));
      http->respond(std::move(handshake));
      if (std::string token = websocket_token(request); !token.empty()) {
        head->metadata.emplace(head->metadata.begin(), "authorization", std::move(token));
      }
      client.framing = make_websocket_framing(*http);
    } else {
      client.framing =
          make_http_framing(*http, std::move(response_headers), target->rpc.server_streaming());
    }
    return std::make_unique<Exchange>(*loop, *target, *std::move(head), std::move(client));
  }

 private:
  void resolve_routes(const transport::ServerOptions& options) {
    // The registry hands this index the same counters as the gRPC server's.
    methods_.emplace(table_, metrics_, options.timed_calls);
    for (const auto& [path, rpc] : all_routes()) {
      const auto* entry = methods_->find("/" + rpc->service()->full_name() + "/" + rpc->name());
      if (entry != nullptr)
        targets_.emplace(path, Target{*rpc, *entry, *methods_, usage_, parsers_});
    }
  }

  const Target* find_target(std::string_view path) const {
    const size_t version_end = path.find('/', 1);
    if (version_end == std::string_view::npos) return nullptr;
    const auto found = targets_.find(path.substr(version_end));
    return found == targets_.end() ? nullptr : &found->second;
  }

  const transport::MethodTable& table_;
  base::Registry& metrics_;
  base::Digests& digests_;
  Usage usage_;
  base::Executor parsers_;
  std::once_flag resolved_;
  std::optional<transport::MethodIndex> methods_;
  std::unordered_map<std::string_view, Target> targets_;
};

}  // namespace

http::GatewayHandler make_handler(const transport::MethodTable& methods, base::Registry& metrics,
                                  base::Digests& digests, base::Threads& threads,
                                  const base::Clock& clock) {
  return [gateway = std::make_shared<Gateway>(methods, metrics, digests, threads, clock)](
             const base::HttpRequest& request, base::Metadata response_headers,
             const std::shared_ptr<base::HttpAnswer>& http) {
    return gateway->serve(request, std::move(response_headers), http);
  };
}

}  // namespace keelson::gateway
