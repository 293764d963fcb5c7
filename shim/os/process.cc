#include "shim/os/process.h"

#include <dirent.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <vector>

namespace keelson::os {

namespace {

std::string slurp(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream out;
  out << in.rdbuf();
  return out.str();
}

// The number at the start of `text`; false for "max" and anything else.
bool leading_number(std::string_view text, uint64_t& out) {
  return std::from_chars(text.data(), text.data() + text.size(), out).ec == std::errc();
}

// "MemTotal:  8 kB" of /proc/meminfo, in bytes.
uint64_t machine_memory(const std::string& root) {
  std::istringstream lines(slurp(root + "/proc/meminfo"));
  std::string name, unit;
  for (uint64_t kib = 0; lines >> name >> kib; std::getline(lines, unit)) {
    if (name == "MemTotal:") return kib * 1024;
  }
  return 0;
}

void lower(MemoryBound& bound, const std::string& file) {
  uint64_t limit = 0;
  if (!leading_number(slurp(file), limit) || limit == 0) return;
  if (bound.bytes == 0 || limit < bound.bytes) bound = {limit, file};
}

// A control group whose limits hold for this process.
struct ControlGroup {
  std::string folder;
  bool unified = false;  // of version 2
};

// The group `path` in `mount` and every group above it. Inside a container the path may name groups
// that the mount does not show; its root is then the own group.
void add_with_parents(const ControlGroup& mount, std::string path, std::vector<ControlGroup>& out) {
  while (path.size() > 1 && path[0] == '/') {
    out.push_back({mount.folder + path, mount.unified});
    path.resize(path.rfind('/'));
  }
  out.push_back(mount);
}

std::vector<ControlGroup> control_groups(const std::string& root, const std::string& controller) {
  std::vector<ControlGroup> groups;
  std::istringstream lines(slurp(root + "/proc/self/cgroup"));
  for (std::string line; std::getline(lines, line);) {
    // "hierarchy:controllers:path"; hierarchy 0 without controllers is version 2.
    size_t first = line.find(':');
    size_t second = first == std::string::npos ? first : line.find(':', first + 1);
    if (second == std::string::npos) continue;
    std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    std::string path = line.substr(second + 1);
    if (controllers == ",,") {
      add_with_parents({root + "/sys/fs/cgroup", true}, path, groups);
    } else if (controllers.find("," + controller + ",") != std::string::npos) {
      add_with_parents({root + "/sys/fs/cgroup/" + controller, false}, path, groups);
    }
  }
  return groups;
}

// Rounded up. None if the group has no limit, which it shows as "max" or -1.
std::optional<uint64_t> cores_of(const ControlGroup& group) {
  std::istringstream text(group.unified ? slurp(group.folder + "/cpu.max")
                                        : slurp(group.folder + "/cpu.cfs_quota_us") + " " +
                                              slurp(group.folder + "/cpu.cfs_period_us"));
  int64_t quota = 0, period = 0;
  text >> quota >> period;
  if (quota <= 0 || period <= 0) return std::nullopt;
  return (quota - 1) / period + 1;
}

}  // namespace

MemoryBound memory_bound(const std::string& root) {
  MemoryBound bound{machine_memory(root), "machine"};
  for (const ControlGroup& group : control_groups(root, "memory"))
    lower(bound, group.folder + (group.unified ? "/memory.max" : "/memory.limit_in_bytes"));
  return bound;
}

std::optional<uint64_t> cpu_limit(const std::string& root) {
  std::optional<uint64_t> limit;
  for (const ControlGroup& group : control_groups(root, "cpu")) {
    if (const std::optional<uint64_t> cores = cores_of(group))
      limit = std::min(*cores, limit.value_or(*cores));
  }
  return limit;
}

void fill_standard_streams() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) {
    // open() gives the lowest free number, which is this one.
    if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) != fd) _exit(1);
  }
}

void exit_process(int code) {
  std::fflush(nullptr);
  _exit(code);
}

