#include "raft/peer/request.h"

#include <memory>
#include <optional>
#include <utility>

#include "raft/peer/headers.h"

namespace keelson::peer {
namespace {

// Kept alive by the request in flight.
class FailoverCall : public std::enable_shared_from_this<FailoverCall> {
 public:
  FailoverCall(base::HttpClient& client, std::vector<std::string> urls, Request request,
               base::Done<base::HttpResult> done)
      : client_(client),
        urls_(std::move(urls)),
        request_(std::move(request)),
        done_(std::move(done)) {}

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
    call.connect_within = request_.timeout;
    call.patience = {request_.timeout, request_.timeout};
    base::ask(client_, std::move(call), request_.max_response_bytes,
              [self = shared_from_this()](base::HttpResult result) {
                if (!result.error.empty() || result.response.status >= 500)
                  return self->try_next_url(std::move(result));
                std::move(self->done_)(std::move(result));
              });
  }

 private:
  base::HttpClient& client_;
  const std::vector<std::string> urls_;
  const Request request_;
  base::Done<base::HttpResult> done_;
  size_t next_ = 0;
};

}  // namespace

void request_with_failover(base::HttpClient& client, std::vector<std::string> peer_urls,
                           Request request, base::Done<base::HttpResult> done) {
  std::make_shared<FailoverCall>(client, std::move(peer_urls), std::move(request), std::move(done))
      ->try_next_url({"peer has no URL", {}});
}

}  // namespace keelson::peer
