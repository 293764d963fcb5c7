// What a log offers beyond log.h if it is kept in a database whose instances have no leader. The
// live instances are the members, lease renewals go through the log, and any instance may expire a
// lease. SQLite follows the same rules, with one instance.
#pragma once

#include <cstdint>
#include <vector>

#include "api/model/cluster.h"

namespace keelson::backends {

// Thread-safe and never blocks.
class SharedDatabase {
 public:
  // Ascending by ID, with this instance.
  virtual std::vector<model::Member> live_members() = 0;
  // The level of model::SettingsRequest that the log needs for its entries. The store raises the
  // setting at start and after each on_leadership().
  virtual uint64_t level() const = 0;
  // Whether this process has bumped the revision because the database may have lost writes.
  virtual bool has_bumped_revision() const = 0;

 protected:
  ~SharedDatabase() = default;
};

}  // namespace keelson::backends
