#include "shim/http/router.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "api/base/check.h"
#include "api/base/etcd_version.h"
#include "api/base/mutex.h"
#include "shim/http/encoding.h"
#include "shim/http/health.h"
#include "shim/http/query.h"

namespace keelson::http {

namespace {
using transport::HttpRequest;
using transport::HttpResponse;

HttpResponse not_found() {
  return base::text_response(404, "404 page not found\n");
}

bool contains(const std::vector<std::string>& list, std::string_view item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

// A probe itself or one of its single checks.
bool is_probe(std::string_view path, std::string_view probe) {
  return path.starts_with(probe) && (path.size() == probe.size() || path[probe.size()] == '/');
}

// "host:port" or "[::1]:port" without the port.
std::string host_only(const std::string& host) {
  size_t colon = host.rfind(':');
  size_t bracket = host.rfind(']');
  bool has_port = colon != std::string::npos && (bracket == std::string::npos || colon > bracket) &&
                  (bracket != std::string::npos || host.find(':') == colon);
  std::string out = has_port ? host.substr(0, colon) : host;
  if (out.size() >= 2 && out.front() == '[' && out.back() == ']')
    out = out.substr(1, out.size() - 2);
  return out;
}

std::string collapse_slashes(std::string path) {
  const auto both_slashes = [](char a, char b) { return a == '/' && b == '/'; };
  path.erase(std::unique(path.begin(), path.end(), both_slashes), path.end());
  return path;
}

// An empty version is not known yet.
HttpResponse version_response(const std::string& cluster, const std::string& storage) {
  return {200,
          {{"content-type", "application/json"}},
          R"({"etcdserver":")" + std::string(base::kEtcdVersion) + R"(","etcdcluster":")" +
              (cluster.empty() ? "not_decided" : cluster) + R"(","storage":")" +
              (storage.empty() ? "unknown" : storage) + "\"}"};
}

class Router {
 public:
  Router(base::Logger& logger, base::Registry& metrics, HttpOptions options)
      : logger_(logger),
        metrics_(metrics),
        pages_(metrics.counter("promhttp_metric_handler_requests_total",
                               "Scrapes by HTTP status code.", {{"code", "200"}})),
        pages_now_(metrics.gauge("promhttp_metric_handler_requests_in_flight",
                                 "Scrapes in flight, including this one.")),
        options_(std::move(options)) {}

  void on_ready(model::StoreHealth& store, model::Cluster& cluster) {
    KEELSON_CHECK(!ready_, "the start ends once");
    store_ = &store;
    cluster_ = &cluster;
    health_.emplace(store, logger_, metrics_, options_.encryption_fault);
    std::deque<Respond> waiting;
    {
      const base::Lock lock(waiting_mutex_);
      ready_ = true;
      waiting.swap(waiting_for_version_);
    }
    for (const Respond& respond : waiting) respond(current_version());
  }

  void serve_client(HttpRequest request, Respond respond) {
    if (!host_allowed(request)) {
      respond(base::text_response(421, "unrecognized Host \"" +
                                           std::string(base::header(request.headers, "host")) +
                                           "\": it is not in --host-whitelist\n"));
      return;
    }
    Respond with_cors = [this, origin = std::string(base::header(request.headers, "origin")),
                         respond = std::move(respond)](HttpResponse response) {
      add_cors(origin, response.headers);
      respond(std::move(response));
    };
    if (request.method == "OPTIONS") {
      with_cors({200, {}, ""});
      return;
    }
    if (is_for_gateway(collapse_slashes(request.path)))
      return with_cors(gateway_rejection(request));
    route(request, std::move(with_cors));
  }

  base::HttpStreamHandler route_stream(const HttpRequest& head) const {
    if (!ready_ || !is_for_gateway(head.path) || head.path.find("//") != std::string::npos ||
        head.method == "OPTIONS" || !host_allowed(head) || has_ignored_common_name(head)) {
      return nullptr;
    }
    return [this](HttpRequest request, std::shared_ptr<base::HttpAnswer> response) {
      base::Metadata cors;
      add_cors(base::header(request.headers, "origin"), cors);
      return options_.gateway(std::move(request), std::move(cors), std::move(response));
    };
  }

  void serve_metrics(const HttpRequest& request, Respond respond) {
    bool served = request.path == "/metrics" || request.path == "/health" ||
                  is_probe(request.path, "/livez") || is_probe(request.path, "/readyz");
    served ? route(request, std::move(respond)) : respond(not_found());
  }

 private:
  bool is_for_gateway(std::string_view path) const {
    return options_.gateway && (path.starts_with("/v3/") || path.starts_with("/v3beta/"));
  }

  // The gateway never takes a certificate's CN as the user. Like etcd, it says so rather than
  // ignore it.
  bool has_ignored_common_name(const HttpRequest& request) const {
    return options_.client_cert_auth && !request.peer.common_name.empty() &&
           store_->auth_required();
  }

