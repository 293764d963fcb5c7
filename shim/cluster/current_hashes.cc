#include "shim/cluster/current_hashes.h"

#include <optional>
#include <utility>

namespace keelson::cluster {

namespace {
// A timeout applies to each URL of a member, and to each step of a request.
constexpr int kTimeoutsPerRequest = 4;

// Calls `send` with a client and a callback, and waits for the results. Empty if none come.
template <class Result, class Send>
std::vector<Result> await_results(const PeerCalls& calls, base::Duration timeout,
                                  const Send& send) {
  const auto start = [&](base::Done<std::vector<Result>> done) {
    const bool sent =
        calls.with_client([&](const peer::Client& client) { send(client, std::move(done)); });
    if (!sent) std::move(done)({});
  };
  return calls.waiter.get<std::vector<Result>>(kTimeoutsPerRequest * timeout, start)
      .value_or(std::vector<Result>());
}
}  // namespace

WithClient always_with(base::HttpClient& client) {
  return [&client](auto send) {
    send(client);
    return true;
  };
}

std::vector<model::Member> read_linearizably_on(const PeerCalls& calls,
                                                const std::vector<model::Member>& members) {
  // This is the only page of the peer port that waits for such a read.
  const peer::Request request{.path = "/downgrade/enabled", .timeout = calls.read_timeout};
  const auto send = [&](const peer::Client& client, auto done) {
    auto each = base::gather<base::HttpResult>(members.size(), std::move(done));
    for (size_t i = 0; i < members.size(); ++i)
      peer::request_with_failover(client, members[i].peer_urls, request, std::move(each[i]));
  };
  const auto results = await_results<base::HttpResult>(calls, calls.read_timeout, send);
  std::vector<model::Member> out;
  for (size_t i = 0; i < results.size(); ++i) {
    if (results[i].error.empty() && results[i].response.status == 200) out.push_back(members[i]);
  }
  return out;
}

std::vector<MemberHash> fetch_current_hashes(const PeerCalls& calls,
                                             const std::vector<model::Member>& members,
                                             Revision revision) {
  const auto send = [&](const peer::Client& client, auto done) {
    ask_for_hashes(client, members, {calls.cluster, revision, calls.hash_timeout}, std::move(done));
  };
  auto hashes = await_results<MemberHash>(calls, calls.hash_timeout, send);
  std::erase_if(hashes,
                [](const MemberHash& each) { return each.reply.error != model::Error::kNone; });
  return hashes;
}

}  // namespace keelson::cluster
