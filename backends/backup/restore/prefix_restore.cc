#include "backends/backup/restore/prefix_restore.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "api/base/status.h"
#include "api/proto/rpc.pb.h"

namespace keelson::backup {

namespace {

namespace pb = ::etcdserverpb;

std::string prefix_end(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (prefix.empty()) return std::string(1, '\0');
  ++prefix.back();
  return prefix;
}

// A key without its lease would never expire.
absl::Status ensure_lease(const migrate::State& state, LeaseId id, migrate::live::Channel& server) {
  pb::LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(state.engine().lease_info(id, false, {}).granted_ttl);
  pb::LeaseGrantResponse response;
  const absl::Status status = server.call(request, response);
  return absl::StrContains(status.message(), "lease already exists") ? absl::OkStatus() : status;
}

absl::StatusOr<KeyOutcome> restore_key(const migrate::State& state, const model::KeyValue& kv,
                                       const PrefixOptions& options,
                                       migrate::live::Channel& server) {
  pb::RangeRequest get;
  get.set_key(std::string(kv.key));
  pb::RangeResponse current;
  KEELSON_RETURN_IF_ERROR(server.call(get, current));
  const bool exists = current.kvs_size() > 0;
  if (exists && current.kvs(0).value() == kv.value) return KeyOutcome::kUnchanged;
  if (exists && options.skip_existing) return KeyOutcome::kSkipped;
  const KeyOutcome outcome = exists ? KeyOutcome::kReplaced : KeyOutcome::kCreated;
  if (options.dry_run) return outcome;
  if (kv.lease != 0) KEELSON_RETURN_IF_ERROR(ensure_lease(state, kv.lease, server));
  pb::TxnRequest txn;
  pb::Compare& unchanged = *txn.add_compare();
  unchanged.set_key(get.key());
  unchanged.set_target(pb::Compare::MOD);
  unchanged.set_mod_revision(exists ? current.kvs(0).mod_revision() : 0);
  pb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(get.key());
  put.set_value(std::string(kv.value));
  put.set_lease(kv.lease);
  pb::TxnResponse response;
  KEELSON_RETURN_IF_ERROR(server.call(txn, response));
  return response.succeeded() ? outcome : KeyOutcome::kConflict;
}

}  // namespace

absl::Status restore_prefix(const migrate::State& state, const PrefixOptions& options,
                            migrate::live::Channel& server,
                            const std::function<void(std::string_view key, KeyOutcome)>& report) {
  absl::Status status;
  const std::string end = prefix_end(options.prefix);
  const absl::Status read = state.each_key({options.prefix, end}, [&](const model::KeyValue& kv) {
    const absl::StatusOr<KeyOutcome> outcome = restore_key(state, kv, options, server);
    if (outcome.ok()) report(kv.key, *outcome);
    if (!outcome.ok()) {
      status = base::with_context("cannot restore " + absl::CEscape(std::string(kv.key)),
                                  outcome.status());
    }
    return outcome.ok();
  });
  status.Update(read);
  return status;
}

}  // namespace keelson::backup
