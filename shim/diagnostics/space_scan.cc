#include "shim/diagnostics/space_scan.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "api/base/largest.h"
#include "api/base/status.h"
#include "api/base/utf8.h"
#include "api/kubernetes/keys.h"
#include "backends/contract/key_scan.h"
#include "shim/diagnostics/open_groups.h"

namespace keelson::diagnostics {

namespace {

// A key or a namespace. The name points into a record of the pinned state.
struct Counted {
  std::string_view name;
  Usage usage;
  int64_t version = 0;
};

struct BySize {
  template <class Item>
  bool operator()(const Item& a, const Item& b) const {
    if (a.usage.total_bytes() == b.usage.total_bytes()) return a.name < b.name;
    return a.usage.total_bytes() > b.usage.total_bytes();
  }
};

struct ByWrites {
  bool operator()(const Counted& a, const Counted& b) const {
    return std::tie(b.usage.writes, b.version, a.name) <
           std::tie(a.usage.writes, a.version, b.name);
  }
};

// The largest namespaces, and the sum of the others.
class NamespaceList {
 public:
  explicit NamespaceList(size_t limit) : largest_(limit) {}

  // Adds a whole namespace; an empty one is ignored.
  void add(const Counted& name_space) {
    if (name_space.usage == Usage()) return;
    if (const auto dropped = largest_.add(name_space)) add_unlisted(dropped->usage);
  }
  void add_unlisted(const Usage& usage) { remainder_ += usage; }

  std::vector<NamespaceUsage> take() {
    std::vector<NamespaceUsage> out;
    for (const Counted& each : largest_.take())
      out.push_back({base::printable(each.name), each.usage});
    if (remainder_ != Usage()) out.push_back({std::string(kubernetes::kOther), remainder_, true});
    return out;
  }

 private:
  base::Largest<Counted, BySize> largest_;
  Usage remainder_;
};

// The keys of one resource path. The keys of a namespace are adjacent, but cluster-scoped ones can
// lie between any two namespaces.
struct PathCounter {
  explicit PathCounter(size_t limit) : namespaces(limit) {}

  void add(std::string_view name_space, const Usage& key) {
    usage += key;
    if (!name_space.empty() && name_space != current.name) {
      namespaces.add(current);
      current = {name_space, {}};
    }
    (name_space.empty() ? cluster_scoped : current).usage += key;
  }

  Usage usage;
  Counted current, cluster_scoped;
  NamespaceList namespaces;
};

struct CountedResource {
  std::string name;
  Usage usage;
  NamespaceList namespaces;
  std::string_view path;
};

// Adds a resource of the same name under another standard prefix.
void merge_resource(ResourceUsage& into, const ResourceUsage& from, size_t limit) {
  into.usage += from.usage;
  into.namespaces.insert(into.namespaces.end(), from.namespaces.begin(), from.namespaces.end());
  std::map<std::string, Usage> by_name;
  Usage remainder;
  for (const NamespaceUsage& each : into.namespaces)
    (each.remainder ? remainder : by_name[each.name]) += each.usage;
  base::Largest<NamespaceUsage, BySize> largest(limit);
  for (const auto& [name, usage] : by_name) {
    if (const auto dropped = largest.add({name, usage})) remainder += dropped->usage;
  }
  into.namespaces = largest.take();
  if (remainder != Usage())
    into.namespaces.push_back({std::string(kubernetes::kOther), remainder, true});
}

std::vector<KeyUsage> describe_keys(const std::vector<Counted>& keys) {
  std::vector<KeyUsage> out;
  for (const Counted& key : keys) {
    const kubernetes::KeyPath path = kubernetes::split_key(key.name);
    out.push_back({std::string(key.name.substr(0, kMaxReportedKey)),
                   static_cast<int64_t>(key.name.size()), kubernetes::resource_name(path.resource),
                   base::printable(path.name_space), key.usage, key.version});
  }
  return out;
}

class SpaceCounter {
 public:
  explicit SpaceCounter(const SpaceLimits& limits)
      : limits_(limits),
        namespaces_per_resource_(
            std::min(limits.namespaces, kMaxNamespaceRows / std::max<size_t>(limits.resources, 1))),
        empty_path_(namespaces_per_resource_),
        resources_(limits.resources),
        largest_(limits.keys),
        most_written_(limits.keys) {}

