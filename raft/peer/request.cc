#include "raft/peer/request.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "raft/peer/headers.h"
#include "raft/peer/peer_state.h"

namespace keelson::peer {
namespace {

// So that a silent URL leaves the caller time for the next one. Raft's streams allow as much.
constexpr base::Duration kConnectTimeoutBeforeLastUrl = std::chrono::seconds(2);

// Kept alive by the request in flight.
class FailoverCall : public std::enable_shared_from_this<FailoverCall> {
 public:
  FailoverCall(const Client& client, std::vector<std::string> urls, Request request,
               base::Done<base::HttpResult> done)
      : client_(client.http),
        urls_(std::move(urls)),
        request_(std::move(request)),
        done_(std::move(done)) {
    if (urls_.size() > 1 && client.find_peer) peer_ = client.find_peer(urls_[0]);
    if (const auto current = peer_ ? peer_->address() : std::nullopt)
      std::ranges::rotate(urls_, std::ranges::find(urls_, current->url));
  }

  void try_next_url(base::HttpResult last) {
    if (next_ == urls_.size()) return std::move(done_)(std::move(last));
    const std::string& url = urls_[next_++];
    const std::optional<base::HttpTarget> target = parse_dial_url(url);
    if (!target) return try_next_url({"\"" + url + "\" is not a valid peer URL", {}});
    base::HttpAsk call;
    call.target = *target;
    call.request.method = request_.method;
    call.request.path = request_.path;
    call.request.headers = request_.headers;
    call.request.body = request_.body;
    call.connect_within = next_ == urls_.size()
                              ? request_.timeout
                              : std::min(request_.timeout, kConnectTimeoutBeforeLastUrl);
    call.patience = {request_.timeout, request_.timeout};
    base::ask(client_, std::move(call), request_.max_response_bytes,
              [self = shared_from_this(), &url](base::HttpResult result) {
                // A stranger at one of the URLs may respond too, but not with success.
                if (result.error.empty() && result.response.status < 300 && self->peer_)
                  self->peer_->mark_reachable(url);
                if (!result.error.empty() || result.response.status >= 500)
                  return self->try_next_url(std::move(result));
                std::move(self->done_)(std::move(result));
              });
  }

 private:
  base::HttpClient& client_;
  std::shared_ptr<PeerState> peer_;  // null if it is unknown, or has one URL
  std::vector<std::string> urls_;
  const Request request_;
  base::Done<base::HttpResult> done_;
  size_t next_ = 0;
};

}  // namespace

void request_with_failover(const Client& client, std::vector<std::string> peer_urls,
                           Request request, base::Done<base::HttpResult> done) {
  std::make_shared<FailoverCall>(client, std::move(peer_urls), std::move(request), std::move(done))
      ->try_next_url({"peer has no URL", {}});
}

}  // namespace keelson::peer
