#include "api/base/version.h"

#include <algorithm>

#include "api/base/etcd_version.h"
#include "api/base/text.h"

namespace keelson::base {

std::string Version::text() const {
  return std::to_string(major) + "." + std::to_string(minor) + ".0";
}

std::optional<Version> parse_version(std::string_view text) {
  const std::vector<std::string_view> parts = split(text, '.');
  if (parts.size() < 3) return std::nullopt;
  const auto major = parse_number<uint32_t>(parts[0]), minor = parse_number<uint32_t>(parts[1]);
  return major && minor ? std::optional(Version{*major, *minor}) : std::nullopt;
}

std::string storage_version(std::string_view cluster_version) {
  constexpr Version kFirst{3, 6};  // that has a name for its layout
  const Version own = *parse_version(kStorageVersion);
  const std::optional<Version> cluster = parse_version(cluster_version);
  return std::clamp(cluster.value_or(own), kFirst, own).text();
}

}  // namespace keelson::base