  // Keys come in ascending order.
  void add(const Counted& key) {
    const kubernetes::KeyPath path = kubernetes::split_key(key.name);
    total_ += key.usage;
    paths_
        .find(key.name, path.resource, empty_path_,
              [this](auto name, auto& counter) { close_path(name, counter); })
        .add(path.name_space, key.usage);
    namespace_usage(path.kubernetes ? path.name_space : "") += key.usage;
    largest_.add(key);
    if (key.usage.writes > 0 || key.version > 1) most_written_.add(key);
  }

  void finish(SpaceReport& out) {
    paths_.close_all([this](auto name, auto& counter) { close_path(name, counter); });
    out.total = total_;
    out.resources = take_resources();
    NamespaceList namespaces(limits_.namespaces);
    for (const auto& [name, usage] : namespaces_) namespaces.add({name, usage});
    namespaces.add_unlisted(uncounted_namespaces_);
    out.namespaces = namespaces.take();
    out.largest_keys = describe_keys(largest_.take());
    out.most_written_keys = describe_keys(most_written_.take());
  }

 private:
  Usage& namespace_usage(std::string_view name) {
    if (namespaces_.size() < kMaxCountedNamespaces) return namespaces_[name];
    const auto found = namespaces_.find(name);
    return found == namespaces_.end() ? uncounted_namespaces_ : found->second;
  }

  void close_path(std::string_view path, PathCounter& counter) {
    counter.namespaces.add(counter.current);
    counter.namespaces.add(counter.cluster_scoped);
    const auto dropped = resources_.add(
        {kubernetes::resource_name(path), counter.usage, std::move(counter.namespaces), path});
    if (dropped) unlisted_resources_ += dropped->usage;
  }

  std::vector<ResourceUsage> take_resources() {
    std::vector<ResourceUsage> out;
    for (CountedResource& each : resources_.take()) {
      ResourceUsage resource{each.name, each.usage, false, each.namespaces.take(),
                             base::printable(each.path)};
      if (const auto same = std::ranges::find(out, each.name, &ResourceUsage::name);
          same != out.end()) {
        merge_resource(*same, resource, namespaces_per_resource_);
      } else {
        out.push_back(std::move(resource));
      }
    }
    std::ranges::sort(out, BySize());
    if (unlisted_resources_ != Usage())
      out.push_back({std::string(kubernetes::kOther), unlisted_resources_, true, {}, ""});
    return out;
  }

  const SpaceLimits limits_;
  const size_t namespaces_per_resource_;
  const PathCounter empty_path_;
  OpenGroups<PathCounter> paths_;
  base::Largest<CountedResource, BySize> resources_;
  absl::flat_hash_map<std::string_view, Usage> namespaces_;
  Usage total_, unlisted_resources_, uncounted_namespaces_;
  base::Largest<Counted, BySize> largest_;
  base::Largest<Counted, ByWrites> most_written_;
};

}  // namespace

absl::StatusOr<SpaceReport> scan_space(const backends::CheckpointSource& source,
                                       backends::InterruptCheck check, SpaceLimits limits) {
  for (size_t* length : {&limits.resources, &limits.namespaces, &limits.keys})
    *length = std::min(*length, kMaxListLength);
  SpaceReport report;
  report.revision = source.revision();
  report.compacted = std::max<Revision>(source.compacted(), 0);
  SpaceCounter counter(limits);
  std::optional<Counted> key;
  const auto add_version = [&](const model::Record& record, bool newest) {
    if (newest) {
      if (key) counter.add(*key);
      key = {record.key(), {}, record.version()};
    }
    Usage& usage = key->usage;
    const bool live = newest && !record.tombstone();
    ++(live ? usage.keys : usage.history_versions);
    (live ? usage.bytes : usage.history_bytes) +=
        static_cast<int64_t>(key->name.size() + record.value_size());
    if (record.mod() > report.compacted) ++usage.writes;
    return backends::KeyVersions::Next::kOlderVersion;
  };
  KEELSON_RETURN_IF_ERROR(backends::scan_versions(source, check, "", add_version));
  if (key) counter.add(*key);
  counter.finish(report);
  return report;
}

}  // namespace keelson::diagnostics
