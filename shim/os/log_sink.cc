#include "shim/os/log_sink.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <system_error>

#include "api/base/errno_text.h"
#include "api/base/worker.h"
#include "shim/os/log_backups.h"
#include "shim/os/system.h"

namespace keelson::os {

namespace {

namespace fs = std::filesystem;

class StreamSink : public LogSink {
 public:
  explicit StreamSink(int fd) : fd_(fd) {}

  void write(base::LogLevel, std::string_view line) override {
    std::lock_guard lock(mutex_);
    // Chunks that a pipe takes whole: a pipe that polls as writable does not block on them.
    constexpr size_t kChunk = 4096;
    while (!line.empty()) {
      pollfd poll_fd{fd_, POLLOUT, 0};
      if (poll(&poll_fd, 1, stuck_ ? 0 : kPatienceMs) <= 0 || !(poll_fd.revents & POLLOUT)) {
        stuck_ = true;
        return;
      }
      stuck_ = false;
      ssize_t n = ::write(fd_, line.data(), std::min(line.size(), kChunk));
      if (n < 0 && errno == EINTR) continue;
      if (n <= 0) return;
      line.remove_prefix(static_cast<size_t>(n));
    }
  }

 private:
  static constexpr int kPatienceMs = 20;
  const int fd_;
  std::mutex mutex_;
  bool stuck_ = false;
};

class FileSink : public LogSink {
 public:
  FileSink(std::string path, RotationOptions rotation, const base::Clock& clock)
      : path_(std::move(path)), rotation_(rotation), backups_(path_, rotation, clock) {
    if (rotation_.max_size_mb == 0) rotation_.max_size_mb = 100;
    rotation_.max_size_mb = std::min(rotation_.max_size_mb, UINT64_MAX >> 20);
  }
  ~FileSink() override {
    backups_.interrupt();
    compressor_.stop();
    if (fd_ >= 0) close(fd_);
  }

  std::string open() {
    if (rotation_.enabled) {
      std::error_code ignored;
      fs::create_directories(fs::path(path_).parent_path(), ignored);
    }
    fd_ = ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd_ < 0) return "open " + path_ + ": " + base::errno_text(errno);
    struct stat info {};
    size_ = fstat(fd_, &info) == 0 ? static_cast<uint64_t>(info.st_size) : 0;
    return "";
  }

  void start_compressing() { compressor_.start(); }

  void write(base::LogLevel, std::string_view line) override {
    std::lock_guard lock(mutex_);
    if (rotation_.enabled && size_ > 0 && size_ + line.size() > rotation_.max_size_mb << 20) {
      rotate();
    }
    while (fd_ >= 0 && !line.empty()) {
      ssize_t n = ::write(fd_, line.data(), line.size());
      if (n < 0 && errno == EINTR) continue;
      if (n <= 0) return;
      size_ += static_cast<uint64_t>(n);
      line.remove_prefix(static_cast<size_t>(n));
    }
  }

 private:
  void rotate() {
    std::error_code ignored;
    fs::rename(path_, backups_.next_path(), ignored);
    close(fd_);
    fd_ = -1;
    open();
    if (rotation_.compress) {
      compressor_.wake();
    } else {
      backups_.tidy();
    }
  }

  base::Duration compress_step() {
    backups_.tidy();
    return base::Worker::kWhenWoken;
  }

  const std::string path_;
  RotationOptions rotation_;
  LogBackups backups_;
  SystemThreads threads_;
  base::Worker compressor_{threads_, "log-compress", [this] { return compress_step(); }};
  std::mutex mutex_;
  int fd_ = -1;
  uint64_t size_ = 0;
};

class JournalSink : public LogSink {
 public:
  JournalSink(int fd, std::string_view identifier) : fd_(fd), identifier_(identifier) {}
  ~JournalSink() override { close(fd_); }

  void write(base::LogLevel level, std::string_view line) override {
    constexpr const char* kPriorities[] = {"7", "6", "4", "3", "2", "2"};
    while (!line.empty() && line.back() == '\n') line.remove_suffix(1);
    std::string datagram = "PRIORITY=";
    datagram.append(kPriorities[static_cast<int>(level)]);
    datagram.append("\nSYSLOG_IDENTIFIER=").append(identifier_);
    datagram.append("\nMESSAGE=").append(line).append("\n");
    send(fd_, datagram.data(), datagram.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  }

 private:
  const int fd_;
  const std::string identifier_;
};

}  // namespace

std::unique_ptr<LogSink> make_stream_sink(int fd) {
  return std::make_unique<StreamSink>(fd);
}

std::string make_file_sink(const std::string& path, const RotationOptions& rotation,
                           const base::Clock& clock, std::unique_ptr<LogSink>& out) {
  auto sink = std::make_unique<FileSink>(path, rotation, clock);
  std::string error = sink->open();
  if (!error.empty()) return error;
  if (rotation.enabled && rotation.compress) sink->start_compressing();
  out = std::move(sink);
  return "";
}

std::string make_journal_sink(const std::string& socket_path, std::unique_ptr<LogSink>& out,
                              std::string_view identifier) {
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  if (socket_path.size() >= sizeof to.sun_path) return "socket path too long";
  std::memcpy(to.sun_path, socket_path.data(), socket_path.size());
  int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0 || connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof to) != 0) {
    std::string error = base::errno_text(errno);
    if (fd >= 0) close(fd);
    return "can't find journal (dial unixgram " + socket_path + ": connect: " + error + ")";
  }
  out = std::make_unique<JournalSink>(fd, identifier);
  return "";
}

}  // namespace keelson::os
