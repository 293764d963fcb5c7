// The parsers of requests and answers by themselves.
#include "shim/transport/http1/http1_parser.h"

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
    const Http1Step step = answer.next(rest);
    out += answer.data;
    in.erase(0, in.size() - rest.size());
    if (step == Http1Step::kHead) out = std::to_string(answer.response.status) + " ";
    if (step == Http1Step::kError) return out + answer.error();
    if (step == Http1Step::kWhole) return out + " whole, then " + std::string(in).append(bytes);
    if (step == Http1Step::kHead || step == Http1Step::kData) continue;
    if (bytes.empty()) return out + (answer.ends_with_connection() ? " whole" : " cut");
    in.append(bytes.substr(0, most));
    bytes.remove_prefix(std::min(most, bytes.size()));
  }
}

TEST(Http1Parser, OnlyTheConnectionHeaderDecidesOnKeepAlive) {
  const auto keeps_alive = [](const std::string& version, const std::string& header) {
    const std::string head = "GET / HTTP/" + version + "\r\nHost: a\r\n" + header + "\r\n\r\n";
    std::string_view in = head;
    Http1Parser parser(100);
    EXPECT_EQ(parser.next(in), Http1Step::kWhole);
    return parser.keep_alive;
  };
  EXPECT_TRUE(keeps_alive("1.1", "Proxy-Connection: close"));
  EXPECT_FALSE(keeps_alive("1.1", "Connection: TE, Close"));
  EXPECT_FALSE(keeps_alive("1.0", "Proxy-Connection: keep-alive"));
  EXPECT_TRUE(keeps_alive("1.0", "Connection: Keep-Alive"));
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

TEST(Http1Answer, TheBodyIsNotCopiedAndHasNoLimit) {
  Http1Answer answer;
  answer.begin({});
  std::string_view in = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  ASSERT_EQ(answer.next(in), Http1Step::kHead);
  const std::string chunk = "100000\r\n" + std::string(1 << 20, 'x') + "\r\n";
  for (int i = 0; i < 5000; ++i) {  // more than 4 GiB
    in = chunk;
    ASSERT_EQ(answer.next(in), Http1Step::kData);
    ASSERT_EQ(static_cast<const void*>(answer.data.data()), chunk.data() + 8);
    ASSERT_EQ(answer.data.size(), size_t{1} << 20);
    ASSERT_EQ(answer.next(in), Http1Step::kNeedMore);
    ASSERT_EQ(in, "") << "nothing is left for the caller to keep";
  }
}

// The names of the request's headers and its body, or the status that refuses it.
std::string request_outcome(std::string_view bytes, size_t most) {
  Http1Parser parser(20);
  std::string in;
  while (true) {
    std::string_view rest = in;
    const Http1Step step = parser.next(rest);
    in.erase(0, in.size() - rest.size());
    if (step == Http1Step::kError) return std::to_string(parser.error_status());
    if (step == Http1Step::kWhole) break;
    if (step == Http1Step::kHead) continue;
    if (bytes.empty()) return "cut";
    in.append(bytes.substr(0, most));
    bytes.remove_prefix(std::min(most, bytes.size()));
  }
  std::string out;
  for (const auto& [name, value] : parser.request.headers) out += name + " ";
  return out + parser.request.body;
}

void expect_request(const std::string& bytes, const std::string& expected) {
  const size_t smallest = bytes.size() < 1000 ? 1 : 500;
  for (const size_t most : {smallest, smallest + 2, bytes.size()})
    EXPECT_EQ(request_outcome(bytes, most), expected) << most << ": " << bytes.substr(0, 200);
}

TEST(Http1Parser, Heads) {
  const std::string start = "POST / HTTP/1.1\r\nHost: a\r\n";
  expect_request("\r\n\r\nPOST / HTTP/1.1\nHost: a\r\nContent-Length: 2\n\n\n\n",
                 "host content-length \n\n");
  expect_request(start + "Content-Length: 1\r\nContent-Length: 1\r\n\r\nx",
                 "host content-length content-length x");
  expect_request(start + "A: " + std::string(60'000, 'a') + "\r\n\r\n", "host a ");
  expect_request(start + "A: b\r\n\tc\r\n\r\n", "400");
  expect_request(start + "A: b\rC: d\r\n\r\n", "400");
  expect_request(start + "Content-Length: 1, 1\r\n\r\nx", "400");
  expect_request(start + "Content-Length: +1\r\n\r\nx", "400");
  expect_request(start + "Content-Length: 99999999999999999999\r\n\r\n", "400");
  expect_request(start + "Content-Length: 21\r\n\r\n", "413");
  expect_request(start + "Transfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n", "400");
  expect_request(start + "Transfer-Encoding: gzip, chunked\r\n\r\n", "501");
  expect_request(start + "Transfer-Encoding: chunked, gzip\r\n\r\n", "501");
  expect_request(start + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n", "501");
  expect_request("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", "400");
  expect_request("GET / HTTP/1.2\r\nHost: a\r\n\r\n", "505");
  expect_request("GET /\x01 HTTP/1.1\r\nHost: a\r\n\r\n", "400");
}

TEST(Http1Parser, Chunks) {
  const std::string head = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: Chunked\r\n\r\n";
  const std::string names = "host transfer-encoding ";
  expect_request(head + "0\r\n\r\n", names);
  // Go takes padded sizes and any extension.
  expect_request(head + "02  \r\nab\r\n1;\r\nc\r\n1;a=\"\r\nd\r\n0;x\r\n\r\n", names + "abcd");
  expect_request(head + "1\r\na\r\n0\r\nAuthorization: b\r\n\r\n", names + "a");
  for (const char* broken :
       {"1\na\r\n0\r\n\r\n", "1\r\na\n0\r\n\r\n", "1;a\nb\r\na\r\n0\r\n\r\n", "1;a\rb\r\n", "\r\n",
        "1\r\na\r\n\r\n", "1\r\na;\r\n0\r\n\r\n", "0x1\r\na\r\n0\r\n\r\n", "-1\r\n", "1 1\r\n",
        "0\r\n\n", "10000000000000001\r\na\r\n", "0\r\nno colon\r\n\r\n"})
    expect_request(head + broken, "400");
  expect_request(head + "1;" + std::string(9000, 'e'), "400");
  expect_request(head + "a\r\n0123456789\r\nb\r\n", "413");
  expect_request(head + "1\r\na\r\nffffffffffffffff\r\n", "413");
  std::string trailers;
  while (trailers.size() < 70'000) trailers += "A: " + std::string(100, 'b') + "\r\n";
  expect_request(head + "0\r\n" + trailers, "431");
}

}  // namespace
}  // namespace keelson::transport
