// All keys of a server, whatever their size.
#include "cli/migrate/live/etcd_client.h"

#include <gtest/gtest.h>

#include <map>
#include <utility>

#include "tests/cli/migrate/live/fake_channel.h"

namespace keelson::migrate::live {
namespace {

// Serves ranges and, like any gRPC client, rejects a response above the size limit.
struct Keys {
  static constexpr size_t kMost = size_t{64} << 20;

  absl::Status serve(const pb::RangeRequest& request, pb::RangeResponse& response) {
    ++calls;
    for (auto at = keys.lower_bound(request.key());
         at != keys.end() && response.kvs_size() < request.limit(); ++at) {
      mvccpb::KeyValue& kv = *response.add_kvs();
      kv.set_key(at->first);
      kv.set_value(at->second);
      response.set_more(std::next(at) != keys.end());
    }
    if (response.ByteSizeLong() <= kMost) return absl::OkStatus();
    return absl::ResourceExhaustedError("grpc: received message larger than max (N vs. 67108864)");
  }

  const std::map<std::string, std::string>& keys;
  int calls = 0;
};

class EachKey : public testing::Test {
 protected:
  void add(int count, const std::string& name, size_t bytes) {
    for (int i = 0; i < count; ++i) keys_[name + std::to_string(i)] = std::string(bytes, 'v');
  }
  absl::Status read() {
    EtcdClient client(dial_fake(server_));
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
  Keys server_{keys_};
  std::vector<std::string> found_;
  size_t most_ = SIZE_MAX;
};

TEST_F(EachKey, SmallOnesComeInLargePages) {
  add(10'000, "k", 10);
  ASSERT_TRUE(read().ok());
  expect_all();
  EXPECT_LE(server_.calls, 20);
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
  EXPECT_EQ(server_.calls, 1);
}

// A thousand keys were asked for at once. Where these had more than 64 MiB the answer was refused,
// which looked like a lost connection, and was asked for again for ever.
TEST_F(EachKey, LargeOnesComeInSmallPages) {
  add(3000, "a", 10);
  add(150, "b", 1500 << 10);
  add(3000, "c", 10);
  ASSERT_TRUE(read().ok());
  expect_all();
  EXPECT_LE(server_.calls, 60);
}

TEST_F(EachKey, OneThatNoAnswerHoldsIsRefusedWithTheLimit) {
  add(100, "a", 10);
  add(1, "b", Keys::kMost);
  const absl::Status status = read();
  EXPECT_FALSE(model::is_transient(status));
  EXPECT_EQ(status.message(),
            "the key after a99 is too large to read: grpc: received message larger than max "
            "(N vs. 67108864)");
  EXPECT_EQ(found_.size(), 100u);
}

}  // namespace
}  // namespace keelson::migrate::live
