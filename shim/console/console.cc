#include "shim/console/console.h"

#include <algorithm>
#include <atomic>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/base/executor.h"
#include "api/base/status.h"
#include "shim/console/access.h"
#include "shim/console/assets.h"
#include "shim/console/history_route.h"
#include "shim/console/key_browser.h"
#include "shim/console/latency.h"
#include "shim/console/reports.h"

namespace keelson::console {
namespace {

using Respond = std::function<void(base::HttpResponse)>;

// In each queue. More get 429.
constexpr size_t kMaxWaitingRequests = 64;

struct Route {
  std::string_view path;
  bool slow;  // has threads of its own, so that it does not delay the other routes
  std::function<JsonOrError(const RouteCall&)> read;
};

std::vector<Route> make_routes(const LatencyHistory& latency, HistoryRoute& history) {
  const auto keys = [](const RouteCall& call) { return list_keys(call.sources.store, call.query); };
  const auto deleted = [](const RouteCall& call) {
    return list_deleted_keys(call.sources.store, call.query);
  };
  const auto versions = [](const RouteCall& call) {
    return list_versions(call.sources.store, call.query);
  };
  const auto value = [](const RouteCall& call) {
    return read_value(call.sources.store, *call.sources.key_manager.keys(), call.query);
  };
  const auto percentiles = [&latency](const RouteCall& call) -> JsonOrError {
    KEELSON_ASSIGN_OR_RETURN(const int64_t minutes, number_parameter(call.query, "minutes"));
    const int64_t kept = LatencyHistory::kRetention / std::chrono::minutes(1);
    return latency.report(std::chrono::minutes(minutes == 0 ? kept : std::min(minutes, kept)));
  };
  return {{"/api/status", false, report_status},
          {"/api/latency", false, percentiles},
          {"/api/keys", false, keys},
          {"/api/keys/deleted", false, deleted},
          {"/api/versions", false, versions},
          {"/api/value", false, value},
          {"/api/watches", false, report_watches},
          {"/api/backups", false, report_backups},
          {"/api/encryption", false, report_encryption},
          {"/api/history", true, [&history](const RouteCall& call) { return history.read(call); }},
          {"/api/leases", true, report_leases},
          {"/api/lease", true, report_lease},
          {"/api/encryption/counts", true, count_encrypted_values},
          {"/api/space", true, report_space},
          {"/api/doctor", true, report_doctor}};
}

Content content_of(std::string_view path) {
  constexpr std::string_view kStatusPaths[] = {"/api/session", "/api/status",     "/api/latency",
                                               "/api/backups", "/api/encryption", "/api/doctor"};
  return std::ranges::count(kStatusPaths, path) > 0 ? Content::kStatus : Content::kData;
}

base::HttpResponse asset_response(std::string_view path) {
  if (path == "/") path = "/index.html";
  const std::span<const Asset> all = assets();
  const auto asset = std::ranges::find(all, path, &Asset::path);
  if (asset == all.end()) return error_response(404, "no such page");
  const char* type = path.ends_with(".js")    ? "text/javascript; charset=utf-8"
                     : path.ends_with(".css") ? "text/css; charset=utf-8"
                     : path.ends_with(".svg") ? "image/svg+xml"
                                              : "text/html; charset=utf-8";
  return make_response(200, type, std::string(asset->content));
}

// The browser would not let another site read the response, but it would send the certificate and
// make the server do the work.
bool is_from_other_site(const base::HttpRequest& request) {
  const std::string_view site =
      base::find_header(request.headers, "sec-fetch-site").value_or("none");
  return site != "none" && site != "same-origin";
}

void run_on(base::Executor& executor, std::function<JsonOrError()> work, Respond respond) {
  executor.post([work = std::move(work), respond = std::move(respond)](base::JobStatus status) {
    if (status == base::JobStatus::kQueueFull)
      return respond(error_response(429, "the console is busy; try again shortly"));
    respond(json_response(status == base::JobStatus::kRun ? work()
                                                          : store_status(model::Error::kStopped)));
  });
}

base::Executor make_executor(const base::Runtime& runtime, const char* name, size_t threads) {
  return {runtime.threads,
          runtime.clock,
          {.name = name, .max_threads = threads, .max_queued = kMaxWaitingRequests - threads}};
}

class Router final : public Console {
 public:
  Router(Sources sources, HostCheck hosts)
      : sources_(std::move(sources)),
        hosts_(std::move(hosts)),
        access_(sources_.store, sources_.authenticator, sources_.runtime.clock,
                sources_.runtime.logger),
        latency_(sources_.runtime.metrics, sources_.runtime.clock),
        routes_(make_routes(latency_, history_)),
        fast_(make_executor(sources_.runtime, "console", 2)),
        slow_(make_executor(sources_.runtime, "console-slow", 4)),
        logins_(make_executor(sources_.runtime, "console-login", 1)) {}
  ~Router() override { stop(); }

