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
// Enough to hash a few hundred MiB. A larger store, or a silent peer, must not delay the start.
constexpr base::Duration kFirstLookTimeout = std::chrono::seconds(1);
constexpr base::Duration kMinComparisonInterval = std::chrono::seconds(2);
constexpr base::Duration kLeadershipCheckInterval = std::chrono::milliseconds(500);
constexpr base::Duration kMaxComparisonInterval = std::chrono::minutes(1);
constexpr base::Duration kRestoreRetryInterval = std::chrono::milliseconds(500);

Agreement agreement_with(MemberId member, const PeerVerdicts& verdicts) {
  const auto found = verdicts.find(member);
  return found == verdicts.end() ? Agreement::kUnknown : found->second.agreement;
}

bool has_quorum(const std::vector<model::Member>& members,
                absl::FunctionRef<bool(MemberId)> counts) {
  size_t voters = 0;
  size_t counted = 0;
  for (const model::Member& member : members) {
    if (member.is_learner) continue;
    ++voters;
    if (counts(member.id)) ++counted;
  }
  return counted > voters / 2;
}
}  // namespace

Standing judge_standing(MemberId self, const std::vector<model::Member>& members,
                        const PeerVerdicts& verdicts,
                        const std::vector<model::Member>& other_group) {
  const auto has_same_data = [&](MemberId id) {
    return id == self || agreement_with(id, verdicts) == Agreement::kSame;
  };
  const auto shares_other_data = [&](MemberId id) {
    return agreement_with(id, verdicts) == Agreement::kDifferent &&
           std::ranges::count(other_group, id, &model::Member::id) != 0;
  };
  if (has_quorum(members, has_same_data)) return Standing::kInQuorum;
  return has_quorum(members, shares_other_data) ? Standing::kOutsideQuorum : Standing::kUndecided;
}

absl::Status judge_restore(MemberId self, const std::vector<model::Member>& members,
                           const PeerVerdicts& verdicts) {
  for (const model::Member& member : members) {
    if (agreement_with(member.id, verdicts) != Agreement::kDifferent) continue;
    return absl::DataLossError(absl::StrCat(
        "this member was restored from a snapshot, and member ", base::hex_id(member.id.value()),
        " has different data: ", verdicts.at(member.id).evidence,
        ". Stop all members, and restore each from the same snapshot with the same flags and a "
        "new --initial-cluster-token. If the others have the right data, replace this member "
        "instead (see recovery.md)"));
  }
  if (judge_standing(self, members, verdicts, {}) == Standing::kInQuorum) return absl::OkStatus();
  return absl::UnavailableError("too few voters are known to have the same data");
}

DataCheck::DataCheck(const Options& options, const base::Runtime& runtime, Dependencies deps)
    : options_(options),
      runtime_(runtime),
      deps_(std::move(deps)),
      differing_peers_(
          runtime.metrics.gauge("keelson_peers_with_different_data",
                                "Peers whose data differed from this member's when compared.", {},
                                {base::Vital::kDifferingPeers})),
      calls_{deps_.with_client, waiter_, deps_.cluster.cluster_id(), options.request_timeout(),
             kDataHashTimeout} {
  if (native::has_mark(runtime.files, options.data_dir, native::kDiffersMark))
    deps_.set_differs(true);
}

DataCheck::~DataCheck() {
  waiter_.stop();
  thread_.reset();
}

absl::Status DataCheck::compare_at_start() {
  const bool restored = native::has_mark(runtime_.files, options_.data_dir, native::kRestoreMark);
  if (restored) KEELSON_RETURN_IF_ERROR(confirm_restore());
  update_standing();
  // A member that joins later gets its data from this cluster, and compares it by itself.
  if (peers_with({Agreement::kUnknown}).empty()) return absl::OkStatus();
  thread_ = runtime_.threads.start("data-check", [this] { compare_until_all_agree(); });
  // A member without data has only what its leader has sent.
  if (options_.initialized && !restored) await_first_look();
  return absl::OkStatus();
}

