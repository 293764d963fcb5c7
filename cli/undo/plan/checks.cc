#include "cli/undo/plan/checks.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/base/shell.h"
#include "cli/undo/plan/derived.h"

namespace keelson::undo {
namespace {

using kubernetes::Object;
using kubernetes::ObjectKey;

constexpr char kPassApiServerKeys[] = "pass its --encryption-provider-config";
constexpr std::string_view kStatefulSets = "statefulsets";

Finding found(Hazard hazard, std::string_view key, std::string reason) {
  return {hazard, std::string(key), std::move(reason)};
}

Finding unreadable(std::string_view key, const std::string& risk) {
  return found(Hazard::kUnreadable, key,
               risk + ", but kube-apiserver has encrypted it; " + kPassApiServerKeys);
}

// Of the pods that the StatefulSet has, or would adopt.
std::vector<int64_t> pod_ordinals(const Entries& entries, const ObjectKey& set) {
  const std::string prefix =
      ObjectKey{set.root, kubernetes::kPods, set.name_space, set.name}.key() + "-";
  std::vector<int64_t> out;
  for (auto pod = entries.lower_bound(prefix);
       pod != entries.end() && pod->first.starts_with(prefix); ++pod) {
    int64_t ordinal = 0;
    if (absl::SimpleAtoi(pod->first.substr(prefix.size()), &ordinal)) out.push_back(ordinal);
  }
  return out;
}

// "" unless the object is a claim or a volume, and bound.
std::string describe_use(const Object& object) {
  if (!object.volume.empty()) return "it is bound to the volume " + object.volume;
  if (!object.binding || object.binding->claim_uid.empty() || object.binding->released) return "";
  return "it is bound to the claim " + object.binding->claim_name + " in " +
         object.binding->claim_namespace;
}

bool keeps_binding(const Object& past, const Object& live) {
  if (!past.binding || !live.binding) return past.volume == live.volume;
  return past.binding->claim_uid == live.binding->claim_uid;
}

// kube-apiserver refuses the same change, because it could not read the objects of that version.
std::optional<Finding> check_definition(std::string_view key, const Entry& past,
                                        const Entry& live) {
  const auto is_definition = [](const Entry& each) {
    return each.object && each.object->definition;
  };
  if (!is_definition(past) || !is_definition(live)) return std::nullopt;
  for (const std::string& version : live.object->definition->stored_versions) {
    if (std::ranges::count(past.object->definition->stored_versions, version) > 0) continue;
    return found(Hazard::kUnknownVersion, key,
                 "objects have been stored in the version " + version + " since");
  }
  return std::nullopt;
}

std::optional<Finding> check_version(std::string_view key, const Object& past, const Object& live) {
  const std::string use = describe_use(live);
  if (past.uid != live.uid) {
    return found(Hazard::kAnotherObject, key,
                 "it was created again with another UID" + (use.empty() ? "" : ", and " + use));
  }
  if (!use.empty() && !keeps_binding(past, live)) return found(Hazard::kVolumeInUse, key, use);
  if (past.progress != live.progress) {
    return found(Hazard::kHasRun, key,
                 live.node.empty() ? "it has run since, and would run again"
                                   : "it has been scheduled to " + live.node + " since");
  }
  const bool loses_retention = past.binding && past.binding->erased_when_released && live.binding &&
                               !live.binding->erased_when_released;
  if (loses_retention)
    return found(Hazard::kVolumeInUse, key, "its reclaim policy would no longer be Retain");
  for (const std::string& finalizer : live.finalizers) {
    // Its deletion ends, so the finalizer that kube-apiserver added for that has no more work.
    if (live.terminating || std::ranges::count(past.finalizers, finalizer) > 0) continue;
    return found(Hazard::kFinalizer, key, "it would lose the finalizer " + finalizer);
  }
  return std::nullopt;
}

// REQUIRES: it is not Readability::kReadable.
std::string describe_readability(const Entry& past) {
  const std::string encrypted = "it is encrypted with the key " + past.api_server_key;
  if (past.readability == Readability::kKeyUnchecked) {
    return encrypted + ", and listing its resource would fail if kube-apiserver has replaced " +
           "that; to check, " + kPassApiServerKeys;
  }
  if (past.readability == Readability::kKmsKeyUnchecked) {
    return encrypted + ", and listing its resource would fail if the KMS plugin has lost that; " +
           "if it has not, pass" + base::shell_flag("api-server-has-key", past.api_server_key);
  }
  if (past.readability == Readability::kOtherConfiguration) {
    return "--encryption-provider-config fits no live object of its resource; pass the file that "
           "kube-apiserver has now";
  }
  const std::string cause = past.api_server_key.empty()
                                ? "it is not encrypted, unlike the objects of its resource today"
                                : encrypted + ", which kube-apiserver no longer uses";
  return cause + ", so listing them could fail. Have kube-apiserver accept that, and " +
         kPassApiServerKeys;
}

}  // namespace

Checks::Checks(States states, const NamedKeys& named)
    : states_(std::move(states)),
      named_(named),
      past_(states_.past, states_.root),
      live_(states_.live, states_.root) {
  for (const auto& [key, entry] : states_.live) {
    if (entry.object == nullptr || !states_.parse(key)) continue;
    for (const std::string& address : entry.object->addresses) live_users_.emplace(address, key);
    if (entry.object->binding && !entry.object->binding->disk.empty())
      live_users_.emplace(entry.object->binding->disk, key);
  }
}

std::optional<Finding> Checks::check_own_replacement(std::string_view key) const {
  if (std::optional<Finding> held = check_holder(key)) return held;
  const Entry &past = *find_entry(states_.past, key), &live = *find_entry(states_.live, key);
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object || live.is_plain_data()) return std::nullopt;
  if (past.object != nullptr && live.object != nullptr)
    return check_version(key, *past.object, *live.object);
  if (compare_identity(past, live) != Identity::kSame)
    return unreadable(key, "it may have been created again");
  if (object->directory == kubernetes::kClaims || object->directory == kubernetes::kVolumes)
    return unreadable(key, "its volume may be in use");
  if (object->directory == kubernetes::kDefinitions)
    return unreadable(key, "it may have stored a newer version since");
  return std::nullopt;
}

