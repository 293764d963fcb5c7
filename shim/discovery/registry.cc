#include "shim/discovery/registry.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/base/text.h"
#include "api/model/key_range.h"
#include "api/proto/rpc.pb.h"

namespace keelson::discovery {

namespace {

namespace pb = ::etcdserverpb;

std::string folder(const std::string& token) {
  return "/_etcd/registry/" + token;
}
std::string members_of(const std::string& token) {
  return folder(token) + "/members";
}

}  // namespace

client::Client Registry::persistent_client() const {
  const auto back_off = [this](const client::FailedCall& call) {
    constexpr int kMaxDoublings = 8;  // as in etcd
    const base::Duration backoff =
        std::chrono::seconds(1) * (1 << std::min(call.attempts, kMaxDoublings));
    KEELSON_LOG(logger_, kWarn, "retry connecting to discovery service",
                {"reason", base::error_text(call.status)}, {"backoff", backoff});
    return waiter_.sleep(backoff);
  };
  return client::Client({options_.endpoints, options_.request, back_off});
}

absl::Status Registry::read_size(State& out) {
  pb::RangeRequest request;
  request.set_key(folder(options_.token) + "/_config/size");
  pb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(persistent_client().call(request, response));
  if (response.kvs().empty()) return absl::NotFoundError("discovery: size key not found");
  const std::string_view text = base::trim(response.kvs(0).value());
  out.size = base::parse_number<decltype(out.size)>(text).value_or(0);
  return out.size > 0 ? absl::OkStatus()
                      : absl::FailedPreconditionError("discovery: size key is bad");
}

absl::Status Registry::read_members(State& out) {
  pb::RangeRequest request;
  request.set_key(members_of(options_.token));
  request.set_range_end(model::prefix_end(request.key()));
  pb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(persistent_client().call(request, response));
  out.revision = response.header().revision();
  out.members.clear();
  for (const mvccpb::KeyValue& kv : response.kvs()) {
    out.members.push_back({std::string(base::trim(kv.key())), std::string(base::trim(kv.value())),
                           kv.create_revision()});
  }
  std::erase_if(out.members, [this](const RegisteredMember& member) {
    if (member.urls.find('=') != std::string::npos) return false;
    KEELSON_LOG(logger_, kWarn, "invalid peer info returned from discovery service",
                {"memberKey", member.key}, {"memberInfo", member.urls});
    return true;
  });
  std::ranges::stable_sort(out.members, {}, &RegisteredMember::created);
  return absl::OkStatus();
}

absl::Status Registry::read_state(const std::string& self, State& out) {
  KEELSON_RETURN_IF_ERROR(read_size(out));
  KEELSON_RETURN_IF_ERROR(read_members(out));
  const auto place = std::ranges::find(out.members, self, &RegisteredMember::key);
  const auto before = static_cast<size_t>(place - out.members.begin());
  if (before >= out.size) return absl::ResourceExhaustedError("discovery: cluster is full");
  return absl::OkStatus();
}

// Returns when a member has registered, or when the watch has failed or timed out.
void Registry::wait_for_more(const State& now) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(members_of(options_.token));
  create.set_range_end(model::prefix_end(create.key()));
  create.set_start_revision(now.revision + 1);
  bool changed = false;
  const auto on_response = [&](const pb::WatchResponse& response) {
    changed = !response.events().empty();
    return !changed;
  };
  // After an error too, the caller reads the registry again.
  client::Client({options_.endpoints, options_.silence}).watch(request, on_response).IgnoreError();
  if (!changed) (void)waiter_.sleep(std::chrono::seconds(1));
}

absl::StatusOr<std::string> Registry::join(const std::string& id, const std::string& urls) {
  const std::string self = members_of(options_.token) + "/" + id;
  State now;
  KEELSON_RETURN_IF_ERROR(read_state(self, now));
  pb::PutRequest request;
  request.set_key(self);
  request.set_value(urls);
  pb::PutResponse response;
  KEELSON_RETURN_IF_ERROR(persistent_client().call(request, response));
  KEELSON_LOG(logger_, kInfo, "register member itself successfully", {"memberKey", self},
              {"memberInfo", urls});
  for (;;) {
    KEELSON_RETURN_IF_ERROR(read_state(self, now));
    if (now.members.size() >= now.size) break;
    KEELSON_LOG(logger_, kInfo, "waiting for peers from discovery service",
                {"clusterSize", static_cast<int64_t>(now.size)},
                {"found-peers", static_cast<int64_t>(now.members.size())});
    if (waiter_.stopped()) return absl::CancelledError("discovery was cancelled");
    wait_for_more(now);
  }
  std::string cluster;
  for (size_t i = 0; i < now.size; ++i) {
    cluster += (cluster.empty() ? "" : ",") + now.members[i].urls;
  }
  KEELSON_LOG(logger_, kInfo, "discovery joined cluster successfully", {"cluster", cluster});
  return cluster;
}

}  // namespace keelson::discovery
