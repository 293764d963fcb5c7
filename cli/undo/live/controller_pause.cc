#include "cli/undo/live/controller_pause.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/waiter.h"
#include "api/kubernetes/compression.h"
#include "api/proto/rpc.pb.h"
#include "backends/transfer/backup/format/layout.h"

namespace keelson::undo {
namespace {

constexpr base::Duration kRenewalInterval = std::chrono::seconds(1);
// Kubernetes' default. A leader that exits may leave a duration of one second.
constexpr absl::Duration kShortestHold = absl::Seconds(15);

absl::Status lease_is_lost() {
  return absl::AbortedError("the pause of the controllers has ended: another has their Lease");
}

}  // namespace

ControllerPause::ControllerPause(Server& server, const ValueReader& values, const std::string& root,
                                 base::Random& random)
    : server_(server),
      values_(values),
      root_(root),
      key_(
          kubernetes::ObjectKey{root, kubernetes::kLeases, "kube-system", "kube-controller-manager"}
              .key()),
      identity_(std::string(kUndoHolder) + base::hex16(random.next())) {}

absl::Time ControllerPause::now() const {
  return backup::wall_time(server_.clock());
}

absl::StatusOr<ControllerPause::StoredLease> ControllerPause::read() {
  etcdserverpb::RangeRequest request;
  request.set_key(key_);
  etcdserverpb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(server_.call(request, response));
  StoredLease out;
  if (response.kvs().empty()) return out;
  out.mod = response.kvs(0).mod_revision();
  out.value = response.kvs(0).value();
  std::string buffer;
  out.plaintext = values_.plaintext(key_, out.value, buffer).value_or("");
  out.record = kubernetes::read_leader_record(out.plaintext);
  return out;
}

absl::StatusOr<PauseEvidence> ControllerPause::gather_evidence() {
  KEELSON_ASSIGN_OR_RETURN(StoredLease lease, read());
  PauseEvidence out;
  if (lease.record && lease.record->holder.starts_with(kUndoHolder)) {
    const Revision before = lease.mod;
    base::Waiter().sleep(3 * kRenewalInterval);
    KEELSON_ASSIGN_OR_RETURN(lease, read());
    out.other_undo_runs =
        lease.mod != before && lease.record && lease.record->holder.starts_with(kUndoHolder);
  }
  judged_mod_ = lease.mod;
  out.has_lease = lease.mod != 0;
  out.record = lease.record;
  out.now = now();
  const std::string nodes = kubernetes::ObjectKey{root_, kubernetes::kNodes, "", ""}.key();
  KEELSON_RETURN_IF_ERROR(server_.read_keys(
      {nodes, model::prefix_end(nodes)}, 0, [](const auto&) { return true; },
      [&](const model::KeyValue& kv) {
        std::string decrypted, decompressed;
        const std::string_view value = values_.plaintext(kv.key, kv.value, decrypted).value_or("");
        out.node = kubernetes::decompress(value, decompressed).value_or("");
        return false;
      }));
  return out;
}

absl::StatusOr<bool> ControllerPause::write(const StoredLease& old, const std::string& holder) {
  const kubernetes::LeaderRecord record{holder, std::max(old.record->duration, kShortestHold),
                                        now()};
  Write write;
  write.step = {key_, Action::kReplace};
  write.live = values_.read({key_, old.value, 0, old.mod});
  write.value =
      values_.encrypt_like(key_, old.value, kubernetes::write_leader_record(old.plaintext, record));
  next_renewal_ = server_.clock().now() + kRenewalInterval;
  const absl::StatusOr<WriteOutcome> outcome = try_write(server_, write, values_);
  KEELSON_RETURN_IF_ERROR(
      base::with_context("cannot write the Lease of kube-controller-manager", outcome.status()));
  return *outcome == WriteOutcome::kDone;
}

absl::StatusOr<base::Duration> ControllerPause::take() {
  // A leader renews it every two seconds, so a second attempt almost always succeeds.
  constexpr int kAttempts = 10;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    KEELSON_ASSIGN_OR_RETURN(const StoredLease old, read());
    if (!old.record) break;
    if (old.record->holder.starts_with(kUndoHolder) && old.mod != judged_mod_)
      return absl::AbortedError("another undo has just begun");
    KEELSON_ASSIGN_OR_RETURN(const bool is_taken, write(old, identity_));
    if (!is_taken) continue;
    KEELSON_RETURN_IF_ERROR(read_own());
    // Even without a holder: the leader from which an earlier undo took it may not have noticed.
    return absl::ToChronoNanoseconds(old.record->duration);
  }
  return absl::AbortedError("cannot take the Lease of kube-controller-manager: it keeps changing");
}

absl::Status ControllerPause::rewrite_own(const std::string& holder) {
  KEELSON_ASSIGN_OR_RETURN(const bool is_written, write(held_, holder));
  if (is_written && holder.empty()) return absl::OkStatus();
  return is_written ? read_own() : lease_is_lost();
}

absl::Status ControllerPause::read_own() {
  KEELSON_ASSIGN_OR_RETURN(StoredLease lease, read());
  if (!lease.record || lease.record->holder != identity_) return lease_is_lost();
  held_ = std::move(lease);
  return absl::OkStatus();
}

absl::Status ControllerPause::renew_if_due() {
  return server_.clock().now() < next_renewal_ ? absl::OkStatus() : rewrite_own(identity_);
}

absl::Status ControllerPause::hold_for(base::Duration time) {
  const base::MonotonicTime end = server_.clock().now() + time;
  while (server_.clock().now() < end) {
    base::Waiter().sleep(std::min(end, next_renewal_) - server_.clock().now());
    KEELSON_RETURN_IF_ERROR(renew_if_due());
  }
  return absl::OkStatus();
}

absl::Status ControllerPause::release() {
  return rewrite_own("");
}

absl::StatusOr<bool> ControllerPause::have_resumed() {
  KEELSON_ASSIGN_OR_RETURN(const StoredLease lease, read());
  return lease.record && !lease.record->holder.empty() &&
         !lease.record->holder.starts_with(kUndoHolder);
}

}  // namespace keelson::undo