std::optional<Finding> Checks::check_own_removal(std::string_view key) const {
  if (std::optional<Finding> held = check_holder(key)) return held;
  const Entry& live = *find_entry(states_.live, key);
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object || live.is_plain_data()) return std::nullopt;
  if (live.is_opaque()) return unreadable(key, "it may have a finalizer");
  const std::string use = describe_use(*live.object);
  if (!live.object->finalizers.empty()) {
    return found(Hazard::kFinalizer, key,
                 "it has the finalizer " + live.object->finalizers.front() +
                     (use.empty() ? "" : ", and " + use));
  }
  if (!use.empty()) return found(Hazard::kVolumeInUse, key, use);
  if (!live.object->node.empty() && live.object->controller() == nullptr)
    return found(Hazard::kHasRun, key, "it is on a node, and only `kubectl delete` lets it stop");
  if (object->is_container())
    return found(Hazard::kFinalizer, key, "its objects would stay behind without a finalizer");
  return std::nullopt;
}

// The garbage collector honours finalizers, but they would delete the volume or the load balancer.
// And one that the plan leaves alone for its other UID would be lost in both versions.
bool Checks::is_worth_keeping(std::string_view dependent) const {
  if (named_.contains(dependent) && !unwritten_dependents_.contains(dependent)) return false;
  if (derivation_of(states_.live, states_.root, dependent) != Derivation::kNone) return false;
  const Entry &live = *find_entry(states_.live, dependent),
              *past = find_entry(states_.past, dependent);
  return !describe_use(*live.object).empty() || !live.object->finalizers.empty() ||
         states_.parse(dependent)->is_container() || past != nullptr;
}

// An object that did not exist then can only be named to have it deleted.
bool Checks::is_named_for_deletion(std::string_view key) const {
  return named_.contains(key) && !states_.past.contains(key);
}

