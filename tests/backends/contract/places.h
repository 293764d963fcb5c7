// Where each kind of log keeps what was committed, and how a log is opened there.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "backends/contract/log.h"

namespace keelson::tests {

// Outlives its logs.
class Place {
 public:
  virtual ~Place() = default;
  // A log that is not started yet, with all that it needs. One at a time.
  virtual std::shared_ptr<backends::Log> open() = 0;
  // What the operator is told who starts another one while the first runs.
  virtual absl::Status open_another() { return absl::OkStatus(); }
  // From now on proposals are refused, sooner or later; or no more.
  virtual void refuse(bool) {}
  // A log that others share is cut off from them, or no more.
  virtual void cut_off(bool) {}
};

using MakePlace = std::function<std::unique_ptr<Place>()>;

std::unique_ptr<Place> memory_place();
std::unique_ptr<Place> inline_memory_place();  // commits on the thread that appends
std::unique_ptr<Place> example_place();
std::unique_ptr<Place> native_place();
std::unique_ptr<Place> sqlite_place();
// What the log does on PostgreSQL: its database is an SQLite file that processes share, or the
// MySQL at the URL in KEELSON_CONTRACT_MYSQL.
std::unique_ptr<Place> shared_place();
// With the acts that no client may notice, or with all that a log may do.
std::unique_ptr<Place> hostile_place();
std::unique_ptr<Place> leaderless_hostile_place();
std::unique_ptr<Place> faulty_place();
std::unique_ptr<Place> leaderless_faulty_place();

}  // namespace keelson::tests
