#include "api/base/http_client.h"

#include <utility>

namespace keelson::base {
namespace {

// Collects a whole answer.
class Collector final : public HttpReceiver {
 public:
  Collector(std::shared_ptr<HttpSender> sender, size_t most, Done<HttpResult> done)
      : sender_(std::move(sender)), most_(most), done_(std::move(done)) {}

  void on_head(HttpResponse head) override { result_.response = std::move(head); }
  bool on_data(std::string_view piece) override {
    std::string& body = result_.response.body;
    if (piece.size() <= most_ - body.size()) {
      body.append(piece);
      return true;
    }
    result_.error = "the response is larger than " + std::to_string(most_) + " bytes";
    sender_->cancel();
    return false;
  }
  void on_whole() override {}
  void on_end(std::string_view error) override {
    if (result_.error.empty()) result_.error = error;
    std::move(done_)(std::move(result_));
  }

 private:
  const std::shared_ptr<HttpSender> sender_;
  const size_t most_;
  Done<HttpResult> done_;
  HttpResult result_;
};

}  // namespace

void ask(HttpClient& client, HttpAsk ask, size_t most, Done<HttpResult> done) {
  client.open(std::move(ask), [&](std::shared_ptr<HttpSender> sender) {
    return std::make_unique<Collector>(std::move(sender), most, std::move(done));
  });
}

}  // namespace keelson::base
