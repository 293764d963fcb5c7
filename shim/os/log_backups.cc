#include "shim/os/log_backups.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/time/time.h"
#include "shim/os/log_record.h"

namespace keelson::os {
namespace {

// Sorts by time, and is a valid name everywhere.
constexpr char kBackupTimeFormat[] = "%Y-%m-%dT%H-%M-%E3S";
constexpr size_t kBackupTimeSize = sizeof "2006-01-02T15-04-05.000" - 1;
constexpr char kGzipSuffix[] = ".gz";
constexpr char kUnfinishedSuffix[] = ".gz.tmp";

bool sync_log_folder(const std::filesystem::path& folder) {
  const int fd = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return false;
  const absl::Cleanup close_folder = [fd] { close(fd); };
  return fsync(fd) == 0;
}

}  // namespace

LogBackups::LogBackups(const std::string& log_path, const RotationOptions& options,
                       const base::Clock& clock)
    : folder_(("." / std::filesystem::path(log_path)).parent_path()),
      prefix_(std::filesystem::path(log_path).stem().string() + "-"),
      extension_(std::filesystem::path(log_path).extension()),
      options_(options),
      clock_(clock) {}

std::string LogBackups::next_path() const {
  const absl::Time now = absl::UnixEpoch() + absl::FromChrono(clock_.wall().since_epoch);
  const absl::TimeZone zone = options_.local_time ? local_zone_at(now) : absl::UTCTimeZone();
  return folder_ / (prefix_ + absl::FormatTime(kBackupTimeFormat, now, zone) + extension_);
}

std::set<std::string, std::greater<>> LogBackups::list() const {
  std::set<std::string, std::greater<>> backups;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder_, error), end; entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (!name.starts_with(prefix_)) continue;
    const std::string time = name.substr(prefix_.size(), kBackupTimeSize);
    const std::string plain = prefix_ + time + extension_;
    if (name != plain && name != plain + kGzipSuffix) continue;
    absl::Time parsed;
    if (absl::ParseTime(kBackupTimeFormat, time, &parsed, nullptr)) backups.insert(folder_ / plain);
  }
  return backups;
}

bool LogBackups::is_too_old(const std::string& backup) const {
  if (options_.max_age_days == 0) return false;
  struct stat info {};
  const bool found =
      stat(backup.c_str(), &info) == 0 || stat((backup + kGzipSuffix).c_str(), &info) == 0;
  const absl::Duration age =
      absl::FromChrono(clock_.wall().since_epoch) - absl::Seconds(info.st_mtime);
  return found && age > absl::Hours(24) * static_cast<double>(options_.max_age_days);
}

void LogBackups::tidy() const {
  // Removing comes first, since it may free the space that compressing needs.
  uint64_t seen = 0;
  for (const std::string& backup : list()) {
    ++seen;
    const bool too_many = options_.max_backups > 0 && seen > options_.max_backups;
    if (!too_many && !is_too_old(backup)) continue;
    for (const char* suffix : {kUnfinishedSuffix, kGzipSuffix, ""})
      unlink((backup + suffix).c_str());
  }
  if (!options_.compress) return;
  for (const std::string& backup : list()) {
    if (!interrupted_) compress(backup);
  }
}

void LogBackups::compress(const std::string& backup) const {
  const int source = open(backup.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (source < 0) return;  // as a rule, it is compressed already
  const absl::Cleanup close_source = [source] { close(source); };
  // A second server that is started with the same flags must not write the same copy.
  if (flock(source, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) return;
  struct stat info {};
  if (fstat(source, &info) != 0 || !S_ISREG(info.st_mode)) return;

  const std::string unfinished = backup + kUnfinishedSuffix;
  unlink(unfinished.c_str());  // left by a kill
  const int target =
      open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, info.st_mode & ACCESSPERMS);
  if (target < 0) return;
  const timespec times[] = {info.st_atim, info.st_mtim};  // the backup keeps its age
  const bool written =
      write_gzip(source, target) && futimens(target, times) == 0 && fsync(target) == 0;
  close(target);
  if (!written || std::rename(unfinished.c_str(), (backup + kGzipSuffix).c_str()) != 0) {
    unlink(unfinished.c_str());
  } else if (sync_log_folder(folder_)) {
    unlink(backup.c_str());
  }
}

bool LogBackups::write_gzip(int source, int target) const {
  const int for_zlib = fcntl(target, F_DUPFD_CLOEXEC, 0);  // gzclose() closes it
  gzFile gzip = gzdopen(for_zlib, "wb");
  if (gzip == nullptr) {
    close(for_zlib);
    return false;
  }
  std::string block(size_t{64} * 1024, '\0');
  bool at_end = false;
  while (!at_end && !interrupted_) {
    const ssize_t size = read(source, block.data(), block.size());
    if (size < 0 || gzwrite(gzip, block.data(), static_cast<unsigned>(size)) != size) break;
    at_end = size == 0;
  }
  return gzclose(gzip) == Z_OK && at_end;
}

}  // namespace keelson::os
