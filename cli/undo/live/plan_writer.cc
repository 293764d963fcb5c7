#include "cli/undo/live/plan_writer.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <span>
#include <vector>

#include "absl/strings/match.h"
#include "api/base/check.h"
#include "api/base/utf8.h"

namespace keelson::undo {
namespace {

// The server commits concurrent writes together, so this divides the time that syncs take.
constexpr size_t kConnections = 32;
constexpr size_t kWritesPerConnection = 8;  // a login costs more than a few writes
constexpr base::Duration kSliceWithoutPause = std::chrono::seconds(1);

bool prefix_is_full(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         absl::StrContains(status.message(), " are in use, and the request adds ");
}

class PlanWriter {
 public:
  PlanWriter(const WriteSources& sources, const WriteStyle& style, Server& server,
             StepReport report)
      : sources_(sources), style_(style), server_(server), report_(report) {}

  absl::Status write(std::span<const Step> steps) {
    if (is_concurrent()) {
      while (connections_.size() < std::min(kConnections, steps.size() / kWritesPerConnection + 1))
        connections_.push_back(server_.duplicate());
      // A value that cannot be read must not stop an undo halfway.
      for (const Step& step : steps) {
        KEELSON_ASSIGN_OR_RETURN(prepared_.emplace_back(), prepare(step));
      }
      unwritten_ = prepared_;
    }
    const auto first_removal = std::ranges::find(steps, Action::kRemove, &Step::action);
    std::span<const Step> puts(steps.begin(), first_removal), removals(first_removal, steps.end());
    while (!puts.empty()) {
      absl::Status status = write_batch(puts);
      const bool can_make_room = style_.removals_make_room && !removals.empty();
      if (can_make_room && prefix_is_full(status)) status = write_batch(removals);
      KEELSON_RETURN_IF_ERROR(status);
    }
    while (!removals.empty()) KEELSON_RETURN_IF_ERROR(write_batch(removals));
    return absl::OkStatus();
  }

 private:
  using Outcomes = std::vector<absl::StatusOr<WriteOutcome>>;

  bool is_concurrent() const { return style_.threads != nullptr; }

  absl::StatusOr<Write> prepare(const Step& step) const {
    return prepare_write(step, sources_.past, sources_.live);
  }

  // Writes the first stage of `steps`, or only the first step, and then takes that off them.
  absl::Status write_batch(std::span<const Step>& steps) {
    if (!is_concurrent()) {
      KEELSON_ASSIGN_OR_RETURN(const Write single, prepare(steps.front()));
      return write_prepared({&single, 1}, steps);
    }
    const auto next_stage = std::ranges::upper_bound(steps, steps.front().stage, {}, &Step::stage);
    const std::span<const Write> stage = unwritten_.first(next_stage - steps.begin());
    unwritten_ = unwritten_.subspan(stage.size());
    return write_prepared(stage, steps);
  }

  // REQUIRES: `writes` are those of the first of `steps`.
  absl::Status write_prepared(std::span<const Write> writes, std::span<const Step>& steps) {
    for (size_t done = 0; done < writes.size();) {
      if (style_.pause != nullptr) KEELSON_RETURN_IF_ERROR(style_.pause->renew_if_due());
      for (const auto& outcome : write_slice(writes.subspan(done))) {
        KEELSON_RETURN_IF_ERROR(outcome.status());
        report_(steps[done++], *outcome);
      }
    }
    steps = steps.subspan(writes.size());
    return absl::OkStatus();
  }

  // Writes the first of `writes` until the next renewal of the pause, which moves the fence.
  // Returns the outcomes of those that it has tried.
  Outcomes write_slice(std::span<const Write> writes) {
    const base::Clock& clock = server_.clock();
    base::MonotonicTime end = clock.now() + kSliceWithoutPause;
    std::optional<Fence> fence;
    if (style_.pause != nullptr) {
      end = style_.pause->next_renewal();
      fence = style_.pause->fence();
    }
    if (!is_concurrent()) return {perform(server_, writes.front(), fence)};
    Outcomes outcomes(writes.size());
    std::atomic<size_t> next = 0;
    std::vector<std::unique_ptr<base::Thread>> threads;
    for (size_t thread = 0; thread < std::min(connections_.size(), writes.size()); ++thread) {
      threads.push_back(style_.threads->start("write", [&, thread] {
        for (size_t i = next++; i < writes.size(); i = next++) {
          outcomes[i] = perform(connections_[thread], writes[i], fence);
          if (!outcomes[i].ok() || clock.now() >= end) return;
        }
      }));
    }
    threads.clear();
    outcomes.resize(std::min(next.load(), writes.size()));
    return outcomes;
  }

  // Thread-safe but for `connection`.
  absl::StatusOr<WriteOutcome> perform(Server& connection, const Write& write,
                                       const std::optional<Fence>& fence) const {
    if (write.step.action == Action::kSkip) return WriteOutcome::kDone;
    absl::StatusOr<WriteOutcome> outcome = try_write(connection, write, sources_.values, fence);
    if (outcome.ok()) return outcome;
    const char* verb = write.step.action == Action::kRemove ? "cannot delete " : "cannot restore ";
    return base::with_context(verb + base::printable(write.step.key), outcome.status());
  }

  const WriteSources& sources_;
  const WriteStyle& style_;
  Server& server_;
  const StepReport report_;
  // Only for concurrent writes.
  std::vector<Server> connections_;  // one for each thread
  std::vector<Write> prepared_;
  std::span<const Write> unwritten_;  // the end of those
};

}  // namespace

absl::Status write_plan(const Plan& plan, const WriteSources& sources, const WriteStyle& style,
                        Server& server, StepReport report) {
  KEELSON_CHECK(!style.removals_make_room || style.threads == nullptr,
                "only a single write is repeated after a removal");
  return PlanWriter(sources, style, server, report).write(plan.steps);
}

}  // namespace keelson::undo
