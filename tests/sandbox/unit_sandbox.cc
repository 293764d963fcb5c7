// Becomes a program, with the filters of system calls and the privileges that a systemd unit gives
// it, and with the descriptors of a busy server. Unlike under systemd, the process keeps its ID,
// its parent, its user and its mounts, which the tests rely on. TestUnderSystemd has the real unit.
//
// usage: unit_sandbox UNIT GROUPS PROGRAM [ARGUMENT...]
// GROUPS is a file with the output of `systemd-analyze syscall-filter`.
#include <fcntl.h>
#include <linux/sched.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "api/base/check.h"

namespace {

using Settings = std::map<std::string, std::string>;
using Groups = std::map<std::string, std::vector<std::string>>;

// Each name, whatever its value, concerns only what the process keeps: its user and its mounts.
const std::set<std::string> kNotImitated = {"Description",
                                            "Documentation",
                                            "Wants",
                                            "After",
                                            "WantedBy",
                                            "Type",
                                            "User",
                                            "Environment",
                                            "EnvironmentFile",
                                            "ExecStart",
                                            "Restart",
                                            "RestartSec",
                                            "TimeoutStartSec",
                                            "StateDirectory",
                                            "StateDirectoryMode",
                                            "ProtectSystem",
                                            "ProtectControlGroups",
                                            "ProtectKernelTunables"};

// The calls that these forbid are not in @system-service, or need a capability.
const std::set<std::string> kImpliedByTheOthers = {"PrivateDevices", "ProtectClock",
                                                   "ProtectHostname", "ProtectKernelLogs",
                                                   "ProtectKernelModules"};

Settings read_unit(const char* path) {
  std::ifstream in(path);
  KEELSON_CHECK(in.is_open(), "the unit can be read");
  Settings settings;
  for (std::string line; std::getline(in, line);) {
    const size_t equals = line.find('=');
    if (equals == std::string::npos || line.starts_with('#')) continue;
    const std::string name = line.substr(0, equals);
    if (kNotImitated.contains(name) || kImpliedByTheOthers.contains(name)) continue;
    KEELSON_CHECK(settings.emplace(name, line.substr(equals + 1)).second, "a setting has one line");
  }
  return settings;
}

// Removes a setting, so that what remains in the end is unknown.
std::string take(Settings& settings, const std::string& name) {
  auto setting = settings.extract(name);
  KEELSON_CHECK(!setting.empty(), "the unit has each setting that is imitated here");
  return setting.mapped();
}

void expect(Settings& settings, const std::string& name, std::string_view value) {
  KEELSON_CHECK(take(settings, name) == value, "the unit has the value that is imitated here");
}

// A group's name starts a line, and its members are indented.
Groups read_groups(const char* path) {
  std::ifstream in(path);
  Groups groups;
  std::string group;
  for (std::string line; std::getline(in, line);) {
    const std::string word(absl::StripAsciiWhitespace(line));
    if (line.starts_with('@')) {
      group = word;
    } else if (!word.empty() && !word.starts_with('#')) {
      groups[group].push_back(word);
    }
  }
  return groups;
}

// The kernel applies all filters, and the strictest result wins. None lets another architecture's
// calls pass.
class Filter {
 public:
  explicit Filter(uint32_t default_action) : context_(seccomp_init(default_action)) {}
  ~Filter() { seccomp_release(context_); }
  Filter(const Filter&) = delete;
  Filter& operator=(const Filter&) = delete;

  // Ignores a call that this architecture lacks.
  void add(uint32_t action, const char* call, const std::vector<scmp_arg_cmp>& conditions = {}) {
    const int number = seccomp_syscall_resolve_name(call);
    if (number < 0) return;
    const auto count = static_cast<unsigned>(conditions.size());
    KEELSON_CHECK(seccomp_rule_add_array(context_, action, number, count, conditions.data()) == 0,
                  "libseccomp takes the rule");
  }

  // If all of these bits are set in that argument.
  void forbid_bits(const char* call, unsigned argument, uint64_t bits) {
    add(SCMP_ACT_ERRNO(EPERM), call, {{argument, SCMP_CMP_MASKED_EQ, bits, bits}});
  }

  // It sets no_new_privs too.
  void load() { KEELSON_CHECK(seccomp_load(context_) == 0, "the kernel takes the filter"); }

