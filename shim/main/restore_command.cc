#include "shim/main/restore_command.h"

#include <filesystem>
#include <vector>

#include "absl/strings/str_join.h"
#include "api/base/shell.h"
#include "shim/main/store_location.h"

namespace keelson::main {

namespace {

using base::shell_flag;

std::string encryption_flags(const config::Values& flags) {
  std::string out;
  if (const std::string& keys = flags.text("encryption-config"); !keys.empty())
    out += shell_flag("encryption-config", absolute_path(keys));
  if (flags.is_set("encryption-prefix"))
    out += shell_flag("encryption-prefix", flags.text("encryption-prefix"));
  return out;
}

// Leaves out other learners, which a restore would make voters, and members that never started.
std::string restored_members(std::span<const model::Member> members, MemberId self,
                             const std::string& own_name) {
  std::vector<std::string> out;
  for (const model::Member& member : members) {
    if (member.id != self && (member.is_learner || member.name.empty())) continue;
    const std::string prefix = (member.id == self ? own_name : member.name) + "=";
    for (const std::string& url : member.peer_urls) out.push_back(prefix + url);
  }
  return absl::StrJoin(out, ",");
}

}  // namespace

std::string restore_command(const Startup& startup, std::span<const model::Member> members,
                            MemberId self, const std::string& timeline) {
  const config::Config& config = startup.config;
  const config::Values& flags = startup.flags();
  // The random part of the timeline's name is the same for all members, and new for each accident.
  const std::string suffix = timeline.substr(timeline.rfind('-') + 1);
  std::string out = "keelson restore" + shell_flag("backup-url", flags.text("backup-url")) +
                    shell_flag("timeline", timeline);
  if (startup.backend().remote) {
    // The URL may contain a password.
    out += R"( --to="${ETCD_BACKEND_URL:?}")" + shell_flag("backend-schema", "restored_" + suffix);
  } else if (config.backend == base::Backend::kSqlite) {
    std::filesystem::path file = absolute_path(config.sql.url);
    file.replace_filename("restored-" + suffix + ".sqlite");
    out += shell_flag("to", "sqlite:" + file.string());
  } else {
    const std::filesystem::path folder = absolute_path(config.data_dir);
    out += shell_flag("to", "native:" + (folder / ("restored-" + suffix)).string()) +
           shell_flag("name", config.name) +
           shell_flag("initial-cluster", restored_members(members, self, config.name)) +
           shell_flag("initial-cluster-token", "restore-" + suffix);
  }
  return out + encryption_flags(flags);
}

std::string undo_flags(const Startup& startup) {
  const config::Values& flags = startup.flags();
  std::string out;
  if (const std::string& url = flags.text("backup-url"); !url.empty())
    out = shell_flag("backup-url", url) + encryption_flags(flags);
  if (out.empty() && flags.is_set("encryption-prefix"))
    out = shell_flag("etcd-prefix", flags.text("encryption-prefix"));
  const std::vector<std::string> urls = config::texts_of(startup.config.advertise_client);
  return urls.empty() ? out : out + shell_flag("endpoints", absl::StrJoin(urls, ","));
}

}  // namespace keelson::main