std::vector<std::string_view> Checks::all_dependents(std::string_view key) const {
  std::vector<std::string_view> out = live_.dependents_of(key);
  std::set<std::string_view> seen(out.begin(), out.end());
  seen.insert(key);
  for (size_t i = 0; i < out.size(); ++i) {
    for (const std::string_view dependent : live_.dependents_of(out[i])) {
      if (seen.insert(dependent).second) out.push_back(dependent);
    }
  }
  return out;
}

std::optional<Finding> Checks::check_dependents(std::string_view key) const {
  for (const std::string_view dependent : all_dependents(key)) {
    if (!is_worth_keeping(dependent)) continue;
    return found(
        Hazard::kDependentInUse, key,
        "the garbage collector would then delete " + states_.describe(dependent) +
            (named_.contains(dependent) ? ", which cannot be set back" : ", which is not named"));
  }
  return std::nullopt;
}

bool Checks::protect_unwritten_dependents(const Plan& plan) {
  const size_t known = unwritten_dependents_.size();
  for (const Step& step : plan.steps) {
    const Entry *past = find_entry(states_.past, step.key),
                *live = find_entry(states_.live, step.key);
    if (step.action == Action::kSkip || live == nullptr) continue;
    const bool ends_object = past == nullptr || compare_identity(*past, *live) != Identity::kSame;
    if (!ends_object) continue;
    for (const std::string_view dependent : all_dependents(step.key)) {
      const bool is_wanted_back = named_.contains(dependent) && !is_named_for_deletion(dependent);
      if (is_wanted_back && !is_written(dependent)) unwritten_dependents_.insert(dependent);
    }
  }
  if (unwritten_dependents_.size() == known) return false;
  written_.clear();
  removed_.clear();
  return true;
}

std::optional<Finding> Checks::check_lease(std::string_view key) const {
  const std::optional<ObjectKey> object = states_.parse(key);
  const Entry* entry = find_entry(states_.past.contains(key) ? states_.past : states_.live, key);
  const bool is_lease =
      object && object->directory == kubernetes::kLeases && !entry->is_plain_data();
  if (!is_lease) return std::nullopt;
  return found(Hazard::kLeaderLease, key, "setting back a Lease could make two leaders");
}

// Nothing tells a lock or a leader's key from other data with a lease, except for an Event.
std::optional<Finding> Checks::check_holder(std::string_view key) const {
  const Entry& live = *find_entry(states_.live, key);
  const std::optional<ObjectKey> object = states_.parse(key);
  const bool is_event = object && object->directory == kubernetes::kEvents && !live.is_plain_data();
  if (live.lease == 0 || is_event) return std::nullopt;
  return found(Hazard::kHeld, key,
               absl::StrCat("a client holds it through the lease ", absl::Hex(live.lease)));
}

// etcd's locks and elections name each key after its lease. A client that has left the queue would
// not know of its turn, and so block the others for as long as it keeps that lease alive.
std::optional<Finding> Checks::check_lock_queue(std::string_view key) const {
  const LeaseId lease = find_entry(states_.past, key)->lease;
  if (lease == 0 || !key.ends_with(absl::StrCat("/", absl::Hex(lease)))) return std::nullopt;
  return found(Hazard::kHeld, key, "it would take a lock for a client that has left it");
}

// What naming the object does not override comes first.
std::optional<Finding> Checks::check_replacement(std::string_view key) const {
  const Entry &past = *find_entry(states_.past, key), &live = *find_entry(states_.live, key);
  if (std::optional<Finding> lease = check_lease(key)) return lease;
  if (std::optional<Finding> finding = check_definition(key, past, live)) return finding;
  const bool ends_object = named_.contains(key) && compare_identity(past, live) != Identity::kSame;
  const std::optional<Finding> finding = ends_object ? check_dependents(key) : std::nullopt;
  return finding ? finding : check_own_replacement(key);
}

std::optional<Finding> Checks::check_removal(std::string_view key) const {
  if (std::optional<Finding> lease = check_lease(key)) return lease;
  const std::optional<Finding> finding = check_dependents(key);
  return finding ? finding : check_own_removal(key);
}