  base::HttpHandler handler(Trust trust) override {
    return [this, trust](base::HttpRequest request, Respond respond) {
      serve(std::move(request), trust, std::move(respond));
    };
  }

  void start() override {
    latency_.sample();
    sampler_ = sources_.runtime.threads.start("console-metrics", [this] { keep_sampling(); });
    started_ = true;
  }

  void stop() override {
    waiter_.stop();
    history_.stop();
    sampler_.reset();
    for (base::Executor* executor : {&fast_, &slow_, &logins_}) executor->stop();
  }

 private:
  void keep_sampling() {
    while (waiter_.sleep(LatencyHistory::kInterval)) latency_.sample();
  }

  void serve(base::HttpRequest request, Trust trust, Respond respond) {
    if (!hosts_.allows(base::header(request.headers, "host"))) {
      return respond(error_response(
          421, "the console is not served under this host name; add it to --host-whitelist"));
    }
    const bool changes_session = request.path == "/api/login" || request.path == "/api/logout";
    if (const char* method = changes_session ? "POST" : "GET"; request.method != method) {
      base::HttpResponse response = error_response(405, "the console is read-only");
      response.headers.emplace_back("allow", method);
      return respond(std::move(response));
    }
    if (!request.path.starts_with("/api/")) return respond(asset_response(request.path));
    if (is_from_other_site(request))
      return respond(error_response(403, "other sites may not call the console"));
    if (waiter_.stopped()) return respond(json_response(store_status(model::Error::kStopped)));
    if (!caught_up_ && !(started_ && sources_.caught_up()))
      return respond(error_response(503, "the server is starting; see its log for progress"));
    caught_up_ = true;
    if (request.path == "/api/login") {
      const auto log_in = [this, request = std::move(request)] {
        return access_.log_in(request, waiter_);
      };
      return run_on(logins_, log_in, std::move(respond));
    }
    if (request.path == "/api/logout") {
      access_.log_out(request);
      return respond(json_response(Json::object()));
    }
    access_.check(request, trust, content_of(request.path),
                  [this, path = request.path, query = request.query,
                   respond = std::move(respond)](const absl::StatusOr<std::string>& user) {
                    if (path == "/api/session") return respond(describe_session(user));
                    if (!user.ok()) return respond(json_response(user.status()));
                    serve_data(path, query, respond);
                  });
  }

  // Tells a page whether to show data, the login form or an error.
  base::HttpResponse describe_session(const absl::StatusOr<std::string>& user) const {
    if (user.ok())
      return json_response(Json{{"granted", true}, {"user", *user}, {"member", sources_.name}});
    return json_response(Json{{"granted", false},
                              {"can_log_in", sources_.store.auth_required()},
                              {"reason", base::error_text(user.status())}});
  }

  void serve_data(const std::string& path, const std::string& query, const Respond& respond) {
    const auto route = std::ranges::find(routes_, path, &Route::path);
    if (route == routes_.end()) return respond(error_response(404, "no such route"));
    const auto read = [this, route, query] {
      return route->read({sources_, http::Query(query), waiter_});
    };
    run_on(route->slow ? slow_ : fast_, read, respond);
  }

  const Sources sources_;
  const HostCheck hosts_;
  Access access_;
  LatencyHistory latency_;
  HistoryRoute history_;
  const std::vector<Route> routes_;
  std::atomic<bool> started_{false}, caught_up_{false};
  base::Waiter waiter_;
  // Logins are anonymous, so they must not take the place of operators' requests.
  base::Executor fast_, slow_, logins_;
  std::unique_ptr<base::Thread> sampler_;
};

}  // namespace

std::unique_ptr<Console> Console::make(Sources sources, HostCheck hosts) {
  return std::make_unique<Router>(std::move(sources), std::move(hosts));
}

}  // namespace keelson::console
