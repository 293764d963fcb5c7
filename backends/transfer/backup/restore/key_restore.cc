#include "backends/transfer/backup/restore/key_restore.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "api/base/status.h"
#include "api/kubernetes/keys.h"
#include "api/model/key_range.h"
#include "api/proto/rpc.pb.h"

namespace keelson::backup {

namespace {

namespace pb = ::etcdserverpb;

// A key without its lease would never expire.
absl::Status ensure_lease(const migrate::State& state, LeaseId id, model::Channel& server) {
  pb::LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(state.engine().lease_info(id, false, {}).granted_ttl);
  pb::LeaseGrantResponse response;
  const absl::Status status = server.call(request, response);
  return absl::StrContains(status.message(), "lease already exists") ? absl::OkStatus() : status;
}

// 0 stands for a key that does not exist.
pb::TxnRequest txn_if_unchanged(const std::string& key, Revision mod_revision) {
  pb::TxnRequest txn;
  pb::Compare& unchanged = *txn.add_compare();
  unchanged.set_key(key);
  unchanged.set_target(pb::Compare::MOD);
  unchanged.set_mod_revision(mod_revision);
  return txn;
}

absl::Status list_keys(const std::string& prefix, model::Channel& server,
                       absl::FunctionRef<void(const mvccpb::KeyValue&)> each) {
  constexpr int64_t kKeysPerPage = 1000;
  pb::RangeRequest list;
  list.set_key(prefix);
  list.set_range_end(model::prefix_end(prefix));
  list.set_keys_only(true);
  list.set_limit(kKeysPerPage);
  for (pb::RangeResponse page;; list.set_key(page.kvs().rbegin()->key() + '\0')) {
    KEELSON_RETURN_IF_ERROR(server.call(list, page));
    for (const mvccpb::KeyValue& kv : page.kvs()) each(kv);
    if (!page.more() || page.kvs().empty()) return absl::OkStatus();
  }
}

absl::StatusOr<KeyOutcome> write_key(const migrate::State& state, const model::KeyValue& kv,
                                     const KeyOptions& options, model::Channel& server) {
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
  pb::TxnRequest txn = txn_if_unchanged(get.key(), exists ? current.kvs(0).mod_revision() : 0);
  pb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(get.key());
  put.set_value(std::string(kv.value));
  put.set_lease(kv.lease);
  pb::TxnResponse response;
  KEELSON_RETURN_IF_ERROR(server.call(txn, response));
  return response.succeeded() ? outcome : KeyOutcome::kConflict;
}

absl::StatusOr<KeyOutcome> restore_key(const migrate::State& state, const std::string& key,
                                       const KeyOptions& options, model::Channel& server) {
  absl::StatusOr<KeyOutcome> outcome;
  KEELSON_RETURN_IF_ERROR(state.each_key({key, ""}, [&](const model::KeyValue& kv) {
    outcome = write_key(state, kv, options, server);
    return false;
  }));
  if (outcome.ok()) return outcome;
  return base::with_context("cannot restore " + absl::CEscape(key), outcome.status());
}

// Deletes it unless a client has written it since.
absl::StatusOr<KeyOutcome> delete_key(const ExtraKey& extra, const KeyOptions& options,
                                      model::Channel& server) {
  if (options.dry_run) return KeyOutcome::kDeleted;
  pb::TxnRequest txn = txn_if_unchanged(extra.key, extra.mod_revision);
  txn.add_success()->mutable_request_delete_range()->set_key(extra.key);
  txn.add_failure()->mutable_request_range()->set_key(extra.key);
  pb::TxnResponse response;
  KEELSON_RETURN_IF_ERROR(
      base::with_context("cannot delete " + absl::CEscape(extra.key), server.call(txn, response)));
  // The garbage collector may have been faster, once the owner was gone.
  const bool gone = response.succeeded() || response.responses(0).response_range().count() == 0;
  return gone ? KeyOutcome::kDeleted : KeyOutcome::kConflict;
}

bool prefix_is_full(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         absl::StrContains(status.message(), " are in use, and the request adds ");
}

}  // namespace

absl::StatusOr<std::vector<std::string>> select_keys(const migrate::State& state,
                                                     const KeyOptions& options) {
  // Kubernetes' garbage collector would delete an object that came back before its owner.
  const bool by_creation = !options.namespaces.empty();
  std::set<std::pair<Revision, std::string>> selected;
  const auto select = [&](const std::string& what, model::KeyRange range, std::string_view space) {
    absl::Status status = absl::NotFoundError("the backup has no " + what + " at that point");
    const absl::Status read = state.each_key(range, [&](const model::KeyValue& kv) {
      if (!space.empty() && kubernetes::namespace_of(kv.key, options.etcd_prefix) != space)
        return true;
      selected.emplace(by_creation ? kv.create : 0, kv.key);
      status = absl::OkStatus();
      return true;
    });
    return read.ok() ? status : read;
  };
  for (const std::string& prefix : options.prefixes) {
    KEELSON_RETURN_IF_ERROR(select("key with this prefix (" + absl::CEscape(prefix) + ")",
                                   {prefix, model::prefix_end(prefix)}, ""));
  }
  for (const std::string& key : options.keys)
    KEELSON_RETURN_IF_ERROR(select("key " + absl::CEscape(key), {key, ""}, ""));
  const std::string& root = options.etcd_prefix;
  for (const std::string& name : options.namespaces) {
    KEELSON_RETURN_IF_ERROR(
        select("namespace " + name + " below " + root, {root, model::prefix_end(root)}, name));
  }
  std::vector<std::string> out;
  while (!selected.empty())
    out.push_back(std::move(selected.extract(selected.begin()).value().second));
  return out;
}

absl::StatusOr<std::vector<ExtraKey>> find_extra_keys(const std::vector<std::string>& selected,
                                                      const KeyOptions& options,
                                                      model::Channel& server) {
  std::map<std::string, Revision> found;
  const auto add = [&](const mvccpb::KeyValue& kv) { found[kv.key()] = kv.mod_revision(); };
  for (const std::string& prefix : options.prefixes)
    KEELSON_RETURN_IF_ERROR(list_keys(prefix, server, add));
  if (!options.namespaces.empty()) {
    KEELSON_RETURN_IF_ERROR(list_keys(options.etcd_prefix, server, [&](const auto& kv) {
      if (std::ranges::count(options.namespaces,
                             kubernetes::namespace_of(kv.key(), options.etcd_prefix)) > 0)
        add(kv);
    }));
  }
  for (const std::string& key : selected) found.erase(key);
  std::vector<ExtraKey> out;
  out.reserve(found.size());
  for (const auto& [key, mod_revision] : found) out.push_back({key, mod_revision});
  return out;
}

absl::Status restore_keys(const migrate::State& state, KeyChanges changes,
                          const KeyOptions& options, model::Channel& server,
                          absl::FunctionRef<void(std::string_view, KeyOutcome)> report) {
  std::span<const ExtraKey> extra = changes.extra;
  const auto delete_next = [&]() -> absl::Status {
    KEELSON_ASSIGN_OR_RETURN(const KeyOutcome outcome, delete_key(extra.front(), options, server));
    report(extra.front().key, outcome);
    extra = extra.subspan(1);
    return absl::OkStatus();
  };
  for (const std::string& key : changes.keys) {
    absl::StatusOr<KeyOutcome> outcome = restore_key(state, key, options, server);
    while (prefix_is_full(outcome.status()) && !extra.empty()) {
      KEELSON_RETURN_IF_ERROR(delete_next());
      outcome = restore_key(state, key, options, server);
    }
    KEELSON_RETURN_IF_ERROR(outcome.status());
    report(key, *outcome);
  }
  while (!extra.empty()) KEELSON_RETURN_IF_ERROR(delete_next());
  return absl::OkStatus();
}

}  // namespace keelson::backup