std::optional<Finding> Checks::check_harm(std::string_view key) const {
  for (const auto check : {&Checks::check_api_server_key, &Checks::check_addresses,
                           &Checks::check_volume, &Checks::check_stored_version,
                           &Checks::check_scale_down, &Checks::check_end_of_live_object}) {
    if (std::optional<Finding> finding = (this->*check)(key)) return finding;
  }
  return std::nullopt;
}

std::optional<Finding> Checks::check_api_server_key(std::string_view key) const {
  const Entry& past = *find_entry(states_.past, key);
  if (past.readability == Readability::kReadable) return std::nullopt;
  const bool is_rejected = past.readability == Readability::kRejected;
  return found(is_rejected ? Hazard::kRetiredKey : Hazard::kUncheckedKey, key,
               describe_readability(past));
}

std::optional<Finding> Checks::check_end_of_live_object(std::string_view key) const {
  const Entry* live = find_entry(states_.live, key);
  if (live != nullptr && !live->is_terminating() && find_entry(states_.past, key)->is_terminating())
    return found(Hazard::kTerminating, key, "it was being deleted then, and would be again");
  return changes_owners(key) ? check_owners(key) : std::nullopt;
}

std::string_view Checks::other_user(std::string_view key, const std::string& resource) const {
  const std::optional<ObjectKey> object = states_.parse(key);
  for (auto [user, end] = live_users_.equal_range(resource); object && user != end; ++user) {
    const bool gives_it_up = is_written(user->second) || removed_.contains(user->second);
    if (user->second != key && !gives_it_up && states_.parse(user->second)->root == object->root)
      return user->second;
  }
  return "";
}

std::optional<Finding> Checks::check_addresses(std::string_view key) const {
  const Entry& past = *find_entry(states_.past, key);
  if (past.object == nullptr) return std::nullopt;
  for (const std::string& address : past.object->addresses) {
    const std::string_view user = other_user(key, address);
    if (user.empty()) continue;
    return found(
        Hazard::kAddressTaken, key,
        "its " + address + " is taken by " + states_.describe(user) + "; create it anew instead");
  }
  return std::nullopt;
}

// The controller acts on the pods that are too many, and finds their claims by name.
std::optional<Finding> Checks::check_scale_down(std::string_view key) const {
  const std::optional<ObjectKey> set = states_.parse(key);
  if (!set || set->directory != kStatefulSets) return std::nullopt;
  const Entry& past = *find_entry(states_.past, key);
  const std::vector<int64_t> ordinals = pod_ordinals(states_.live, *set);
  if (past.is_opaque() && !ordinals.empty())
    return unreadable(key, "it may scale down and delete claims");
  if (past.object == nullptr || !past.object->scaling) return std::nullopt;
  for (const int64_t ordinal : ordinals) {
    if (past.object->scaling->keeps(ordinal)) continue;
    for (const std::string& claim_template : past.object->scaling->claim_templates) {
      const std::string name =
          absl::StrCat(claim_template, "-", std::string(set->name), "-", ordinal);
      const std::string claim =
          ObjectKey{set->root, kubernetes::kClaims, set->name_space, name}.key();
      const bool will_exist = states_.live.contains(claim) || is_written(claim);
      if (!will_exist || is_named_for_deletion(claim)) continue;
      return found(
          Hazard::kDependentInUse, key,
          "it would scale down and delete " + states_.describe(claim) +
              (states_.past.contains(claim) ? ", which existed then" : ", which is not named"));
    }
  }
  return std::nullopt;
}

const Entry* Checks::after_writes(std::string_view key) const {
  const Entry* entry = find_entry(is_written(key) ? states_.past : states_.live, key);
  return entry == nullptr || entry->is_terminating() ? nullptr : entry;
}

std::optional<Finding> Checks::check_containers(std::string_view key) const {
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object || find_entry(states_.past, key)->is_plain_data()) return std::nullopt;
  for (const std::string& container : {object->namespace_key(), object->definition_key()}) {
    if (container.empty() || after_writes(container) != nullptr) continue;
    return found(Hazard::kContainerGone, key, states_.describe(container) + " is gone");
  }
  return std::nullopt;
}

