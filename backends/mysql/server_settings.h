// The settings of a MySQL or MariaDB server that Keelson depends on but cannot set for a session.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::mysql {

class Connection;

struct ServerSettings {
  // Global variables and status variables, in lower case. One that the server lacks is missing.
  std::map<std::string, std::string> values;

  std::string text(const std::string& name) const;  // "" if it is missing
  int64_t number(const std::string& name) const;    // 0 if it is no number
  bool is_in_group() const { return !text("group_replication_group_name").empty(); }
};
absl::StatusOr<ServerSettings> read_server_settings(Connection& connection);

struct SettingProblem {
  std::string summary, advice;  // without a full stop
};
// The settings under which a power failure loses acknowledged writes. Pure.
std::vector<SettingProblem> durability_problems(const ServerSettings& server);
// The reasons why no store can run on the server, although one can be read there. Pure.
std::vector<SettingProblem> unsupported_problems(const ServerSettings& server);
// Those, and the settings under which writes fail. `max_request_bytes` is that of Keelson's
// clients. Pure.
std::vector<SettingProblem> write_problems(const ServerSettings& server, size_t max_request_bytes);

}  // namespace keelson::mysql