 private:
  scmp_filter_ctx context_;
};

void allow(const std::string& name, const Groups& groups, Filter& filter) {
  if (!name.starts_with('@')) return filter.add(SCMP_ACT_ALLOW, name.c_str());
  for (const std::string& member : groups.at(name)) allow(member, groups, filter);
}

void allow_only_listed_calls(Settings& settings, const Groups& groups) {
  const std::map<std::string, uint32_t> errors = {{"ENOSYS", ENOSYS}, {"EPERM", EPERM}};
  Filter filter(SCMP_ACT_ERRNO(errors.at(take(settings, "SystemCallErrorNumber"))));
  expect(settings, "SystemCallArchitectures", "native");
  expect(settings, "NoNewPrivileges", "yes");
  allow("@default", groups, filter);
  const std::vector<std::string> names = absl::StrSplit(take(settings, "SystemCallFilter"), ' ');
  for (const std::string& name : names) allow(name, groups, filter);
  filter.load();
}

void restrict_address_families(Settings& settings, Filter& filter) {
  expect(settings, "RestrictAddressFamilies", "AF_UNIX AF_INET AF_INET6 AF_NETLINK");
  const std::set<uint64_t> allowed = {AF_UNIX, AF_INET, AF_INET6, AF_NETLINK};
  for (uint64_t family = 0; family < AF_MAX; ++family) {
    if (!allowed.contains(family))
      filter.add(SCMP_ACT_ERRNO(EAFNOSUPPORT), "socket", {{0, SCMP_CMP_EQ, family, 0}});
  }
}

void restrict_arguments(Settings& settings) {
  Filter filter(SCMP_ACT_ALLOW);
  restrict_address_families(settings, filter);

  expect(settings, "MemoryDenyWriteExecute", "yes");
  filter.forbid_bits("mmap", 2, PROT_WRITE | PROT_EXEC);
  filter.forbid_bits("mprotect", 2, PROT_EXEC);
  filter.forbid_bits("pkey_mprotect", 2, PROT_EXEC);
  filter.forbid_bits("shmat", 2, SHM_EXEC);

  // A filter cannot read the flags of clone3 and openat2, so systemd makes programs fall back.
  expect(settings, "RestrictNamespaces", "yes");
  filter.add(SCMP_ACT_ERRNO(ENOSYS), "clone3");
  filter.add(SCMP_ACT_ERRNO(EPERM), "setns");
  for (const uint64_t flag : {CLONE_NEWCGROUP, CLONE_NEWIPC, CLONE_NEWNET, CLONE_NEWNS,
                              CLONE_NEWPID, CLONE_NEWUSER, CLONE_NEWUTS}) {
    filter.forbid_bits("clone", 0, flag);
    filter.forbid_bits("unshare", 0, flag);
  }

  expect(settings, "RestrictSUIDSGID", "yes");
  filter.add(SCMP_ACT_ERRNO(ENOSYS), "openat2");
  const std::map<std::string, unsigned> mode_arguments = {
      {"chmod", 1}, {"fchmod", 1}, {"fchmodat", 2}, {"mkdir", 1}, {"mkdirat", 2}, {"openat", 3}};
  for (const auto& [call, argument] : mode_arguments) {
    filter.forbid_bits(call.c_str(), argument, S_ISUID);
    filter.forbid_bits(call.c_str(), argument, S_ISGID);
  }

  expect(settings, "RestrictRealtime", "yes");
  for (const uint64_t policy : {SCHED_FIFO, SCHED_RR, SCHED_DEADLINE})
    filter.add(SCMP_ACT_ERRNO(EPERM), "sched_setscheduler", {{1, SCMP_CMP_EQ, policy, 0}});

  expect(settings, "LockPersonality", "yes");
  filter.add(SCMP_ACT_ERRNO(EPERM), "personality", {{0, SCMP_CMP_NE, 0, 0}});
  filter.load();
}

// Root gets the capabilities of its bounding set at each exec. A test that starts the server as
// another user has none to drop.
void drop_capabilities(Settings& settings) {
  expect(settings, "CapabilityBoundingSet", "");
  for (int capability = 0; prctl(PR_CAPBSET_READ, capability) >= 0; ++capability) {
    const bool dropped = prctl(PR_CAPBSET_DROP, capability) == 0;
    const bool was_absent = prctl(PR_CAPBSET_READ, capability) == 0;
    KEELSON_CHECK(dropped || was_absent || geteuid() != 0, "root can drop a capability");
  }
}

// Every file and socket of the program then has a number that select() cannot take. A test that
// has lowered the limit on purpose keeps its descriptors.
void occupy_low_descriptors() {
  constexpr int kOccupied = 1100;
  rlimit limit = {};
  KEELSON_CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0, "getrlimit");
  if (limit.rlim_max < 2 * kOccupied) return;
  limit.rlim_cur = limit.rlim_max;
  KEELSON_CHECK(setrlimit(RLIMIT_NOFILE, &limit) == 0, "setrlimit");
  int descriptor = 0;
  while (descriptor < kOccupied) {
    descriptor = open("/dev/null", O_RDWR);
    KEELSON_CHECK(descriptor >= 0, "/dev/null can be opened");
  }
}

}  // namespace

int main(int argc, char** argv) {
  KEELSON_CHECK(argc >= 4, "usage: unit_sandbox UNIT GROUPS PROGRAM [ARGUMENT...]");
  Settings settings = read_unit(argv[1]);
  const Groups groups = read_groups(argv[2]);
  occupy_low_descriptors();
  umask(static_cast<mode_t>(std::stoul(take(settings, "UMask"), nullptr, 8)));
  drop_capabilities(settings);
  restrict_arguments(settings);
  allow_only_listed_calls(settings, groups);  // last, since it may forbid further filters
  for (const auto& [name, value] : settings)
    std::fprintf(stderr, "unit_sandbox does not know the setting %s\n", name.c_str());
  if (!settings.empty()) return 1;

  execv(argv[3], argv + 3);
  std::perror(argv[3]);
  return 1;
}
