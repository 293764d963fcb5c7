// The parser of answers by itself.
#include "shim/transport/client/http1_answer.h"

#include <gtest/gtest.h>

#include <random>
#include <string>

#include "tests/support/seed.h"

namespace keelson::transport {
namespace {

// What comes of `bytes` when they arrive `most` at a time: status, body, and how it ends.
std::string outcome(std::string_view bytes, size_t most) {
  Http1Answer answer;
  answer.begin({});
  std::string in, out;
  while (true) {
    std::string_view rest = in;
    const Http1Answer::Step step = answer.next(rest);
    out += answer.data;
    in.erase(0, in.size() - rest.size());
    if (step == Http1Answer::Step::kHead) out = std::to_string(answer.response.status) + " ";
    if (step == Http1Answer::Step::kError) return out + answer.error();
    if (step == Http1Answer::Step::kWhole)
      return out + " whole, then " + std::string(in).append(bytes);
    if (step == Http1Answer::Step::kHead || step == Http1Answer::Step::kData) continue;
    if (bytes.empty()) return out + (answer.ends_with_connection() ? " whole" : " cut");
    in.append(bytes.substr(0, most));
    bytes.remove_prefix(std::min(most, bytes.size()));
  }
}

TEST(Http1Answer, IsTheSameHoweverItIsCut) {
  const std::string answers[] = {
      "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nbodyHTTP/1.1 ",
      "\r\nHTTP/1.0 200 OK\nA: b\n\nall of it",
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
      "a;x=y\r\n0123456789\r\n1\r\nx\r\n0\r\nA: b\r\n\r\nmore",
  };
  EXPECT_EQ(outcome(answers[0], 1000), "200 body whole, then HTTP/1.1 ");
  EXPECT_EQ(outcome(answers[1], 1000), "200 all of it whole");
  EXPECT_EQ(outcome(answers[2], 1000), "200 0123456789x whole, then more");
  std::mt19937_64 random(tests::run_seed());
  for (int i = 0; i < 20'000; ++i) {
    std::string answer = answers[random() % std::size(answers)];
    // Up to three bytes become others of its own, or are lost.
    for (size_t changes = random() % 4; changes > 0; --changes) {
      const size_t at = random() % answer.size();
      if (random() % 2 == 0)
        answer[at] = answer[random() % answer.size()];
      else
        answer.erase(at, 1);
    }
    const std::string whole = outcome(answer, 1000);
    ASSERT_EQ(outcome(answer, 1), whole) << answer;
    ASSERT_EQ(outcome(answer, 1 + random() % 30), whole) << answer;
  }
}

}  // namespace
}  // namespace keelson::transport
