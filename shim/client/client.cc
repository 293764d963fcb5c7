#include "shim/client/client.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "api/base/check.h"
#include "api/base/utf8.h"
#include "api/proto/rpc.pb.h"
#include "shim/os/system.h"

namespace keelson::client {
namespace {

constexpr int64_t kPageBytes = 16 << 20;  // a quarter of what a response may have
constexpr int64_t kPageGrowth = 4;
constexpr base::Duration kRatePause = std::chrono::milliseconds(100);
// One large value can use up minutes of a low byte rate.
constexpr base::Duration kLongestRateWait = std::chrono::minutes(30);

// gRPC uses these words whichever side rejects the message.
bool is_too_large(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         absl::StrContains(status.message(), "message larger than max");
}

bool exceeds_write_rate(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         absl::StrContains(status.message(), " writes per second");
}

// The API has no empty key.
std::string key_or_smallest(std::string_view key) {
  return key.empty() ? std::string(1, '\0') : std::string(key);
}

}  // namespace

model::KeyValue view_of(const mvccpb::KeyValue& kv) {
  return {kv.key(), kv.value(), kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease()};
}

void PageSize::adapt_to(const etcdserverpb::RangeResponse& full_page) {
  const auto bytes = static_cast<int64_t>(full_page.ByteSizeLong());
  const int64_t fitting = kPageBytes * full_page.kvs_size() / bytes;
  keys_ = std::clamp<int64_t>(fitting, 1, std::min(keys_ * kPageGrowth, largest_));
}

bool PageSize::shrink() {
  if (keys_ == 1) return false;
  keys_ = std::min(keys_ / 2, kCautious);
  return true;
}

Client::Client(ClientOptions options) : options_(std::move(options)) {
  KEELSON_CHECK(!options_.endpoints.empty(), "a client has an endpoint");
}

std::unique_ptr<Client> Client::duplicate() const {
  auto out = std::make_unique<Client>(options_);
  out->has_responded_ = has_responded_;
  return out;
}

void Client::shut() {
  const base::Lock lock(mutex_);
  is_shut_ = true;
  if (channel_ != nullptr) channel_->shut();
}

absl::StatusOr<model::Channel*> Client::connect() {
  if (const base::Lock lock(mutex_); channel_ != nullptr) return channel_.get();
  // Without the mutex, because a login may take as long as a call.
  KEELSON_ASSIGN_OR_RETURN(auto opened, options_.endpoints[endpoint_](options_.timeout));
  const base::Lock lock(mutex_);
  if (is_shut_) return absl::UnavailableError("the client is shutting down");
  channel_ = std::move(opened);
  return channel_.get();
}

void Client::disconnect() {
  const base::Lock lock(mutex_);
  channel_.reset();
}

base::MonotonicTime Client::now() const {
  return options_.clock != nullptr ? options_.clock->now() : base::MonotonicTime();
}

absl::Status Client::try_endpoints(Rpc rpc) {
  absl::Status status;
  for (size_t tried = 0; tried < options_.endpoints.size(); ++tried) {
    const absl::StatusOr<model::Channel*> channel = connect();
    status = channel.ok() ? rpc(**channel) : channel.status();
    if (status.ok()) break;
    const size_t failed = std::exchange(endpoint_, (endpoint_ + 1) % options_.endpoints.size());
    if (endpoint_ != failed || model::is_transient(status)) disconnect();
  }
  return status;
}

absl::Status Client::run(Rpc rpc) {
  const base::MonotonicTime began = now();
  base::Duration rate_wait{0};
  for (int attempts = 1;; ++attempts) {
    absl::Status status = try_endpoints(rpc);
    if (status.ok()) {
      has_responded_ = true;
      return status;
    }
    if (exceeds_write_rate(status) && rate_wait < kLongestRateWait) {
      os::sleep(kRatePause);
      rate_wait += kRatePause;
    } else if (options_.retry({status, attempts, now() - began, has_responded_})) {
      disconnect();
    } else {
      return status;
    }
  }
}

absl::Status Client::watch(const etcdserverpb::WatchRequest& request,
                           const model::OnResponse<etcdserverpb::WatchResponse>& on_response) {
  return run([&](model::Channel& channel) { return channel.watch(request, on_response); });
}

absl::StatusOr<Revision> Client::probe(std::string_view key, Revision at) {
  etcdserverpb::RangeRequest request;
  request.set_key(key_or_smallest(key));
  request.set_count_only(true);
  request.set_revision(at);
  etcdserverpb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(call(request, response));
  return response.header().revision();
}

absl::Status Client::grant(LeaseId id, int64_t ttl_seconds) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(ttl_seconds);
  etcdserverpb::LeaseGrantResponse response;
  const absl::Status status = call(request, response);
  return absl::StrContains(status.message(), "lease already exists") ? absl::OkStatus() : status;
}

absl::StatusOr<bool> Client::read_pages(const RangeQuery& query, PageSize& size, PageFn visit) {
  etcdserverpb::RangeRequest request;
  request.set_key(key_or_smallest(query.range.key));
  request.set_range_end(std::string(query.range.end));
  request.set_revision(query.revision);
  request.set_keys_only(query.keys_only);
  std::string next_name = "the first key from " + base::printable(request.key());
  for (;;) {
    request.set_limit(size.keys());
    etcdserverpb::RangeResponse page;
    const absl::Status status = call(request, page);
    if (is_too_large(status)) {
      if (size.shrink()) continue;
      return base::with_context(next_name + " is too large to read", status);
    }
    KEELSON_RETURN_IF_ERROR(status);
    KEELSON_ASSIGN_OR_RETURN(const bool wants_more, visit(page));
    if (!wants_more) return false;
    if (!page.more() || page.kvs().empty()) return true;
    size.adapt_to(page);
    const std::string& last = page.kvs().rbegin()->key();
    request.set_key(last + '\0');
    next_name = "the key after " + base::printable(last);
  }
}

absl::StatusOr<bool> Client::read_keys(const RangeQuery& query, PageSize& size, KeyFn visit) {
  return read_pages(query, size, [&](const etcdserverpb::RangeResponse& page) {
    return std::ranges::all_of(page.kvs(), [&](const auto& kv) { return visit(view_of(kv)); });
  });
}

}  // namespace keelson::client
