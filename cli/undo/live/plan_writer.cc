#include "cli/undo/live/plan_writer.h"

#include <algorithm>
#include <atomic>
#include <memory>

namespace keelson::undo {
namespace {

// The server commits concurrent writes together, so this divides the time that syncs take.
constexpr size_t kConnections = 32;
constexpr size_t kWritesPerConnection = 8;  // a login costs more than a few writes
constexpr base::Duration kSliceWithoutPause = std::chrono::seconds(1);

// Writes the first of `writes` until the next renewal of the pause, which moves the fence. Returns
// the outcomes of those that it has tried.
std::vector<absl::StatusOr<WriteOutcome>> write_slice(const PlanWriter& writer,
                                                      std::span<Server> connections,
                                                      std::span<const Write> writes) {
  const base::Clock& clock = writer.server.clock();
  const base::MonotonicTime end =
      writer.pause != nullptr ? writer.pause->next_renewal() : clock.now() + kSliceWithoutPause;
  const std::optional<Fence> fence =
      writer.pause != nullptr ? std::optional(writer.pause->fence()) : std::nullopt;
  std::vector<absl::StatusOr<WriteOutcome>> outcomes(writes.size());
  std::atomic<size_t> next = 0;
  std::vector<std::unique_ptr<base::Thread>> threads;
  for (Server& connection : connections.first(std::min(connections.size(), writes.size()))) {
    threads.push_back(writer.threads.start("write", [&, server = &connection] {
      for (size_t i = next++; i < writes.size(); i = next++) {
        outcomes[i] = perform_write(*server, writes[i], writer.values, fence);
        if (!outcomes[i].ok() || clock.now() >= end) return;
      }
    }));
  }
  threads.clear();
  outcomes.resize(std::min(next.load(), writes.size()));
  return outcomes;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> write_plan(const PlanWriter& writer,
                                                    std::span<const Write> writes) {
  std::vector<Server> connections;
  while (connections.size() < std::min(kConnections, writes.size() / kWritesPerConnection + 1))
    connections.push_back(writer.server.duplicate());
  std::vector<std::string> conflicts;
  for (size_t done = 0; done < writes.size(); writer.progress(done)) {
    if (writer.pause != nullptr) KEELSON_RETURN_IF_ERROR(writer.pause->renew_if_due());
    const std::span rest = writes.subspan(done);
    const auto later = std::ranges::find_if(
        rest, [&](const Write& each) { return each.step.stage != rest.front().step.stage; });
    for (const auto& outcome : write_slice(writer, connections, {rest.begin(), later})) {
      KEELSON_RETURN_IF_ERROR(outcome.status());
      if (*outcome == WriteOutcome::kConflict) conflicts.push_back(writes[done].step.key);
      ++done;
    }
  }
  return conflicts;
}

}  // namespace keelson::undo
