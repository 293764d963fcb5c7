// Compares a store with its backups before it serves: observes for find_missing_at_start()
// (missing_writes.h). A destination that does not respond is no evidence, and delays the start by a
// few seconds at most.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "backends/transfer/backup/server/local_history.h"
#include "backends/transfer/backup/server/member_state.h"

namespace keelson::backup {

// For the main thread, which it blocks. REQUIRES: the store has recovered, and has served nobody.
class StartReview {
 public:
  // Runs its argument on a new thread, which may hang in the file system, and so is not awaited.
  using StartThread = std::function<void(std::function<void()>)>;

  // All outlive it and those threads.
  StartReview(const Context& context, ChangeBuffer& buffer, StartThread start_thread);

  // The timelines whose last writes the store lacks, as found now, or else by an earlier start on
  // the same data. Waits for a leader if the store seems to lack any.
  std::vector<MissingWrites> find_missing();

  // Watches those timelines until one has stayed silent, and returns the ones that no other store
  // has continued. This store is then not just a copy beside its original.
  std::vector<MissingWrites> await_silence(std::vector<MissingWrites> missing);

 private:
  struct Surveyed {
    std::string name;
    Head head;
    bool same_place = false;
    std::vector<MissingWrites> missing;
  };
  using Survey = std::vector<Surveyed>;

  static absl::StatusOr<Survey> read_timelines(const Context& context);
  // Nothing if the destination fails or is slow.
  std::optional<Survey> survey();
  absl::StatusOr<std::vector<MissingWrites>> compare(const Survey& survey, const Position& position,
                                                     bool was_refused);
  UnservedStore store_state() const;

  const Context& context_;
  MemberState& state_;
  LocalHistory history_;
  const StartThread start_thread_;
};

}  // namespace keelson::backup