void forbid_core_files() {
  // The kernel ignores a limit of 0 if it pipes core files to a program, but not one of 1 byte.
  rlimit limit = {};
  getrlimit(RLIMIT_CORE, &limit);
  limit.rlim_cur = 1;
  if (setrlimit(RLIMIT_CORE, &limit) != 0) disable_core_dumps().IgnoreError();
}

void allow_core_files() {
  rlimit limit = {};
  getrlimit(RLIMIT_CORE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_CORE, &limit);
  if (limit.rlim_max == 0) prctl(PR_SET_DUMPABLE, 1);
}

absl::Status disable_core_dumps() {
  if (prctl(PR_SET_DUMPABLE, 0) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot disable core dumps: prctl(PR_SET_DUMPABLE)");
}

void conceal_argument(char* argument, std::string_view shown) {
  std::string_view secret = argument;
  while (!secret.empty() && shown.starts_with(secret.front())) {
    secret.remove_prefix(1);
    shown.remove_prefix(1);
  }
  while (!secret.empty() && shown.ends_with(secret.back())) {
    secret.remove_suffix(1);
    shown.remove_suffix(1);
  }
  std::fill_n(argument + (secret.data() - argument), secret.size(), '*');
}

std::optional<std::string> find_variable(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

std::vector<std::string> command_line() {
  std::istringstream in(slurp("/proc/self/cmdline"));
  std::vector<std::string> out;
  for (std::string argument; std::getline(in, argument, '\0');) out.push_back(argument);
  return out;
}

size_t usable_cores() {
  static const size_t cores = [] {
    cpu_set_t set;
    CPU_ZERO(&set);
    const uint64_t allowed = sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : 1;
    return std::min(allowed, cpu_limit().value_or(allowed));
  }();
  return cores;
}

uint64_t open_descriptors() {
  DIR* dir = opendir("/proc/self/fd");
  if (!dir) return 0;
  uint64_t count = 0;
  while (dirent* entry = readdir(dir)) count += entry->d_name[0] != '.';
  closedir(dir);
  return count - 1;  // without the one that listed them
}

uint64_t descriptor_limit() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

double virtual_memory_limit() {
  rlimit limit{};
  getrlimit(RLIMIT_AS, &limit);
  return static_cast<double>(limit.rlim_cur);
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

ProcessFigures process_figures() {
  ProcessFigures out;
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  auto seconds = [](const timeval& t) { return double(t.tv_sec) + double(t.tv_usec) * 1e-6; };
  out.cpu_seconds = seconds(usage.ru_utime) + seconds(usage.ru_stime);

  std::istringstream statm(slurp("/proc/self/statm"));
  uint64_t pages = 0, resident = 0;
  statm >> pages >> resident;
  uint64_t page = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  out.virtual_bytes = pages * page;
  out.resident_bytes = resident * page;

  // Field 22 of stat, counted behind the name in parentheses, is the start in ticks since boot.
  std::string stat = slurp("/proc/self/stat");
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));
  std::string field;
  for (int i = 3; i <= 22; ++i) fields >> field;
  uint64_t ticks = 0, boot = 0;
  leading_number(field, ticks);
  std::string text = slurp("/proc/stat");
  size_t at = text.find("\nbtime ");
  if (at != std::string::npos) leading_number(std::string_view(text).substr(at + 7), boot);
  out.start_time_seconds = double(boot) + double(ticks) / double(sysconf(_SC_CLK_TCK));

  // Interface lines of net/dev: name, eight numbers of receiving, eight of sending.
  std::istringstream lines(slurp("/proc/self/net/dev"));
  for (std::string line; std::getline(lines, line);) {
    size_t colon = line.find(':');
    if (colon == std::string::npos) continue;
    std::istringstream numbers(line.substr(colon + 1));
    uint64_t n[9] = {};
    for (uint64_t& v : n) numbers >> v;
    out.network_received_bytes += n[0];
    out.network_sent_bytes += n[8];
  }
  return out;
}

}  // namespace keelson::os
