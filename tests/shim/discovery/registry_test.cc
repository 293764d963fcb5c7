// Members find each other by a registry, here a few keys in memory.
#include "shim/discovery/registry.h"

#include <gtest/gtest.h>

#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>

#include "tests/cli/migrate/live/fake_channel.h"
#include "tests/support/quiet_logger.h"

namespace keelson::discovery {
namespace {

namespace pb = ::etcdserverpb;

struct Pair {
  int64_t created = 0;
  std::string value;
};

// Ranges, puts and watches of etcd's API, as far as they are needed.
class Store {
 public:
  void put(const std::string& key, const std::string& value) {
    const std::scoped_lock lock(mutex_);
    ++revision_;
    if (pairs_[key].created == 0) pairs_[key].created = revision_;
    pairs_[key].value = value;
    changed_.notify_all();
  }
  absl::Status serve(const pb::PutRequest& request, pb::PutResponse&) {
    put(request.key(), request.value());
    return absl::OkStatus();
  }
  absl::Status serve(const pb::RangeRequest& request, pb::RangeResponse& response) {
    const std::scoped_lock lock(mutex_);
    response.mutable_header()->set_revision(revision_);
    for (const auto& [key, pair] : pairs_) {
      if (key != request.key() && (key < request.key() || key >= request.range_end())) continue;
      mvccpb::KeyValue& kv = *response.add_kvs();
      kv.set_key(key);
      kv.set_create_revision(pair.created);
      kv.set_value(pair.value);
    }
    return absl::OkStatus();
  }
  absl::Status serve(const pb::WatchRequest& request,
                     const model::OnResponse<pb::WatchResponse>& on_response) {
    const int64_t from = request.create_request().start_revision();
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, std::chrono::seconds(10), [&] { return revision_ >= from; }))
      return absl::DeadlineExceededError("no event");
    pb::WatchResponse response;
    response.add_events();
    EXPECT_FALSE(on_response(response));
    return absl::OkStatus();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int64_t revision_ = 1;
  std::map<std::string, Pair> pairs_;
};

class RegistryTest : public testing::Test {
 protected:
  std::string join(const std::string& id, std::string& cluster) {
    RegistryOptions options;
    options.token = "t";
    // The first endpoint is nobody's.
    options.endpoints = {[](base::Duration) { return absl::UnavailableError("refused"); },
                         migrate::live::dial_fake(store_)};
    base::Waiter waiter;
    const auto joined = Registry(options, waiter, logger_).join(id, "m" + id + "=http://" + id);
    cluster = joined.value_or("");
    return base::error_text(joined.status());
  }
  void set_size(const std::string& size) { store_.put("/_etcd/registry/t/_config/size", size); }

  Store store_;
  tests::QuietLogger logger_;
};

TEST_F(RegistryTest, TheFirstToComeAreTheCluster) {
  set_size("3");
  std::string clusters[3], wrong[3];
  std::vector<std::thread> members;
  for (int i = 0; i < 3; ++i) {
    members.emplace_back([&, i] { wrong[i] = join(std::to_string(i), clusters[i]); });
  }
  for (std::thread& member : members) member.join();
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(wrong[i], "");
    EXPECT_EQ(clusters[i], clusters[0]);
    EXPECT_NE(clusters[0].find("m" + std::to_string(i) + "=http://"), std::string::npos);
  }
  std::string late, again;
  EXPECT_EQ(join("3", late), "discovery: cluster is full");
  // One of them that starts once more is among them still.
  EXPECT_EQ(join("2", again), "");
  EXPECT_EQ(again, clusters[0]);
}

TEST_F(RegistryTest, SomebodyHasToSayTheSize) {
  std::string cluster;
  EXPECT_EQ(join("1", cluster), "discovery: size key not found");
  for (const char* bad : {"", "x", "0", "-1", "3x"}) {
    set_size(bad);
    EXPECT_EQ(join("1", cluster), "discovery: size key is bad") << bad;
  }
}

}  // namespace
}  // namespace keelson::discovery
