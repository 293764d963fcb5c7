#include "shim/diagnostics/space_report.h"

#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "api/base/utf8.h"

namespace keelson::diagnostics {

namespace {

using nlohmann::json;

json usage_json(const Usage& usage) {
  json out;
  out["keys"] = usage.keys;
  out["bytes"] = usage.bytes;
  out["history_versions"] = usage.history_versions;
  out["history_bytes"] = usage.history_bytes;
  out["writes"] = usage.writes;
  return out;
}

Usage read_usage(const json& in) {
  return {in.at("keys"), in.at("bytes"), in.at("history_versions"), in.at("history_bytes"),
          in.at("writes")};
}

template <class Group>
json group_json(const Group& group) {
  json out = usage_json(group.usage);
  out["name"] = group.name;
  out["remainder"] = group.remainder;
  return out;
}

json namespaces_json(const std::vector<NamespaceUsage>& namespaces) {
  json out = json::array();
  for (const NamespaceUsage& each : namespaces) out.push_back(group_json(each));
  return out;
}

std::vector<NamespaceUsage> read_namespaces(const json& in) {
  std::vector<NamespaceUsage> out;
  for (const json& each : in)
    out.push_back({each.at("name"), read_usage(each), each.at("remainder")});
  return out;
}

json keys_json(const std::vector<KeyUsage>& keys) {
  json out = json::array();
  for (const KeyUsage& key : keys) {
    json& each = out.emplace_back(usage_json(key.usage));
    each["key"] = base::printable(key.key);
    each["key_base64"] = absl::Base64Escape(key.key);
    each["key_size"] = key.key_size;
    each["resource"] = key.resource;
    each["namespace"] = key.name_space;
    each["version"] = key.version;
  }
  return out;
}

std::vector<KeyUsage> read_keys(const json& in) {
  std::vector<KeyUsage> out;
  for (const json& each : in) {
    std::string key;
    if (!absl::Base64Unescape(each.at("key_base64").get<std::string>(), &key)) key = each.at("key");
    out.push_back({key, each.at("key_size"), each.at("resource"), each.at("namespace"),
                   read_usage(each), each.at("version")});
  }
  return out;
}

json quota_json(const model::QuotaUsage& usage) {
  json out;
  out["prefix"] = usage.prefix;
  out["bytes"] = usage.bytes;
  out["keys"] = usage.keys;
  out["writes"] = usage.writes;
  out["rejected_bytes"] = usage.rejected_bytes;
  out["rejected_keys"] = usage.rejected_keys;
  out["rejected_rate"] = usage.rejected_rate;
  out["rejecting"] = usage.rejecting;
  const model::QuotaLimits& limits = usage.limits;
  if (limits.bytes) out["max_bytes"] = *limits.bytes;
  if (limits.keys) out["max_keys"] = *limits.keys;
  if (limits.writes_per_second) out["max_writes_per_second"] = *limits.writes_per_second;
  if (limits.bytes_per_second) out["max_bytes_per_second"] = *limits.bytes_per_second;
  return out;
}

model::QuotaUsage read_quota(const json& in) {
  const auto limit = [&](const char* name) {
    return in.contains(name) ? std::optional(in[name].get<double>()) : std::nullopt;
  };
  return {in.at("prefix"),
          {limit("max_bytes"), limit("max_keys"), limit("max_writes_per_second"),
           limit("max_bytes_per_second")},
          in.at("bytes"),
          in.at("keys"),
          in.at("writes"),
          in.at("rejected_bytes"),
          in.at("rejected_keys"),
          in.at("rejected_rate"),
          in.at("rejecting")};
}

}  // namespace

Usage& Usage::operator+=(const Usage& other) {
  keys += other.keys;
  bytes += other.bytes;
  history_versions += other.history_versions;
  history_bytes += other.history_bytes;
  writes += other.writes;
  return *this;
}

void to_json(json& out, const SpaceReport& report) {
  out = json::object();
  out["revision"] = report.revision;
  out["compacted"] = report.compacted;
  out["total"] = usage_json(report.total);
  json& resources = out["resources"] = json::array();
  for (const ResourceUsage& resource : report.resources) {
    json& each = resources.emplace_back(group_json(resource));
    each["namespaces"] = namespaces_json(resource.namespaces);
    each["prefix"] = resource.prefix;
  }
  out["namespaces"] = namespaces_json(report.namespaces);
  out["largest_keys"] = keys_json(report.largest_keys);
  out["most_written_keys"] = keys_json(report.most_written_keys);
  for (const model::QuotaUsage& usage : report.quotas) out["quotas"].push_back(quota_json(usage));
}

absl::StatusOr<SpaceReport> parse_space_report(std::string_view text) {
  try {
    const json in = json::parse(text);
    SpaceReport out;
    out.revision = in.at("revision");
    out.compacted = in.at("compacted");
    out.total = read_usage(in.at("total"));
    for (const json& each : in.at("resources")) {
      out.resources.push_back({each.at("name"), read_usage(each), each.at("remainder"),
                               read_namespaces(each.at("namespaces")), each.at("prefix")});
    }
    out.namespaces = read_namespaces(in.at("namespaces"));
    out.largest_keys = read_keys(in.at("largest_keys"));
    out.most_written_keys = read_keys(in.at("most_written_keys"));
    for (const json& each : in.value("quotas", json())) out.quotas.push_back(read_quota(each));
    return out;
  } catch (const json::exception& error) {
    return absl::InvalidArgumentError("invalid space report: " + base::printable(error.what()));
  }
}

}  // namespace keelson::diagnostics
