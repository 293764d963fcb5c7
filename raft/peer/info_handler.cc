#include "raft/peer/info_handler.h"

#include <string>
#include <utility>

#include "absl/time/time.h"
#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "raft/peer/responses.h"

namespace keelson::peer {
namespace {

using Respond = std::function<void(base::HttpResponse)>;

std::string quoted(const std::string& text, std::string_view if_empty) {
  return "\"" + (text.empty() ? std::string(if_empty) : text) + "\"";
}

base::HttpResponse json(std::string text) {
  return {200, {{"content-type", "application/json"}}, std::move(text)};
}

// As Go writes it: "2026-01-02T03:04:05.678Z", without trailing zeros in the fraction.
std::string format_rfc3339(base::WallTime time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromUnixNanos(time.since_epoch.count()),
                          absl::UTCTimeZone());
}

class InfoEndpoints {
 public:
  explicit InfoEndpoints(InfoDependencies deps) : deps_(deps) {}

  // Returns false for an unknown path.
  bool handle(const base::HttpRequest& request, Respond& respond) const {
    if (request.path == "/raft/probing") {
      respond(json("{\"OK\":true,\"Now\":\"" + format_rfc3339(deps_.clock.wall()) + "\"}\n"));
      return true;
    }
    void (InfoEndpoints::*endpoint)(Respond&) const = nullptr;
    if (request.path == "/version") endpoint = &InfoEndpoints::version;
    if (request.path == "/members") endpoint = &InfoEndpoints::members;
    if (request.path == "/downgrade/enabled") endpoint = &InfoEndpoints::downgrade;
    if (endpoint == nullptr) return false;
    if (request.method == "GET") {
      (this->*endpoint)(respond);
      return true;
    }
    respond(base::method_not_allowed("GET"));
    return true;
  }

 private:
  void version(Respond& respond) const {
    respond(json("{\"etcdserver\":" + quoted("", base::kEtcdVersion) +
                 ",\"etcdcluster\":" + quoted(deps_.view.cluster_version(), "not_decided") +
                 ",\"storage\":" + quoted(deps_.view.storage_version(), "unknown") + "}"));
  }
  void members(Respond& respond) const {
    respond(with_cluster_id(json(deps_.view.members_json() + "\n")));
  }
  void downgrade(Respond& respond) const {
    deps_.view.downgrade([self = *this, respond = std::move(respond)](const Downgrade& state) {
      if (!state.error.empty())
        return respond(
            self.with_cluster_id(text_response(500, "failed linearized read: " + state.error)));
      respond(self.with_cluster_id({200,
                                    {{"content-type", "text/plain; charset=utf-8"}},
                                    state.enabled ? "true" : "false"}));
    });
  }
  base::HttpResponse with_cluster_id(base::HttpResponse response) const {
    response.headers.emplace_back("x-etcd-cluster-id", base::hex_id(deps_.cluster.value()));
    return response;
  }

  const InfoDependencies deps_;
};

}  // namespace

base::HttpHandler info_handler(InfoDependencies deps, base::HttpHandler fallback) {
  return [endpoints = InfoEndpoints(deps), fallback = std::move(fallback)](
             base::HttpRequest request, Respond respond) {
    if (endpoints.handle(request, respond)) return;
    if (fallback) return fallback(std::move(request), std::move(respond));
    respond(text_response(404, "404 page not found"));
  };
}

}  // namespace keelson::peer
