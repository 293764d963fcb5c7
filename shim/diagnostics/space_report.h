// What fills a store: the result of `keelson inspect`. It contains no values. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/ids.h"
#include "api/model/prefix_quotas.h"

namespace keelson::diagnostics {

// Sizes are the bytes of keys plus values, as clients see them.
struct Usage {
  int64_t keys = 0, bytes = 0;  // the live keys
  // Overwritten versions and deletion markers, which a compaction would remove.
  int64_t history_versions = 0, history_bytes = 0;
  int64_t writes = 0;  // puts and deletes since the last compaction

  int64_t total_bytes() const { return bytes + history_bytes; }
  Usage& operator+=(const Usage& other);
  friend bool operator==(const Usage&, const Usage&) = default;
};

struct NamespaceUsage {
  std::string name;  // "" for cluster-scoped objects
  Usage usage;
  bool remainder = false;  // the sum of all that are not listed; named kOther, and always last
};

struct ResourceUsage {
  std::string name;  // see api/kubernetes/keys.h
  Usage usage;
  bool remainder = false;
  std::vector<NamespaceUsage> namespaces;  // they add up to `usage`; none for the remainder
  // Of its keys, as printable text; "" if they share none. If the resource is under several
  // standard prefixes, the one that holds the most.
  std::string prefix;
};

struct KeyUsage {
  std::string key;  // at most kMaxReportedKey bytes of it; may be binary
  int64_t key_size = 0;
  std::string resource, name_space;
  Usage usage;          // `keys` is 0 if the key is deleted
  int64_t version = 0;  // etcd's: the puts since the key was created
};
inline constexpr size_t kMaxReportedKey = 1024;

// The lengths of a report's lists, without their remainders. Each is at most kMaxListLength.
struct SpaceLimits {
  size_t resources = 20;
  size_t namespaces = 20;  // in the whole store, and in each resource
  size_t keys = 20;
  friend bool operator==(const SpaceLimits&, const SpaceLimits&) = default;
};
inline constexpr size_t kMaxListLength = 1000;

// Resources and namespaces are sorted by total_bytes(), largest first, and add up to `total`.
struct SpaceReport {
  Revision revision = 0;
  Revision compacted = 0;  // 0: never
  Usage total;
  std::vector<ResourceUsage> resources;
  std::vector<NamespaceUsage> namespaces;   // Kubernetes' only; all other keys count under ""
  std::vector<KeyUsage> largest_keys;       // by total_bytes()
  std::vector<KeyUsage> most_written_keys;  // by writes, then by version
  // Only from a server with quotas; at most SpaceLimits::resources, as in QuotaStatus::usage.
  std::vector<model::QuotaUsage> quotas;
};

// The stable JSON form (docs/formats/reports.md); `nlohmann::json(report)` calls it. Fields
// are named as above, but `name_space` is "namespace", and the fields of Usage are inlined. A key
// is given as printable text in "key" and exactly in "key_base64".
void to_json(nlohmann::json& out, const SpaceReport& report);
// InvalidArgument if `json` is not such a report.
absl::StatusOr<SpaceReport> parse_space_report(std::string_view json);

}  // namespace keelson::diagnostics
