// Members find each other by a registry, here a few keys in memory.
#include "shim/discovery/registry.h"

#include <gtest/gtest.h>

#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>

#include "api/base/wire.h"
#include "tests/support/quiet_logger.h"

namespace keelson::discovery {
namespace {

namespace wire = base::wire;
using follow::Outcome;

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
  std::string range(std::string_view request) {
    const auto [key, end, from] = read(request);
    const std::scoped_lock lock(mutex_);
    std::string out, header;
    wire::append_int(header, 3, revision_);
    wire::append_message(out, 1, header);
    for (const auto& [name, pair] : pairs_) {
      if (name != key && (end.empty() || name < key || name >= end)) continue;
      std::string one;
      wire::append_bytes(one, 1, name);
      wire::append_int(one, 2, pair.created);
      wire::append_bytes(one, 5, pair.value);
      wire::append_message(out, 2, one);
    }
    return out;
  }
  // Whether something came in time.
  bool watch(std::string_view request) {
    wire::Reader reader(request);
    if (!reader.next()) return false;
    const int64_t from = std::get<2>(read(reader.bytes()));
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(10), [&] { return revision_ >= from; });
  }
  static std::tuple<std::string, std::string, int64_t> read(std::string_view request) {
    std::tuple<std::string, std::string, int64_t> out;
    wire::Reader reader(request);
    while (reader.next()) {
      if (reader.field() == 1) std::get<0>(out) = reader.bytes();
      if (reader.field() == 2) std::get<1>(out) = reader.bytes();
      if (reader.field() == 3) std::get<2>(out) = reader.integer();
    }
    return out;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int64_t revision_ = 1;
  std::map<std::string, Pair> pairs_;
};

class StoreChannel final : public follow::Channel {
 public:
  explicit StoreChannel(Store& store) : store_(store) {}
  Outcome call(const std::string& method, std::span<const std::string> requests,
               const follow::Take& take) override {
    if (method == "/etcdserverpb.KV/Range") {
      take(store_.range(requests[0]));
    } else if (method == "/etcdserverpb.KV/Put") {
      const auto [key, value, none] = Store::read(requests[0]);
      store_.put(key, value);
    } else {
      std::string event;
      wire::append_message(event, 11, "");
      if (store_.watch(requests[0])) take(event);
      return {Outcome::Kind::kLost, 0, "given up"};
    }
    return {};
  }
  void shut() override {}

 private:
  Store& store_;
};

class RegistryTest : public testing::Test {
 protected:
  std::string join(const std::string& id, std::string& cluster) {
    RegistryOptions options;
    options.token = "t";
    // The first endpoint is nobody's.
    options.endpoints = {[](base::Duration, auto&) { return "nobody is there"; },
                         [this](base::Duration, std::unique_ptr<follow::Channel>& out) {
                           out = std::make_unique<StoreChannel>(store_);
                           return std::string();
                         }};
    cluster::Waiter waiter;
    return Registry(options, waiter, logger_).join(id, "m" + id + "=http://" + id, cluster);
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
