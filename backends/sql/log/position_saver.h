// Reads the position file at a start, and keeps it up to date. It has a thread of its own, so that
// a slow local disk delays nothing else.
#pragma once

#include <memory>
#include <string>

#include "api/base/waiter.h"
#include "backends/sql/choice/position_file.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/progress.h"

namespace keelson::sql {

// The methods are the owner's. Errors are only logged. Without SqlOptions::data_dir it does
// nothing.
class PositionSaver {
 public:
  PositionSaver(const Environment& env, const Progress& progress);

  // Empty if there is no usable file.
  SavedPosition read();
  // REQUIRES: the instance has recovered.
  void start();
  // Saves once more, and ends the thread.
  void stop();

 private:
  void save();

  const Environment& env_;
  const Progress& progress_;
  const std::string path_;
  std::string saved_;  // what this process last wrote, without the time
  bool failing_ = false;
  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
