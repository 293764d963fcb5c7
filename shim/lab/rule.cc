#include "shim/lab/rule.h"

#include <algorithm>

#include "api/kubernetes/keys.h"

namespace keelson::lab {
namespace {

bool is_named(const Caller& caller, const std::string& name) {
  return name == caller.user || name == caller.common_name || name == caller.host;
}

// Under any --etcd-prefix: an unusual one precedes the name, as in /tenant-a/pods.
bool is_of_resource(std::string_view key, const std::string& resource) {
  const kubernetes::KeyPath path = kubernetes::split_key(key);
  if (!path.kubernetes) return false;
  const std::string name = kubernetes::resource_name(path.resource);
  return name == resource || name.ends_with("/" + resource);
}

bool selects_access(const Rule& rule, const Access& access) {
  // A compaction writes that key, so it would cause the next one.
  if (rule.action == Action::kCompact && access.key == kCompactRevisionKey) return false;
  if (!access.key.starts_with(rule.prefix)) return false;
  if (!rule.resource.empty() && !is_of_resource(access.key, rule.resource)) return false;
  return rule.operations.empty() || std::ranges::count(rule.operations, access.operation) > 0;
}

}  // namespace

const Access* Rule::select(const Subject& subject) const {
  if (!caller.empty() && !is_named(subject.caller, caller)) return nullptr;
  for (const Access& access : subject.accesses) {
    if (selects_access(*this, access)) return &access;
  }
  return nullptr;
}

std::optional<base::Duration> Trigger::next(const Rule& rule) {
  ++selected_;
  const bool is_skipped = selected_ <= rule.skip;
  const bool is_used_up = rule.count && fired_ >= *rule.count;
  if (is_skipped || is_used_up) return std::nullopt;
  const double chance = static_cast<double>(random_.next() >> 11) * 0x1p-53;  // in [0, 1)
  if (chance >= rule.probability) return std::nullopt;
  ++fired_;
  return rule.duration.draw(random_);
}

}  // namespace keelson::lab
