// Which calls the client repeats, and how its pages adapt, against a server in the same process.
#include "shim/client/client.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "tests/cli/migrate/live/fake_channel.h"
#include "tests/support/manual_clock.h"

namespace keelson::client {
namespace {

using std::chrono::seconds;

struct ScriptedServer {
  absl::Status serve(const etcdserverpb::TxnRequest&, etcdserverpb::TxnResponse&) {
    ++calls;
    if (errors.empty()) return absl::OkStatus();
    absl::Status error = errors.front();
    errors.pop_front();
    return error;
  }

  // The keys are the numbers from 10000 on.
  absl::Status serve(const etcdserverpb::RangeRequest& request, etcdserverpb::RangeResponse& page) {
    limits.push_back(request.limit());
    for (int i = 0; i < keys; ++i) {
      const std::string key = std::to_string(10000 + i);
      if (key < request.key()) continue;
      page.set_more(page.kvs_size() == request.limit());
      if (page.more()) break;
      mvccpb::KeyValue& kv = *page.add_kvs();
      kv.set_key(key);
      kv.mutable_value()->resize(value_bytes);
    }
    return absl::OkStatus();
  }

  model::Dial dial() {
    return [this](base::Duration timeout) {
      ++connections;
      return migrate::live::dial_fake(*this)(timeout);
    };
  }

  std::deque<absl::Status> errors;
  int calls = 0, connections = 0, keys = 0;
  size_t value_bytes = 0;
  std::vector<int64_t> limits;
};

absl::Status transact(Client& client) {
  etcdserverpb::TxnResponse response;
  return client.call(etcdserverpb::TxnRequest(), response);
}

TEST(ClientRetries, ByDefaultNothingIsRepeatedButTheNextCallConnectsAgain) {
  ScriptedServer server;
  server.errors = {absl::UnavailableError("no leader"), absl::InvalidArgumentError("bad")};
  Client client({{server.dial()}, seconds(1)});
  EXPECT_TRUE(absl::IsUnavailable(transact(client)));
  EXPECT_EQ(server.calls, 1);
  EXPECT_TRUE(absl::IsInvalidArgument(transact(client)));
  EXPECT_TRUE(transact(client).ok());
  EXPECT_EQ(server.connections, 2);
  client.shut();
  server.errors = {absl::UnavailableError("cancelled")};
  EXPECT_FALSE(transact(client).ok());
  EXPECT_EQ(transact(client).message(), "the client is shutting down");
}

TEST(ClientRetries, AWriteOverAQuotasRateWaits) {
  ScriptedServer server;
  server.errors = {absl::ResourceExhaustedError("the limit is 5 writes per second")};
  Client client({{server.dial()}, seconds(1)});
  EXPECT_TRUE(transact(client).ok());
  EXPECT_EQ(server.calls, 2);
}

TEST(ClientRetries, ThePolicyIsAskedOnceAllEndpointsHaveFailed) {
  ScriptedServer first, second;
  tests::ManualClock clock;
  std::vector<FailedCall> asked;
  const auto twice = [&](const FailedCall& call) {
    asked.push_back(call);
    clock.advance(seconds(3));
    return call.attempts < 2;
  };
  Client client({{first.dial(), second.dial()}, seconds(1), twice, &clock});
  first.errors.assign(3, absl::UnavailableError("first"));
  second.errors.assign(2, absl::InternalError("second"));
  EXPECT_EQ(transact(client).message(), "second");
  ASSERT_EQ(asked.size(), 2u);
  EXPECT_EQ(asked[1].elapsed, seconds(3));
  EXPECT_FALSE(asked[1].has_responded);
  EXPECT_TRUE(transact(client).ok());
  EXPECT_EQ(asked.size(), 2u);
  first.errors = second.errors = {absl::UnavailableError("no leader")};
  EXPECT_TRUE(transact(*client.duplicate()).ok());
  EXPECT_TRUE(asked.back().has_responded);
}

std::vector<int64_t> limits_of_pages(int keys, size_t value_bytes) {
  ScriptedServer server;
  server.keys = keys;
  server.value_bytes = value_bytes;
  PageSize size(PageSize::kCautious, 1000);
  int seen = 0;
  const auto count = [&](const model::KeyValue& kv) {
    return kv.key == std::to_string(10000 + seen++);
  };
  Client client({{server.dial()}, seconds(1)});
  EXPECT_TRUE(client.read_keys({{"1", "2"}}, size, count).value_or(false));
  EXPECT_EQ(seen, keys);
  return server.limits;
}

TEST(ClientPages, FollowTheSizeOfTheValues) {
  EXPECT_EQ(limits_of_pages(2000, 10), std::vector<int64_t>({32, 128, 512, 1000, 1000}));
  EXPECT_EQ(limits_of_pages(60, 1 << 20), std::vector<int64_t>({32, 15, 15}));
}

}  // namespace
}  // namespace keelson::client