  HttpResponse gateway_rejection(const HttpRequest& request) const {
    // An endpoint that was configured with a trailing slash gives such paths.
    if (std::string path = collapse_slashes(request.path); path != request.path) {
      return {307, {{"location", std::move(path)}}, ""};
    }
    if (ready_ && has_ignored_common_name(request)) {
      return base::text_response(
          400,
          "CommonName of client sending a request against gateway will be ignored and not "
          "used as expected\n");
    }
    return {503,
            {{"content-type", "application/json"}},
            R"({"code":14,"message":"the server is starting; see its log for progress"})"};
  }

  bool host_allowed(const HttpRequest& request) const {
    if (request.peer.tls || options_.host_whitelist.empty()) return true;
    if (contains(options_.host_whitelist, "*")) return true;
    return contains(options_.host_whitelist,
                    host_only(std::string(base::header(request.headers, "host"))));
  }

  void add_cors(std::string_view origin, base::Metadata& headers) const {
    std::string allowed;
    if (options_.cors.empty() || contains(options_.cors, "*")) {
      allowed = "*";
    } else if (contains(options_.cors, origin)) {
      allowed = origin;
    } else {
      return;
    }
    headers.emplace_back("access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE");
    headers.emplace_back("access-control-allow-origin", allowed);
    headers.emplace_back("access-control-allow-headers", "accept, content-type, authorization");
  }

  void route(const HttpRequest& request, Respond respond) {
    std::string_view path = request.path;
    if (path == "/metrics") {
      return metrics(request, respond);
    }
    if (!known(path)) {
      respond(not_found());
    } else if (request.method != "GET") {
      respond(base::method_not_allowed("GET"));
    } else {
      get(path, Query(request.query), std::move(respond));
    }
  }

  static bool known(std::string_view path) {
    return path == "/health" || path == "/version" || path == "/debug/vars" ||
           is_probe(path, "/livez") || is_probe(path, "/readyz");
  }

  void metrics(const HttpRequest& request, const Respond& respond) {
    pages_now_.add(1);
    HttpResponse response{
        200,
        {{"content-type", "text/plain; version=0.0.4; charset=utf-8; escaping=underscores"},
         {"vary", "Accept-Encoding"}},
        metrics_.text()};
    if (prefers_gzip(base::header(request.headers, "accept-encoding"))) {
      response.headers.emplace_back("content-encoding", "gzip");
      response.body = gzip(response.body);
    }
    respond(std::move(response));
    pages_now_.add(-1);
    pages_.add();
  }

  void get(std::string_view path, const Query& query, Respond respond) {
    if (path == "/version") return version(std::move(respond));
    if (!ready_) return respond(while_starting(path, query));
    if (path == "/health") return health_->health(query, std::move(respond));
    if (path == "/debug/vars") return vars(respond);
    bool live = path.starts_with("/livez");
    std::string_view rest = path.substr(live ? 6 : 7);
    std::string_view check = rest.empty() ? rest : rest.substr(1);
    if (!rest.empty() && check.empty()) return respond(not_found());
    live ? health_->livez(check, query, std::move(respond))
         : health_->readyz(check, query, std::move(respond));
  }

  HttpResponse current_version() const {
    return version_response(cluster_->cluster_version(), store_->status().storage_version);
  }

  // As in etcd, the response waits for the end of the start. APISIX picks its members by this path:
  // it skips a silent one, but exits on an error, or if a member that has responded fails its
  // login.
  void version(Respond respond) {
    Respond displaced;
    {
      const base::Lock lock(waiting_mutex_);
      if (!ready_) {
        waiting_for_version_.push_back(std::exchange(respond, nullptr));
        if (waiting_for_version_.size() <= kMaxWaitingForVersion) return;
        displaced = std::move(waiting_for_version_.front());
        waiting_for_version_.pop_front();
      }
    }
    if (displaced) return displaced(version_response("", ""));
    respond(current_version());
  }

  void vars(const Respond& respond) {
    respond({200,
             {{"content-type", "application/json; charset=utf-8"}},
             debug_vars(options_.vars ? options_.vars() : Vars(), store_->status(),
                        cluster_->local_id())});
  }

  base::Logger& logger_;
  base::Registry& metrics_;
  base::Counter& pages_;
  base::Gauge& pages_now_;
  HttpOptions options_;
  base::Mutex waiting_mutex_;
  std::deque<Respond> waiting_for_version_ ABSL_GUARDED_BY(waiting_mutex_);  // oldest first
  std::atomic<bool> ready_{false};                                           // what follows is set
  model::StoreHealth* store_ = nullptr;
  model::Cluster* cluster_ = nullptr;
  std::optional<Health> health_;
};
}  // namespace

Handlers make_handlers(base::Logger& logger, base::Registry& metrics, HttpOptions options) {
  auto router = std::make_shared<Router>(logger, metrics, std::move(options));
  return {[router](HttpRequest request, Respond respond) {
            router->serve_client(std::move(request), std::move(respond));
          },
          [router](const HttpRequest& request, Respond respond) {
            router->serve_metrics(request, std::move(respond));
          },
          [router](model::StoreHealth& store, model::Cluster& cluster) {
            router->on_ready(store, cluster);
          },
          [router](const HttpRequest& head) { return router->route_stream(head); }};
}

}  // namespace keelson::http
