#include "shim/cluster/data_check.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/startup/marks.h"

namespace keelson::cluster {

namespace {
constexpr base::Duration kDataHashTimeout = std::chrono::minutes(5);
// A member that has just started is busy with the clients that come back to it.
constexpr base::Duration kFirstComparisonDelay = std::chrono::seconds(5);
constexpr base::Duration kMaxComparisonInterval = std::chrono::minutes(1);
constexpr base::Duration kRestoreRetryInterval = std::chrono::milliseconds(500);

Agreement agreement_with(MemberId member, const PeerVerdicts& verdicts) {
  const auto found = verdicts.find(member);
  return found == verdicts.end() ? Agreement::kUnknown : found->second.agreement;
}
}  // namespace

absl::Status judge_restore(MemberId self, const std::vector<model::Member>& members,
                           const PeerVerdicts& verdicts) {
  size_t voters = 0;
  size_t agreeing_voters = 0;
  for (const model::Member& member : members) {
    const Agreement agreement =
        member.id == self ? Agreement::kSame : agreement_with(member.id, verdicts);
    if (agreement == Agreement::kDifferent) {
      return absl::DataLossError(absl::StrCat(
          "this member was restored from a snapshot, and member ", base::hex_id(member.id.value()),
          " has different data: ", verdicts.at(member.id).evidence,
          ". Stop all members, and restore each from the same snapshot with the same flags and a "
          "new --initial-cluster-token. If the others have the right data, replace this member "
          "instead (see disaster_recovery.md)"));
    }
    if (member.is_learner) continue;
    ++voters;
    if (agreement == Agreement::kSame) ++agreeing_voters;
  }
  if (agreeing_voters > voters / 2) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat(agreeing_voters, " of ", voters, " voters are known to have the same data"));
}

DataCheck::DataCheck(const Options& options, const base::Runtime& runtime, model::Store& store,
                     model::Cluster& cluster, WithClient with_client)
    : options_(options),
      runtime_(runtime),
      store_(store),
      cluster_(cluster),
      differing_peers_(runtime.metrics.gauge(
          kDifferingPeersMetric, "Peers whose data differed from this member's when compared.")),
      calls_{std::move(with_client), waiter_, cluster.cluster_id(), options.request_timeout(),
             kDataHashTimeout},
      restored_(native::has_mark(runtime.files, options.data_dir, native::kRestoreMark)) {
  if (!restored_) start_thread();
}

DataCheck::~DataCheck() {
  waiter_.stop();
  thread_.reset();
}

absl::Status DataCheck::confirm_restore() {
  if (!restored_) return absl::OkStatus();
  for (;;) {
    compare_unconfirmed_peers();
    absl::Status status = judge_restore(cluster_.local_id(), cluster_.members(), verdicts_);
    if (status.ok()) break;
    if (!absl::IsUnavailable(status)) return status;
    KEELSON_LOG(runtime_.logger, kInfo, "waiting for a quorum to confirm the restored data",
                {"reason", base::error_text(status)});
    waiter_.sleep(kRestoreRetryInterval);
  }
  KEELSON_LOG(runtime_.logger, kInfo, "a quorum has confirmed the restored data");
  const absl::Status removed =
      native::remove_mark(runtime_.files, options_.data_dir, native::kRestoreMark);
  if (!removed.ok()) {
    KEELSON_LOG(runtime_.logger, kWarn, "failed to record that; the next start compares again",
                {"error", base::error_text(removed)});
  }
  start_thread();
  return absl::OkStatus();
}

// A member that joins later gets its data from this cluster, and compares it by itself.
void DataCheck::start_thread() {
  if (unconfirmed_peers().empty()) return;
  thread_ = runtime_.threads.start("data-check", [this] { compare_until_all_agree(); });
}

// A peer that differs is compared again, so that the report ends when it is repaired or removed.
void DataCheck::compare_until_all_agree() {
  base::Duration delay = kFirstComparisonDelay;
  while (waiter_.sleep(delay)) {
    compare_unconfirmed_peers();
    if (unconfirmed_peers().empty()) {
      KEELSON_LOG(runtime_.logger, kInfo, "all peers have the same data as this member");
      return;
    }
    delay = std::min(2 * delay, kMaxComparisonInterval);
  }
}

std::vector<model::Member> DataCheck::unconfirmed_peers() const {
  std::vector<model::Member> peers = cluster_.members();
  std::erase_if(peers, [this](const model::Member& member) {
    return member.id == cluster_.local_id() ||
           agreement_with(member.id, verdicts_) == Agreement::kSame;
  });
  return peers;
}

void DataCheck::compare_unconfirmed_peers() {
  int64_t differing = 0;
  for (const auto& [member, verdict] : compare_with_peers(store_, calls_, unconfirmed_peers())) {
    if (verdict.agreement != Agreement::kUnknown) verdicts_[member.id] = verdict;
    if (agreement_with(member.id, verdicts_) == Agreement::kDifferent) ++differing;
    if (verdict.agreement != Agreement::kDifferent) continue;
    KEELSON_LOG(runtime_.logger, kError,
                "a peer has different data than this member, so clients get different answers; "
                "run `keelson doctor --cluster`",
                {"peer-id", base::hex_id(member.id.value())}, {"peer-name", member.name},
                {"evidence", verdict.evidence});
  }
  differing_peers_.set(differing);
}

}  // namespace keelson::cluster
