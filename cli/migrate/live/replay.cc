#include "cli/migrate/live/replay.h"

#include <set>
#include <string_view>

#include "absl/strings/match.h"
#include "api/proto/rpc.pb.h"

namespace keelson::migrate::live {

namespace {

absl::Status unexpected_revision(Revision found, Revision expected) {
  return absl::FailedPreconditionError(
      "revision is " + std::to_string(found) + " instead of " + std::to_string(expected) +
      ": another client has written to the destination, or a lease expired there");
}

}  // namespace

absl::Status Replay::apply(const Transaction& transaction) {
  const Revision wanted = at_ + 1;
  if (transaction.revision != wanted) {
    return absl::FailedPreconditionError("cannot replay a history with gaps: expected revision " +
                                         std::to_string(wanted) + " from the source, got " +
                                         std::to_string(transaction.revision));
  }
  if (doubt_) {
    absl::Status status = settle(wanted);
    if (!status.ok() || at_ == wanted) return status;
  }
  return send(transaction);
}

absl::Status Replay::confirm() {
  Revision found = 0;
  absl::Status status = to_.revision(found);
  return status.ok() && found != at_ ? unexpected_revision(found, at_) : status;
}

absl::Status Replay::settle(Revision wanted) {
  Revision found = 0;
  absl::Status status = to_.barrier();
  if (status.ok()) status = to_.revision(found);
  if (!status.ok()) return status;
  if (found != at_ && found != wanted) return unexpected_revision(found, wanted);
  doubt_ = false;
  at_ = found;
  return status;
}

// Only this process writes there, so what a range holds stays so until the request. A request may
// not put a key into a range that it removes, whichever comes first.
absl::Status Replay::whole_runs(const Transaction& transaction, std::vector<Run>& out) {
  const std::vector<Run> runs = long_runs(transaction);
  std::set<std::string_view> puts;
  for (const Change& change : transaction.changes) {
    if (!runs.empty() && !change.removed) puts.insert(change.key);
  }
  for (const Run& run : runs) {
    const std::string& first = transaction.changes[run.first].key;
    const std::string end = transaction.changes[run.first + run.count - 1].key + '\0';
    const auto within = puts.lower_bound(first);
    if (within != puts.end() && *within < end) continue;
    int64_t held = 0;
    absl::Status status = to_.count(first, end, held);
    if (!status.ok()) return status;
    if (held == static_cast<int64_t>(run.count)) out.push_back(run);
  }
  return absl::OkStatus();
}

absl::Status Replay::send(const Transaction& transaction) {
  absl::Status status = leases_.provide(transaction);
  if (!status.ok()) return status;
  std::vector<Run> whole;
  if (status = whole_runs(transaction, whole); !status.ok()) return status;
  pb::TxnRequest request;
  KEELSON_RETURN_IF_ERROR(shape(transaction, whole, request));
  Revision found = 0;
  status = to_.transact(request, found);
  if (status.ok()) {
    if (found != at_ + 1) return unexpected_revision(found, at_ + 1);
    at_ = found;
  } else if (model::is_transient(status)) {
    doubt_ = true;
  } else if (absl::StrContains(status.message(), "requested lease not found")) {
    leases_.forget(transaction);
    return absl::UnavailableError(status.message());  // the retry grants it again
  } else {
    return base::with_context("revision " + std::to_string(transaction.revision), status);
  }
  return status;
}

}  // namespace keelson::migrate::live
