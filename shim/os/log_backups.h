// The files that the rotation of a log leaves beside it. They have the names that etcd gives them:
// <stem>-<time><extension>, and then .gz if they are compressed.
#pragma once

#include <atomic>
#include <filesystem>
#include <functional>
#include <set>
#include <string>

#include "api/base/clock.h"
#include "shim/os/log_sink.h"

namespace keelson::os {

// Thread-safe. Errors are swallowed, as in LogSink.
class LogBackups {
 public:
  // The clock must outlive it.
  LogBackups(const std::string& log_path, const RotationOptions& options, const base::Clock& clock);

  // The path for a backup that is made now.
  std::string next_path() const;

  // Removes the backups that are too old or too many, and compresses the others if the options say
  // so. A file is removed for its compressed copy only when that is whole and durable, so a full
  // disk or a kill loses none. The next call tries again.
  void tidy() const;

  // Makes this and every later tidy() give up compressing, so that it returns soon.
  void interrupt() { interrupted_ = true; }

 private:
  // The newest first. Each path is that of the uncompressed form, which need not exist.
  std::set<std::string, std::greater<>> list() const;
  bool is_too_old(const std::string& backup) const;
  void compress(const std::string& backup) const;
  bool write_gzip(int source, int target) const;

  const std::filesystem::path folder_;
  const std::string prefix_, extension_;  // of a name, before and after the time
  const RotationOptions options_;
  const base::Clock& clock_;
  std::atomic<bool> interrupted_{false};
};

}  // namespace keelson::os
