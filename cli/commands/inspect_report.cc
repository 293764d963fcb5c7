#include "cli/commands/inspect_report.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "api/base/utf8.h"
#include "cli/commands/columns.h"
#include "cli/commands/json_text.h"

namespace keelson::cli {

namespace {

using crypt::KubeScan;

std::string provider_of(const KubeScan::Group& group) {
  if (!group.header) return "plaintext";
  if (group.header->provider.empty()) return "unknown";
  return base::printable(group.header->provider) + " " + base::printable(group.header->version);
}

std::string key_of(const KubeScan::Group& group) {
  if (!group.header) return "";
  const std::string key = base::printable(group.header->key);
  return group.header->key_id.empty() ? key : key + ", " + base::printable(group.header->key_id);
}

std::string name_of(const KubeScan::Group& group) {
  return group.resource.empty() ? "(other keys)" : base::printable(group.resource);
}

std::string decrypted_of(const KubeScan::Group& group, const KubeScan::Count& count) {
  if (!group.header) return "";
  return count.decrypted + count.failed == 0 ? "not tested" : std::to_string(count.decrypted);
}

constexpr size_t kValuesColumn = 3;

}  // namespace

std::string inspect_table(const KubeScan& scan, bool has_keys) {
  std::vector<std::vector<std::string>> rows = {{"RESOURCE", "PROVIDER", "KEY", "VALUES"}};
  if (has_keys) rows.front().emplace_back("DECRYPTED");
  std::string notes;
  for (const auto& [group, count] : scan.counts()) {
    rows.push_back(
        {name_of(group), provider_of(group), key_of(group), std::to_string(count.values)});
    if (has_keys) rows.back().push_back(decrypted_of(group, count));
    if (count.rejected > 0) {
      notes += name_of(group) +
               ", plaintext: kube-apiserver would reject these values because "
               "the configuration has no identity provider for them\n";
    }
    if (count.failed == 0) continue;
    notes += name_of(group) + ", " + provider_of(group) + " " + key_of(group) + ": " +
             std::to_string(count.failed) +
             " failed to decrypt; first key: " + base::printable(count.first_failed) + "\n";
  }
  return format_columns(rows, kValuesColumn) + (notes.empty() ? "" : "\n" + notes);
}

std::string inspect_json(const KubeScan& scan, Revision revision) {
  using Json = nlohmann::ordered_json;
  Json out = {{"revision", revision}, {"values", Json::array()}};
  for (const auto& [group, count] : scan.counts()) {
    const crypt::KubeHeader header = group.header.value_or(crypt::KubeHeader{"plain", "", "", ""});
    Json row = {{"resource", group.resource}, {"provider", header.provider},
                {"version", header.version},  {"key", header.key},
                {"key_id", header.key_id},    {"count", count.values}};
    if (count.decrypted + count.failed > 0) {
      row["opened"] = count.decrypted;
      row["closed"] = count.failed;
      row["first_closed"] = count.first_failed;
    }
    if (count.rejected > 0) row["refused"] = count.rejected;
    out["values"].push_back(std::move(row));
  }
  return json_line(out);
}

}  // namespace keelson::cli
