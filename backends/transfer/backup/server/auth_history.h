// The recent states of users and roles. They have no revisions and cause no events, so they are
// sampled, and kept until the archiver can place them between the changes of keys.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/base/mutex.h"
#include "backends/transfer/backup/server/context.h"
#include "backends/transfer/backup/server/segment_rows.h"

namespace keelson::backup {

struct AuthState {
  std::string mark;  // changes whenever users, roles or their enforcement do
  Index index;       // of the state that it was read from
  // Those of the previous sample. Dating it early means that no restore point has keys that were
  // written under authentication without having it enabled.
  Revision revision = 0;
  absl::Time time;
  CopiedRows rows;
  std::string ignored_force_disable;  // see SegmentHeader
};

// Thread-safe. Beyond a few MiB it forgets the oldest states.
class AuthHistory {
 public:
  explicit AuthHistory(const Context& context) : context_(context) {}

  // Cheap unless something has changed. May block like StateReader::read_state().
  absl::Status sample();
  // The states that were read after log entry `index`, oldest first.
  std::vector<std::shared_ptr<const AuthState>> after(Index index) const;
  // For a store whose history was replaced.
  void clear();

 private:
  const Context& context_;
  mutable base::Mutex mutex_;
  std::deque<std::shared_ptr<const AuthState>> states_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  Revision sampled_revision_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Time sampled_time_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::backup
