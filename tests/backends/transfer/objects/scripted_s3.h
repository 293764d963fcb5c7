// An S3 store whose HTTP requests are recorded and answered from a script, on a manual clock.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backends/transfer/objects/s3_store.h"
#include "tests/backends/transfer/objects/contract.h"
#include "tests/support/manual_clock.h"
#include "tests/support/sim_disk.h"

namespace keelson::objects {

struct Answer {
  int status = 200;  // 0: the connection fails before a response
  std::string body = "";
  Headers headers = {{"etag", "\"v1\""}};
  bool breaks = false;  // after the body
  base::Duration takes{0};
};

inline Answer error_answer(int status, const std::string& code, const std::string& more = "") {
  return {status, "<?xml version=\"1.0\"?><Error><Code>" + code + "</Code>" + more + "</Error>"};
}

struct SentRequest {
  std::string line;  // "METHOD URL"
  Headers headers;
  std::string body;
  bool direct;
};

class ScriptedS3 : public testing::Test {
 protected:
  void TearDown() override { EXPECT_EQ(script_.size(), 0u) << "answers that nothing asked for"; }

  std::unique_ptr<ObjectStore> open(const std::string& url = "s3://b/p?endpoint=http://s3.test") {
    const auto s3 = std::get<S3Url>(parse_store_url(url).value());
    const Environment environment = environment_of(variables_);
    const S3Address address =
        resolve_address(s3, environment, read_profile(disk_, environment)).value();
    return make_s3_store(std::make_unique<S3Client>(
                             S3ClientOptions{s3.bucket, address, environment, 7, s3.encryption},
                             std::make_unique<Transport>(*this), disk_, clock_),
                         s3.prefix);
  }

  std::vector<std::string> request_lines() const {
    std::vector<std::string> lines;
    for (const SentRequest& request : sent_) lines.push_back(request.line);
    return lines;
  }

  Variables variables_{{"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "very/secret"}};
  tests::SimDisk disk_{1};
  tests::ManualClock clock_;
  std::deque<Answer> script_;
  std::vector<SentRequest> sent_;
  std::vector<base::Duration> pauses_;
  std::function<void()> on_request_ = [] {};  // may extend the script

 private:
  class Transport final : public HttpTransport {
   public:
    explicit Transport(ScriptedS3& test) : test_(test) {}
    absl::StatusOr<HttpResponse> send(const HttpRequest& request) override {
      return test_.answer(request);
    }
    void pause(base::Duration duration) override {
      test_.pauses_.push_back(duration);
      test_.clock_.advance(duration);
    }
    void cancel() override {}
    bool cancelled() const override { return false; }

   private:
    ScriptedS3& test_;
  };

  absl::StatusOr<HttpResponse> answer(const HttpRequest& request) {
    sent_.push_back({request.method + " " + request.url, request.headers, std::string(request.body),
                     request.direct});
    on_request_();
    if (script_.empty()) {
      ADD_FAILURE() << "unexpected request " << sent_.back().line;
      return absl::InternalError("the script has ended");
    }
    const Answer next = script_.front();
    script_.pop_front();
    clock_.advance(next.takes);
    HttpResponse response{next.status, next.headers, ""};
    if (request.sink && response.succeeded()) {
      for (size_t at = 0; at < next.body.size(); at += 2) {
        KEELSON_RETURN_IF_ERROR(request.sink(response, next.body.substr(at, 2)));
      }
    } else {
      response.body = next.body;
    }
    if (next.status == 0 || next.breaks) return absl::UnavailableError("connection reset");
    return response;
  }
};

}  // namespace keelson::objects