std::optional<Finding> Checks::check_stored_version(std::string_view key) const {
  const Entry& past = *find_entry(states_.past, key);
  const std::optional<ObjectKey> object = states_.parse(key);
  const Entry* definition = object ? after_writes(object->definition_key()) : nullptr;
  if (past.object == nullptr || definition == nullptr || definition->object == nullptr)
    return std::nullopt;
  const std::optional<kubernetes::Definition>& known = definition->object->definition;
  if (!known || std::ranges::count(known->versions, past.object->version) > 0) return std::nullopt;
  return found(Hazard::kUnknownVersion, key,
               "its definition no longer has the version " + past.object->version +
                   ", so listing its resource would fail");
}

bool Checks::changes_owners(std::string_view key) const {
  const Entry &past = *find_entry(states_.past, key), *live = find_entry(states_.live, key);
  if (live == nullptr || live->object == nullptr || past.object == nullptr) return false;
  constexpr auto kUid = &kubernetes::OwnerReference::uid;
  return !std::ranges::equal(past.object->owners, live->object->owners, {}, kUid, kUid);
}

bool Checks::owner_will_exist(std::string_view key, const kubernetes::OwnerReference& owner) const {
  if (const std::string_view past = past_.find_owner(key, owner); is_written(past)) return true;
  const std::string_view live = live_.find_owner(key, owner);
  return !live.empty() && !is_written(live) && after_writes(live) != nullptr;
}

std::optional<Finding> Checks::check_owners(std::string_view key) const {
  const Entry& past = *find_entry(states_.past, key);
  if (past.object == nullptr || past.object->owners.empty()) return std::nullopt;
  const auto will_exist = [&](const auto& owner) { return owner_will_exist(key, owner); };
  if (std::ranges::any_of(past.object->owners, will_exist)) return std::nullopt;
  const kubernetes::OwnerReference& owner = past.object->owners.front();
  return found(Hazard::kOwnerGone, key,
               "its owner, the " + owner.kind + " " + owner.name +
                   ", is gone or has another UID, so the garbage collector would delete it");
}

std::optional<Finding> Checks::check_volume(std::string_view key) const {
  const Entry& past = *find_entry(states_.past, key);
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object || past.object == nullptr || !past.object->binding) return std::nullopt;
  const kubernetes::VolumeBinding& binding = *past.object->binding;
  if (const std::string_view user = other_user(key, binding.disk); !user.empty())
    return found(Hazard::kVolumeTaken, key, "its disk now belongs to " + states_.describe(user));
  if (!binding.erased_when_released || binding.claim_uid.empty()) return std::nullopt;
  const std::string claim_key =
      ObjectKey{object->root, kubernetes::kClaims, binding.claim_namespace, binding.claim_name}
          .key();
  const Entry* claim = after_writes(claim_key);
  if (claim != nullptr && (claim->object == nullptr || claim->object->uid == binding.claim_uid))
    return std::nullopt;
  return found(Hazard::kVolumeErased, key,
               "its driver would erase it, because " + states_.describe(claim_key) + " is gone");
}

std::optional<Finding> Checks::check_claim(std::string_view key) const {
  const Entry& past = *find_entry(states_.past, key);
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object || past.object == nullptr || past.object->volume.empty()) return std::nullopt;
  const std::string subject = "its volume " + past.object->volume;
  const Entry* volume =
      after_writes(ObjectKey{object->root, kubernetes::kVolumes, "", past.object->volume}.key());
  if (volume == nullptr) {
    return found(Hazard::kVolumeGone, key,
                 subject + " is gone, so the claim will be Lost. Create a volume of that name " +
                     "from a backup of its contents, or delete the claim");
  }
  if (volume->object == nullptr || !volume->object->binding) return std::nullopt;
  const kubernetes::VolumeBinding& binding = *volume->object->binding;
  if (!binding.claim_name.empty() && binding.claim_uid != past.object->uid) {
    return found(Hazard::kVolumeTaken, key,
                 subject + " belongs to another claim, " + binding.claim_name + " in " +
                     binding.claim_namespace + ", so this one will be Lost");
  }
  if (!binding.released || !binding.erased_when_released) return std::nullopt;
  return found(Hazard::kVolumeGone, key, subject + " is released, and may be erased already");
}

}  // namespace keelson::undo
