// All keys of a server, whatever their size.
#include "backends/migrate/live/etcd_client.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <utility>

#include "api/model/kv_codec.h"

namespace keelson::follow {
namespace {

namespace wire = base::wire;

// Answers ranges, and like any gRPC client takes no message above its limit.
class Keys final : public Channel {
 public:
  explicit Keys(std::map<std::string, std::string>& keys) : keys_(keys) {}
  Outcome call(const std::string&, std::span<const std::string> requests,
               const Take& take) override {
    model::RangeRequest request;
    EXPECT_TRUE(model::decode(requests[0], request));
    std::string answer;
    int64_t count = 0;
    for (auto at = keys_.lower_bound(std::string(request.key));
         at != keys_.end() && count < request.limit; ++at, ++count) {
      model::KeyValue kv;
      kv.key = at->first;
      kv.value = at->second;
      kv.create = kv.mod = kv.version = 1;
      std::string bytes;
      model::encode(kv, bytes);
      wire::append_message(answer, 2, bytes);
    }
    ++calls;
    largest = std::max(largest, answer.size());
    if (answer.size() > kMost) {
      return {Outcome::Kind::kRefused, 8,
              "grpc: received message larger than max (N vs. 67108864)"};
    }
    take(answer);
    return {};
  }
  void shut() override {}

  static constexpr size_t kMost = size_t{64} << 20;
  static inline int calls;
  static inline size_t largest;

 private:
  std::map<std::string, std::string>& keys_;
};

class EachKey : public testing::Test {
 protected:
  void add(int count, const std::string& name, size_t bytes) {
    for (int i = 0; i < count; ++i) keys_[name + std::to_string(i)] = std::string(bytes, 'v');
  }
  Outcome read() {
    Keys::calls = 0;
    Keys::largest = 0;
    found_.clear();
    EtcdClient client([&](base::Duration, std::unique_ptr<Channel>& out) {
      out = std::make_unique<Keys>(keys_);
      return std::string();
    });
    return client.each_key(7, [&](const model::KeyValue& kv) {
      found_.emplace_back(kv.key);
      return found_.size() < most_;
    });
  }
  void expect_all() {
    std::vector<std::string> all;
    for (const auto& [key, value] : keys_) all.push_back(key);
    EXPECT_EQ(found_, all);
  }

  std::map<std::string, std::string> keys_;
  std::vector<std::string> found_;
  size_t most_ = SIZE_MAX;
};

TEST_F(EachKey, SmallOnesComeInLargePages) {
  add(10'000, "k", 10);
  ASSERT_TRUE(read().ok());
  expect_all();
  EXPECT_LE(Keys::calls, 20);
}

TEST_F(EachKey, None) {
  ASSERT_TRUE(read().ok());
  expect_all();
}

TEST_F(EachKey, UntilOneIsEnough) {
  add(100, "k", 10);
  most_ = 5;
  ASSERT_TRUE(read().ok());
  EXPECT_EQ(found_.size(), 5u);
  EXPECT_EQ(Keys::calls, 1);
}

// A thousand keys were asked for at once. Where these had more than 64 MiB the answer was refused,
// which looked like a lost connection, and was asked for again for ever.
TEST_F(EachKey, LargeOnesComeInSmallPages) {
  add(3000, "a", 10);
  add(150, "b", 1500 << 10);
  add(3000, "c", 10);
  ASSERT_TRUE(read().ok());
  expect_all();
  EXPECT_LE(Keys::calls, 60);
}

TEST_F(EachKey, OneThatNoAnswerHoldsIsRefusedWithTheLimit) {
  add(100, "a", 10);
  add(1, "b", Keys::kMost);
  const Outcome outcome = read();
  EXPECT_FALSE(outcome.transient());
  EXPECT_EQ(outcome.text,
            "the key behind a99 is too large to be read: grpc: received message larger than max "
            "(N vs. 67108864)");
  EXPECT_EQ(found_.size(), 100u);
}

}  // namespace
}  // namespace keelson::follow
