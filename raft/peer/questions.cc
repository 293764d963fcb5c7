#include "raft/peer/questions.h"

#include <memory>
#include <optional>
#include <utility>

#include "raft/peer/headers.h"

namespace keelson::peer {
namespace {

// Kept by the request under way.
class Round : public std::enable_shared_from_this<Round> {
 public:
  Round(base::HttpClient& client, std::vector<std::string> urls, Question question,
        base::Done<base::HttpResult> done)
      : client_(client),
        urls_(std::move(urls)),
        question_(std::move(question)),
        done_(std::move(done)) {}

  void go_on(base::HttpResult last) {
    if (next_ == urls_.size()) return std::move(done_)(std::move(last));
    const std::string& url = urls_[next_++];
    const std::optional<base::HttpTarget> target = parse_url(url);
    if (!target) return go_on({"\"" + url + "\" is no peer URL", {}});
    base::HttpAsk ask;
    ask.target = *target;
    ask.request.method = question_.method;
    ask.request.path = question_.path;
    ask.request.headers = question_.headers;
    ask.request.body = question_.body;
    ask.connect_within = question_.patience;
    ask.patience = {question_.patience, question_.patience};
    base::ask(client_, std::move(ask), question_.max_response_bytes,
              [self = shared_from_this()](base::HttpResult result) {
                if (!result.error.empty() || result.response.status >= 500)
                  return self->go_on(std::move(result));
                std::move(self->done_)(std::move(result));
              });
  }

 private:
  base::HttpClient& client_;
  const std::vector<std::string> urls_;
  const Question question_;
  base::Done<base::HttpResult> done_;
  size_t next_ = 0;
};

}  // namespace

void ask_one_of(base::HttpClient& client, std::vector<std::string> peer_urls, Question question,
                base::Done<base::HttpResult> done) {
  std::make_shared<Round>(client, std::move(peer_urls), std::move(question), std::move(done))
      ->go_on({"there is no peer URL", {}});
}

}  // namespace keelson::peer