absl::Status DataCheck::confirm_restore() {
  for (;;) {
    compare_unconfirmed_peers();
    absl::Status status =
        judge_restore(deps_.cluster.local_id(), deps_.cluster.members(), verdicts_);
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
  return absl::OkStatus();
}

void DataCheck::await_first_look() {
  base::Lock lock(mutex_);
  lock.wait_for(first_look_changed_, kFirstLookTimeout,
                [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
                  return first_look_ != FirstLook::kRunning;
                });
  while (first_look_ == FirstLook::kSuspicious) lock.wait(first_look_changed_);
}

void DataCheck::set_first_look(FirstLook state) {
  const base::Lock lock(mutex_);
  if (first_look_ != FirstLook::kOver) first_look_ = state;
  first_look_changed_.notify_all();
}

// A peer that differs is compared again, so that the report ends when it is repaired or removed.
void DataCheck::compare_until_all_agree() {
  base::Duration delay = kMinComparisonInterval / 2;
  do {
    compare_unconfirmed_peers();
    update_standing();
    set_first_look(FirstLook::kOver);
    if (peers_with({Agreement::kUnknown, Agreement::kDifferent}).empty()) {
      KEELSON_LOG(runtime_.logger, kInfo, "all peers have the same data as this member");
      return;
    }
    delay = std::min(2 * delay, kMaxComparisonInterval);
  } while (pause(delay));
}

// A leader serves the leases of all members, and sends its data to those that are far behind. So
// one that differs from its quorum hands over meanwhile. False if the check is to end.
bool DataCheck::pause(base::Duration time) {
  if (other_group_.empty() || !deps_.store.differs_from_quorum()) return waiter_.sleep(time);
  for (size_t turn = 0; time > base::Duration(0); ++turn, time -= kLeadershipCheckInterval) {
    const MemberId successor = other_group_[turn % other_group_.size()].id;
    if (deps_.store.status().leader == deps_.cluster.local_id())
      deps_.cluster.move_leadership(successor, [](model::Error) {});
    if (!waiter_.sleep(kLeadershipCheckInterval)) return false;
  }
  return true;
}

std::vector<model::Member> DataCheck::peers_with(
    std::initializer_list<Agreement> agreements) const {
  std::vector<model::Member> peers = deps_.cluster.members();
  std::erase_if(peers, [&](const model::Member& member) {
    return member.id == deps_.cluster.local_id() ||
           std::ranges::count(agreements, agreement_with(member.id, verdicts_)) == 0;
  });
  return peers;
}

void DataCheck::compare_unconfirmed_peers() {
  const std::vector<PeerVerdict> compared = compare_with_peers(
      deps_.store, calls_, peers_with({Agreement::kUnknown, Agreement::kDifferent}),
      [this] { set_first_look(FirstLook::kSuspicious); });
  int64_t differing = 0;
  for (const auto& [member, verdict] : compared) {
    if (verdict.agreement != Agreement::kUnknown) verdicts_[member.id] = verdict;
    if (agreement_with(member.id, verdicts_) == Agreement::kDifferent) ++differing;
    if (verdict.agreement != Agreement::kDifferent) continue;
    KEELSON_LOG(runtime_.logger, kError,
                "a peer has different data than this member; run `keelson doctor --cluster`",
                {"peer-id", base::hex_id(member.id.value())}, {"peer-name", member.name},
                {"evidence", verdict.evidence});
  }
  differing_peers_.set(differing);
}

void DataCheck::update_standing() {
  const MemberId self = deps_.cluster.local_id();
  const std::vector<model::Member> members = deps_.cluster.members();
  // The peers are compared with each other only if that can decide.
  const std::vector<model::Member> differing = peers_with({Agreement::kDifferent});
  const bool may_be_outside =
      judge_standing(self, members, verdicts_, differing) == Standing::kOutsideQuorum;
  other_group_ =
      may_be_outside ? largest_agreeing_group(calls_, differing) : std::vector<model::Member>();
  const Standing standing = judge_standing(self, members, verdicts_, other_group_);
  const bool differs = standing == Standing::kOutsideQuorum;
  if (standing == Standing::kUndecided || differs == deps_.store.differs_from_quorum()) return;

  deps_.set_differs(differs);
  if (differs) {
    KEELSON_LOG(runtime_.logger, kError,
                "a quorum agrees on other data than this member's, so it now serves only "
                "serializable reads; replace it (see recovery.md)");
  } else {
    KEELSON_LOG(runtime_.logger, kInfo, "a quorum has this member's data, so it serves again");
  }
  const auto change_mark = differs ? native::set_mark : native::remove_mark;
  const absl::Status marked = change_mark(runtime_.files, options_.data_dir, native::kDiffersMark);
  if (marked.ok()) return;
  KEELSON_LOG(runtime_.logger, kWarn, "failed to record that for the next start",
              {"error", base::error_text(marked)});
}

}  // namespace keelson::cluster
