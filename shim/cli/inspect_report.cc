#include "shim/cli/inspect_report.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "shim/cli/columns.h"

namespace keelson::cli {

namespace {

using crypt::KubeSurvey;

std::string provider_of(const KubeSurvey::Group& group) {
  if (!group.seal) return "plaintext";
  if (group.seal->provider.empty()) return "unknown";
  return escaped(group.seal->provider) + " " + escaped(group.seal->version);
}

std::string key_of(const KubeSurvey::Group& group) {
  if (!group.seal) return "";
  const std::string key = escaped(group.seal->key);
  return group.seal->key_id.empty() ? key : key + ", " + escaped(group.seal->key_id);
}

std::string name_of(const KubeSurvey::Group& group) {
  return group.resource.empty() ? "(other keys)" : escaped(group.resource);
}

std::string decrypted_of(const KubeSurvey::Group& group, const KubeSurvey::Count& count) {
  if (!group.seal) return "";
  return count.opened + count.closed == 0 ? "not tested" : std::to_string(count.opened);
}

constexpr size_t kValuesColumn = 3;

}  // namespace

std::string inspect_table(const KubeSurvey& survey, bool has_keys) {
  std::vector<std::vector<std::string>> rows = {{"RESOURCE", "PROVIDER", "KEY", "VALUES"}};
  if (has_keys) rows.front().emplace_back("DECRYPTED");
  std::string notes;
  for (const auto& [group, count] : survey.counts()) {
    rows.push_back(
        {name_of(group), provider_of(group), key_of(group), std::to_string(count.values)});
    if (has_keys) rows.back().push_back(decrypted_of(group, count));
    if (count.refused > 0) {
      notes += name_of(group) +
               ", plaintext: kube-apiserver would reject these values because "
               "the configuration has no identity provider for them\n";
    }
    if (count.closed == 0) continue;
    notes += name_of(group) + ", " + provider_of(group) + " " + key_of(group) + ": " +
             std::to_string(count.closed) +
             " failed to decrypt; first key: " + escaped(count.first_closed) + "\n";
  }
  return format_columns(rows, kValuesColumn) + (notes.empty() ? "" : "\n" + notes);
}

std::string inspect_json(const KubeSurvey& survey, Revision revision) {
  using Json = nlohmann::ordered_json;
  Json out = {{"revision", revision}, {"values", Json::array()}};
  for (const auto& [group, count] : survey.counts()) {
    const crypt::KubeSeal seal = group.seal.value_or(crypt::KubeSeal{"plain", "", "", ""});
    Json row = {{"resource", group.resource}, {"provider", seal.provider},
                {"version", seal.version},    {"key", seal.key},
                {"key_id", seal.key_id},      {"count", count.values}};
    if (count.opened + count.closed > 0) {
      row["opened"] = count.opened;
      row["closed"] = count.closed;
      row["first_closed"] = count.first_closed;
    }
    if (count.refused > 0) row["refused"] = count.refused;
    out["values"].push_back(std::move(row));
  }
  return out.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace keelson::cli
