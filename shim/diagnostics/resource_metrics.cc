#include "shim/diagnostics/resource_metrics.h"

#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "api/base/largest.h"
#include "api/base/status.h"
#include "api/kubernetes/keys.h"
#include "backends/contract/key_scan.h"
#include "shim/diagnostics/open_groups.h"

namespace keelson::diagnostics {

namespace {

using OnPath = absl::FunctionRef<void(std::string_view path, ResourceCounts& counts)>;

// Reports the keys and bytes of each path at `revision`.
absl::Status count_paths(const backends::CheckpointSource& source, backends::InterruptCheck check,
                         Revision revision, OnPath on_path) {
  OpenGroups<ResourceCounts> paths;
  KEELSON_RETURN_IF_ERROR(
      backends::scan_live_keys(source, check, revision, [&](auto key, int64_t bytes) {
        ResourceCounts& counts = paths.find(key, kubernetes::split_key(key).resource, {}, on_path);
        ++counts.keys;
        counts.bytes += bytes;
      }));
  paths.close_all(on_path);
  return absl::OkStatus();
}

struct Candidate {
  bool built_in = false;
  int64_t bytes = 0;
  std::string_view path;
};

struct ByPriority {
  bool operator()(const Candidate& a, const Candidate& b) const {
    return std::tie(b.built_in, b.bytes, a.path) < std::tie(a.built_in, a.bytes, b.path);
  }
};

absl::Status choose_paths(backends::StateReader& state, std::vector<std::string>& out) {
  return state.read_state([&](const backends::CheckpointSource& source, auto check) {
    base::Largest<Candidate, ByPriority> best(ResourceTable::kCapacity);
    const auto consider = [&](std::string_view path, const ResourceCounts& counts) {
      best.add({kubernetes::is_built_in(path), counts.bytes, path});
    };
    KEELSON_RETURN_IF_ERROR(count_paths(source, check, source.revision(), consider));
    for (const Candidate& each : best.take()) out.emplace_back(each.path);
    return absl::OkStatus();
  });
}

// A name that tells nothing about the keys: "pods" for /tenant-a/pods/, and kOther for all that
// Kubernetes does not define.
std::string name_without_tenant(std::string_view path) {
  for (const std::string_view prefix : kubernetes::possible_storage_prefixes(path)) {
    const std::string standard = "/registry/" + std::string(path.substr(prefix.size()));
    if (kubernetes::is_built_in(standard)) return kubernetes::resource_name(standard);
  }
  return std::string(kubernetes::kOther);
}

}  // namespace

ResourceMetrics::ResourceMetrics(base::Registry& registry, std::function<bool()> hides_tenants)
    : hides_tenants_(std::move(hides_tenants)), table_(std::make_unique<ResourceTable>()) {
  registry.computed_family("keelson_resource_keys", "Live keys, by Kubernetes resource.",
                           [this] { return samples(&ResourceCounts::keys); });
  registry.computed_family("keelson_resource_bytes",
                           "Size of the live keys and their values, by Kubernetes resource.",
                           [this] { return samples(&ResourceCounts::bytes); });
  registry.computed_family("keelson_resource_writes_total",
                           "Keys that were put or deleted, by Kubernetes resource.",
                           [this] { return samples(&ResourceCounts::writes); });
}

void ResourceMetrics::on_events(std::span<const model::RevisionEvents> batch, Revision published) {
  const base::Lock lock(mutex_);
  now_.revision = published;
  for (const model::RevisionEvents& revision : batch) {
    for (const model::Event& event : revision.events) {
      ResourceCounts& counts =
          table_->counts_of(kubernetes::split_key(event.record->key()).resource);
      ++counts.writes;
      const auto [old_bytes, bytes] = backends::size_change(event);
      counts.keys += (bytes > 0 ? 1 : 0) - (old_bytes > 0 ? 1 : 0);
      counts.bytes += bytes - old_bytes;
    }
  }
}

void ResourceMetrics::on_reset(Revision published, Revision, bool) {
  const base::Lock lock(mutex_);
  mark_incomplete();
  now_ = {now_.resets + 1, published};
}

void ResourceMetrics::mark_incomplete() {
  if (std::exchange(complete_, false)) last_complete_ = std::make_unique<ResourceTable>(*table_);
}

absl::Status ResourceMetrics::refresh(backends::StateReader& state, bool rebalance) {
  Origin origin;
  {
    const base::Lock lock(mutex_);
    origin = now_;
    const bool unbalanced = table_->full() && origin.revision != balanced_at_;
    if (complete_ && !(rebalance && unbalanced)) return absl::OkStatus();
  }
  std::vector<std::string> paths;
  KEELSON_RETURN_IF_ERROR(choose_paths(state, paths));
  balanced_at_ = origin.revision;
  return replace_table(paths, origin) ? count_keys(state, origin) : absl::OkStatus();
}

bool ResourceMetrics::replace_table(const std::vector<std::string>& paths, Origin& origin) {
  auto next = std::make_unique<ResourceTable>();
  for (const std::string& path : paths) next->counts_of(path);
  const base::Lock lock(mutex_);
  // Resources without keys keep their counters, unless the table has run out of room.
  const bool crowded = table_->full();
  const std::set<std::string_view> chosen(paths.begin(), paths.end());
  size_t kept = 0;
  for (const ResourceTable::Entry& entry : table_->entries()) {
    if (crowded && !chosen.contains(entry.path())) continue;
    next->counts_of(entry.path()).writes = entry.counts.writes;
    ++kept;
  }
  if (complete_ && kept == ResourceTable::kCapacity) return false;
  next->other().writes = table_->other().writes;
  mark_incomplete();
  table_ = std::move(next);
  origin = now_;
  return true;
}

absl::Status ResourceMetrics::count_keys(backends::StateReader& state, const Origin& origin) {
  KEELSON_RETURN_IF_ERROR(state.read_state([&](const auto& source, auto check) {
    return count_paths(source, check, origin.revision, [&](auto path, const auto& found) {
      const base::Lock lock(mutex_);
      ResourceCounts& counts = table_->counts_of(path);
      counts.keys += found.keys;
      counts.bytes += found.bytes;
    });
  }));
  const base::Lock lock(mutex_);
  if (now_.resets != origin.resets) return absl::AbortedError("the state was replaced");
  complete_ = true;
  last_complete_.reset();
  return absl::OkStatus();
}

std::vector<std::string> ResourceMetrics::paths() const {
  const base::Lock lock(mutex_);
  std::vector<std::string> out;
  for (const ResourceTable::Entry& entry : table_->entries()) out.emplace_back(entry.path());
  return out;
}

std::vector<base::Sample> ResourceMetrics::samples(int64_t ResourceCounts::*field) const {
  // Writes wait for the lock, so only the copy is made under it.
  std::vector<ResourceTable::Entry> entries;
  std::map<std::string, int64_t> by_name;
  {
    const base::Lock lock(mutex_);
    const bool current = complete_ || field == &ResourceCounts::writes;
    const ResourceTable* table = current ? table_.get() : last_complete_.get();
    if (table == nullptr) return {};
    entries.assign(table->entries().begin(), table->entries().end());
    by_name[std::string(kubernetes::kOther)] = table->other().*field;
  }
  const auto name_of = hides_tenants_() ? name_without_tenant : kubernetes::resource_name;
  for (const auto& entry : entries) by_name[name_of(entry.path())] += entry.counts.*field;
  std::vector<base::Sample> out;
  out.reserve(by_name.size());
  for (const auto& [name, value] : by_name)
    out.push_back({{{"resource", name}}, static_cast<double>(value)});
  return out;
}

}  // namespace keelson::diagnostics
