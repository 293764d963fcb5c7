#include "shim/cluster/force_check.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/base/waiter.h"
#include "backends/native/startup/marks.h"
#include "shim/cluster/current_hashes.h"
#include "shim/cluster/peer_reports.h"
#include "shim/cluster/startup_client.h"

namespace keelson::cluster {

namespace {
constexpr base::Duration kForceHashTimeout = std::chrono::minutes(5);
// Running peers dial a member ten times a second.
constexpr base::Duration kForceDialWait = std::chrono::milliseconds(1500);
constexpr base::Duration kForceRetryInterval = std::chrono::seconds(2);
// After a power cut, the member whose unit still has the flag may be the first to boot.
constexpr base::Duration kForceBootWait = std::chrono::minutes(1);

constexpr char kForceAdvice[] =
    "Remove the flag. To discard the other members and their writes on purpose, stop them, or add "
    "--force-new-cluster-ignore-peers";

ForceEvidence gather_evidence(const Options& options, base::HttpClient& client,
                              const ForceRequest& request) {
  using State = native::PeerReport::State;
  ForceEvidence evidence;
  evidence.own_revision = request.revision;
  std::vector<model::Member> recorded;
  for (const auto& [id, member] : request.roster.members) recorded.push_back(member);
  const auto voters = std::ranges::count(recorded, false, &model::Member::is_learner);
  evidence.quorum = static_cast<size_t>(voters) / 2 + 1;

  const std::vector<native::PeerReport> reports = fetch_peer_reports(client, recorded).reports;
  std::vector<model::Member> running;
  for (size_t i = 0; i < recorded.size(); ++i) {
    const bool runs =
        reports[i].state == State::kRunning && reports[i].cluster == request.self.cluster;
    if (recorded[i].id == request.self.member) {
      evidence.original_runs = runs;  // this process would respond that it is starting
      continue;
    }
    if (runs) running.push_back(recorded[i]);
    if (recorded[i].is_learner) continue;
    if (runs) ++evidence.running_voters;
    if (reports[i].state == State::kRecovering) ++evidence.starting_voters;
  }
  if (evidence.original_runs || running.empty()) return evidence;

  const base::Waiter waiter;
  const PeerCalls calls{always_with(client), waiter, request.self.cluster,
                        options.request_timeout(), kForceHashTimeout};
  // If this member led them until a moment ago, that also waits for their election.
  evidence.peers_serve = !read_linearizably_on(calls, running).empty();
  if (!evidence.quorum_runs()) return evidence;
  for (const MemberHash& each : fetch_current_hashes(calls, running))
    evidence.peer_revision = std::max(evidence.peer_revision.value_or(0), each.reply.revision);
  if (!request.is_dialled()) waiter.sleep(kForceDialWait);
  evidence.dialled = request.is_dialled();
  return evidence;
}

absl::Status force_refusal(const ForceEvidence& evidence, const std::string& consequence) {
  return absl::FailedPreconditionError(absl::StrCat(
      "--force-new-cluster is refused: a quorum of this member's cluster is running at revision ",
      evidence.peer_revision.value_or(0), ", and ", consequence, ". ", kForceAdvice));
}
}  // namespace

ForceVerdict judge_force(const ForceEvidence& evidence) {
  // A drill on a copy: the peers keep talking to the original, and so do their clients.
  if (evidence.original_runs) return ForceVerdict::kAllow;
  if (!evidence.quorum_runs()) {
    const bool quorum_starts =
        evidence.running_voters + evidence.starting_voters >= evidence.quorum;
    // Otherwise the quorum is lost, which is what the flag is made for.
    return quorum_starts || evidence.peers_may_boot ? ForceVerdict::kAskAgain
                                                    : ForceVerdict::kAllow;
  }
  if (!evidence.peer_revision) return ForceVerdict::kAskAgain;
  if (*evidence.peer_revision > evidence.own_revision) return ForceVerdict::kRefuseBehind;
  // They have lost committed writes that this member has.
  if (*evidence.peer_revision < evidence.own_revision) return ForceVerdict::kAllow;
  const bool ends_a_service = evidence.peers_serve && evidence.dialled;
  return ends_a_service ? ForceVerdict::kRefuseEndsOthers : ForceVerdict::kAllow;
}

absl::Status check_force(const Options& options, const base::Runtime& runtime,
                         const ForceRequest& request) {
  if (request.roster.members.size() < 2) return absl::OkStatus();
  StartupClient startup(options, runtime);
  // Lost peer certificates must not stand in the way of a recovery.
  if (!startup.status().ok()) return absl::OkStatus();
  const bool forced_before = native::has_mark(runtime.files, options.data_dir, native::kForceMark);
  const base::MonotonicTime booted = runtime.clock.now() + kForceBootWait;
  for (;;) {
    ForceEvidence evidence = gather_evidence(options, startup.client(), request);
    evidence.peers_may_boot = forced_before && runtime.clock.now() < booted;
    switch (judge_force(evidence)) {
      case ForceVerdict::kAllow:
        return absl::OkStatus();
      case ForceVerdict::kRefuseBehind:
        return force_refusal(evidence, absl::StrCat("this member is behind at ", request.revision));
      case ForceVerdict::kRefuseEndsOthers:
        return force_refusal(evidence, "would be ended");
      case ForceVerdict::kAskAgain:
        break;
    }
    KEELSON_LOG(runtime.logger, kWarn,
                "--force-new-cluster is waiting for the other members to report their revision",
                {"running-members", evidence.running_voters},
                {"starting-members", evidence.starting_voters}, {"advice", kForceAdvice});
    base::Waiter().sleep(kForceRetryInterval);
  }
}

}  // namespace keelson::cluster
