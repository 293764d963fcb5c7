#include "cli/undo/live/pause_rule.h"

#include "api/base/utf8.h"

namespace keelson::undo {
namespace {

// A kubelet delays the restart of a static pod by up to five minutes.
constexpr absl::Duration kAbandonedAfter = absl::Minutes(10);

// These run the controllers in one process with kube-apiserver and a kubelet, which exits when it
// loses the Lease.
struct SingleProcess {
  std::string_view node_mark;  // a label or an annotation
  const char* name;
};
constexpr SingleProcess kSingleProcesses[] = {{"k3s.io/node-args", "k3s"},
                                              {"microk8s.io/cluster", "MicroK8s' kubelite"}};

absl::Status stop_instead(const std::string& reason,
                          const std::string& program = "kube-controller-manager") {
  return absl::FailedPreconditionError("cannot pause the controllers: " + reason + ". Stop " +
                                       program +
                                       " on all control plane nodes, repeat the command "
                                       "with --controllers-stopped, and then start it again");
}

}  // namespace

absl::Status judge_pause(const PauseEvidence& evidence) {
  for (const SingleProcess& each : kSingleProcesses) {
    if (evidence.node.find(each.node_mark) != std::string::npos)
      return stop_instead("that would end kube-apiserver too", each.name);
  }
  if (!evidence.has_lease)
    return stop_instead("kube-controller-manager has no Lease, as with --leader-elect=false");
  if (!evidence.record) {
    return stop_instead(
        "their Lease cannot be read; if kube-apiserver encrypts it with a local key, pass its "
        "--encryption-provider-config");
  }
  if (evidence.record->coordinated) return stop_instead("they use coordinated leader election");
  if (evidence.other_undo_runs)
    return absl::FailedPreconditionError("another undo is running; wait until it has ended");
  if (evidence.record->renewed < evidence.now - kAbandonedAfter)
    return stop_instead("nobody renews their Lease, as with --leader-elect=false");
  return absl::OkStatus();
}

absl::Status judge_stopped(const PauseEvidence& evidence) {
  if (!evidence.record) return absl::OkStatus();
  const kubernetes::LeaderRecord& record = *evidence.record;
  const bool is_held = !record.holder.empty() && evidence.now < record.renewed + record.duration;
  if (!is_held) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "--controllers-stopped is refused, because " + base::printable(record.holder) +
      " holds the Lease of kube-controller-manager. If you have just stopped it, repeat in " +
      absl::FormatDuration(record.duration));
}

}  // namespace keelson::undo
