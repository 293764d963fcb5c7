// Three members with all their threads, under load. The simulation checks what they do; this is for
// TSan, which checks how their threads share memory.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "api/base/waiter.h"
#include "backends/native/native_log.h"
#include "backends/state/store/make_store.h"
#include "shim/os/system.h"
#include "tests/backends/threads/direct_network.h"
#include "tests/support/eventually.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr base::Duration kElectionTimeout = milliseconds(500);

std::string url_of(int number) {
  return "http://m" + std::to_string(number) + ":2380";
}

// One process. Its limits are small, so that it cuts segments, evicts values and waits for memory.
class Server {
 public:
  Server(int number, SimDisk& disk, DirectNetwork& network)
      : log_(log_options(number), log_parts(number, disk, network)),
        running_(
            store::make_store(store_options(number), {log_, clock_, threads_, logger_, metrics_})) {
    EXPECT_OK(running_->start());
  }
  ~Server() { running_->stop(); }

  model::Store& store() { return running_->store(); }
  bool leads() { return log_.status().leader == log_.identity().member; }
  int64_t logged(const std::string& message) const {
    return std::ranges::count(logger_.messages(), message);
  }

 private:
  static native::NativeOptions log_options(int number) {
    native::NativeOptions out;
    out.data_dir = "/data";
    out.name = "m" + std::to_string(number);
    out.peer_urls = {url_of(number)};
    for (int i = 0; i < 3; ++i)
      out.initial_members.push_back({{}, "m" + std::to_string(i), {url_of(i)}, {}, false});
    out.seed = static_cast<uint64_t>(number) + 1;
    out.heartbeat = kElectionTimeout / 10;
    out.election_timeout = kElectionTimeout;
    out.segment_bytes = out.checkpoint_bytes = 64 << 10;
    out.file_slack_bytes = 128 << 10;
    out.min_evicted_value_bytes = 1;
    out.kept_entries = 20;
    return out;
  }
  native::NativeParts log_parts(int number, SimDisk& disk, DirectNetwork& network) {
    native::NativeParts out{disk, digests_, clock_, threads_, logger_, metrics_};
    out.connect = [number, &network](const backends::Identity& identity, node::Inbound& inbound) {
      return network.connect(identity.member, url_of(number), inbound);
    };
    return out;
  }
  static store::StoreOptions store_options(int number) {
    store::StoreOptions out;
    out.name = "m" + std::to_string(number);
    out.client_urls = {"http://m" + std::to_string(number) + ":2379"};
    out.election_timeout = kElectionTimeout;
    out.value_cache_bytes = 1;
    out.min_unsaved_bytes = 100'000;
    return out;
  }

  os::OpenSslDigests digests_;
  os::SystemThreads threads_;
  os::SystemClock clock_;
  QuietLogger logger_;
  base::Registry metrics_;
  native::NativeLog log_;
  std::unique_ptr<store::RunningStore> running_;
};

// Writes, reads and asks for the status at one member, until it is destroyed.
class Client {
 public:
  Client(model::Store& store, std::atomic<int>& writes)
      : thread_([&store, &writes](const std::stop_token& stop) {
          for (int i = 0; !stop.stop_requested(); ++i) writes += round(store, i) ? 1 : 0;
        }) {}

 private:
  static bool round(model::Store& store, int number) {
    const base::Waiter waiter;
    model::Command put;
    put.storage =
        std::make_unique<std::string>(std::to_string(number % 10) + std::string(500, 'v'));
    const std::string_view bytes = *put.storage;
    put.body = model::PutRequest{bytes.substr(0, 1), bytes};
    const std::optional<model::Reply> written = waiter.get<model::Reply>(
        seconds(1), [&](auto done) { store.propose(std::move(put), std::move(done)); });
    model::RangeRequest all;
    all.key = "0";
    all.range_end = "a";
    (void)waiter.get<model::Reply>(seconds(1),
                                   [&](auto done) { store.range(all, std::move(done)); });
    (void)store.status();
    return written && written->error == model::Error::kNone;
  }

  std::jthread thread_;
};

class ThreeMembers : public testing::Test {
 protected:
  ThreeMembers() {
    for (int i = 0; i < 3; ++i) {
      disks_[i].on_sync = [this, i] {
        while (stalled_ == i) std::this_thread::sleep_for(milliseconds(1));
      };
    }
    for (int i = 0; i < 3; ++i) start(i);
  }
  ~ThreeMembers() override {
    stalled_ = -1;
    for (int i = 0; i < 3; ++i) stop(i);
  }

  void start(int i) {
    servers_[i] = std::make_unique<Server>(i, disks_[i], network_);
    clients_[i].emplace(servers_[i]->store(), writes_);
  }
  void stop(int i) {
    clients_[i].reset();
    servers_[i].reset();
  }
  bool writes_succeed(int count) {
    return eventually([this, enough = writes_ + count] { return writes_ >= enough; });
  }
  int await_leader() {
    int leader = -1;
    EXPECT_TRUE(eventually([&] {
      for (int i = 0; i < 3; ++i) {
        if (servers_[i] != nullptr && servers_[i]->leads()) leader = i;
      }
      return leader >= 0;
    }));
    return std::max(leader, 0);
  }
  bool all_become_equal() {
    for (std::optional<Client>& client : clients_) client.reset();
    return eventually([this] {
      const Revision first = servers_[0]->store().published_revision();
      return servers_[1]->store().published_revision() == first &&
             servers_[2]->store().published_revision() == first;
    });
  }

  std::atomic<int> stalled_{-1};
  std::atomic<int> writes_{0};
  std::array<SimDisk, 3> disks_{SimDisk(1), SimDisk(2), SimDisk(3)};
  DirectNetwork network_;
  std::array<std::unique_ptr<Server>, 3> servers_;
  std::array<std::optional<Client>, 3> clients_;
};

TEST_F(ThreeMembers, WritesGoOnWhenTheLeadersDiskStalls) {
  ASSERT_TRUE(writes_succeed(200));
  const int first = await_leader();
  stalled_ = first;
  ASSERT_TRUE(eventually([&] { return !servers_[first]->leads(); }));
  ASSERT_TRUE(writes_succeed(200));
  stalled_ = -1;
  ASSERT_TRUE(writes_succeed(200));
  EXPECT_TRUE(all_become_equal());
}

TEST_F(ThreeMembers, AMemberThatWasAwayCatchesUpFromASnapshot) {
  ASSERT_TRUE(writes_succeed(100));
  const int away = await_leader();
  stop(away);
  ASSERT_TRUE(writes_succeed(300));
  start(away);
  ASSERT_TRUE(writes_succeed(300));
  EXPECT_TRUE(all_become_equal());
  int64_t snapshots = 0;
  for (const auto& server : servers_) snapshots += server->logged("sending a snapshot to a member");
  EXPECT_GT(snapshots, 0);
}

}  // namespace
}  // namespace keelson::tests
