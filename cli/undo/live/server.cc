#include "cli/undo/live/server.h"

#include <utility>
#include <vector>

#include "api/base/waiter.h"
#include "api/proto/rpc.pb.h"

namespace keelson::undo {
namespace {

constexpr base::Duration kRequestTimeout = std::chrono::minutes(1);
constexpr base::Duration kWatchTimeout = std::chrono::seconds(15);
constexpr base::Duration kRepeatFor = std::chrono::seconds(10);
constexpr base::Duration kRepeatAfter = std::chrono::milliseconds(200);
constexpr int64_t kKeysPerPage = 5000;

bool outlast_election(const client::FailedCall& call) {
  // A server that has never responded is more likely a wrong address, which should fail at once.
  if (!call.has_responded) return false;
  if (!model::is_transient(call.status) || call.elapsed >= kRepeatFor) return false;
  return base::Waiter().sleep(kRepeatAfter);
}

}  // namespace

Server::Server(model::Dial dial, const base::Clock& clock)
    : dial_(std::move(dial)),
      clock_(clock),
      client_(std::make_unique<client::Client>(
          client::ClientOptions{{dial_}, kRequestTimeout, outlast_election, &clock})) {}

Server Server::duplicate() const {
  Server out(dial_, clock_);
  out.client_ = client_->duplicate();
  return out;
}

absl::Status Server::watch(const etcdserverpb::WatchRequest& request,
                           const model::OnResponse<etcdserverpb::WatchResponse>& on_response) {
  return client::Client({{dial_}, kWatchTimeout}).watch(request, on_response);
}

// Neighbours that are wanted are read together.
absl::StatusOr<bool> Server::read_wanted(const etcdserverpb::RangeResponse& keys, Revision revision,
                                         KeyFn wants, KeyFn visit) {
  std::vector<bool> wanted;
  for (const mvccpb::KeyValue& kv : keys.kvs()) wanted.push_back(wants(client::view_of(kv)));
  for (int first = 0, end = 0; first < keys.kvs_size(); first = end + 1) {
    for (end = first; end < keys.kvs_size() && wanted[end];) ++end;
    if (end == first) continue;
    const std::string range_end = end == first + 1 ? "" : keys.kvs(end - 1).key() + '\0';
    const client::RangeQuery values{{keys.kvs(first).key(), range_end}, revision};
    KEELSON_ASSIGN_OR_RETURN(const bool wants_more,
                             client_->read_keys(values, value_pages_, visit));
    if (!wants_more) return false;
  }
  return true;
}

absl::Status Server::read_keys(model::KeyRange range, Revision revision, KeyFn wants, KeyFn visit) {
  const auto read_values = [&](const etcdserverpb::RangeResponse& keys) {
    return read_wanted(keys, revision == 0 ? keys.header().revision() : revision, wants, visit);
  };
  const client::RangeQuery query{.range = range, .revision = revision, .keys_only = true};
  client::PageSize key_pages(kKeysPerPage, kKeysPerPage);
  return client_->read_pages(query, key_pages, read_values).status();
}

}  // namespace keelson::undo
