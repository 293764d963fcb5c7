#include "cli/commands/encryption_report.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/time/time.h"
#include "api/base/utf8.h"
#include "cli/commands/columns.h"
#include "cli/commands/json_text.h"

namespace keelson::cli {

std::string status_table(const EncryptionStatusResponse& status) {
  if (status.disabled()) {
    return std::string(kEncryptionIsOff) +
           "To enable it, set --encryption-config, or encryption-config in the file if the server\n"
           "has --config-file.\n";
  }
  std::vector<std::vector<std::string>> rows = {
      {"KEY", "SEED CREATED (UTC)", "NEW WRITES", "VALUES", "BYTES"}};
  bool encrypts = false;
  for (const auto& seed : status.seeds()) {
    encrypts = encrypts || seed.active();
    const absl::Time created = absl::FromUnixMillis(seed.created_ms());
    rows.push_back({base::printable(seed.key_name()),
                    absl::FormatTime("%Y-%m-%d %H:%M", created, absl::UTCTimeZone()),
                    seed.active() ? "yes" : "no", std::to_string(seed.values()),
                    std::to_string(seed.value_bytes())});
  }
  rows.push_back({"plaintext", "", encrypts ? "other resources" : "yes",
                  std::to_string(status.plaintext_values()),
                  std::to_string(status.plaintext_bytes())});
  std::string out = format_columns(rows, 3) + "\nCounts are from the last checkpoint (revision " +
                    std::to_string(status.revision()) + ") and exclude later writes.\n";
  out += status.matches_config() ? "All stored data matches the encryption configuration.\n"
                                 : "Stored data does not match the encryption configuration yet.\n";
  // Also what an earlier release reports when it has no configuration.
  if (status.seeds().empty()) out += "No value is encrypted.\n";
  if (!status.pending_reason().empty())
    out += "Reason: " + base::escape_controls(status.pending_reason()) + "\n";
  if (status.exposed_values() > 0) {
    out += "Plaintext values that should be encrypted: " + std::to_string(status.exposed_values()) +
           "\n";
  }
  if (!status.warning().empty())
    out += "Warning: " + base::escape_controls(status.warning()) + "\n";
  return out;
}

std::string status_json(const EncryptionStatusResponse& status) {
  using Json = nlohmann::ordered_json;
  Json out = {{"seeds", Json::array()}};
  for (const auto& seed : status.seeds()) {
    out["seeds"].push_back({{"id", std::to_string(seed.id())},
                            {"key", seed.key_name()},
                            {"made_ms", seed.created_ms()},
                            {"writes", seed.active()},
                            {"values", seed.values()},
                            {"bytes", seed.value_bytes()}});
  }
  out["plain"] = {{"values", status.plaintext_values()}, {"bytes", status.plaintext_bytes()}};
  out["revision"] = status.revision();
  out["conforms"] = status.matches_config();
  out["complaint"] = status.warning();
  out["exposed"] = status.exposed_values();
  out["enabled"] = !status.disabled();
  out["pending_reason"] = status.pending_reason();
  return json_line(out);
}

}  // namespace keelson::cli
