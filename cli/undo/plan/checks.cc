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

bool is_bound(const kubernetes::VolumeBinding& binding) {
  return !binding.claim_uid.empty() && !binding.released;
}

// "" unless the object is a claim or a volume, and bound.
std::string describe_use(const Object& object) {
  if (!object.volume.empty()) return "it is bound to the volume " + object.volume;
  if (!object.binding || !is_bound(*object.binding)) return "";
  return "it is bound to the claim " + object.binding->claim_name + " in " +
         object.binding->claim_namespace;
}

bool keeps_binding(const Object& past, const Object& live) {
  if (!past.binding || !live.binding) return past.volume == live.volume;
  return past.binding->claim_uid == live.binding->claim_uid;
}

bool loses_retention(const Object& past, const Object& live) {
  if (!past.binding || !live.binding) return false;
  return past.binding->erased_when_released && !live.binding->erased_when_released;
}

// An opaque claim may be the one.
bool may_be_claim_of(const kubernetes::VolumeBinding& binding, const Entry* claim) {
  if (claim == nullptr) return false;
  return claim->object == nullptr || claim->object->uid == binding.claim_uid;
}

// Nothing for the data of another client than kube-apiserver, whatever its key looks like.
std::optional<ObjectKey> object_at(const States& states, std::string_view key, const Entry& entry) {
  return entry.is_plain_data() ? std::nullopt : states.parse(key);
}

bool is_object_in(const States& states, std::string_view key, const Entry& entry,
                  std::string_view directory) {
  return !entry.is_plain_data() && states.is_in(key, directory);
}

// Whether the step takes a live object away, by removing it or by giving its key to another.
bool ends_live_object(const States& states, const Step& step) {
  if (step.action == Action::kRemove) return true;
  if (step.action == Action::kSkip) return false;
  const Entry* live = find_entry(states.live, step.key);
  return live != nullptr && compare_identity(states.past.at(step.key), *live) != Identity::kSame;
}

// kube-apiserver refuses the same change, because it could not read the objects of that version.
std::optional<Finding> check_definition(std::string_view key, const Entry& past,
                                        const Entry& live) {
  const std::optional<kubernetes::Definition>& then = known_of(past).definition;
  const std::optional<kubernetes::Definition>& now = known_of(live).definition;
  if (!then || !now) return std::nullopt;
  for (const std::string& version : now->stored_versions) {
    if (std::ranges::count(then->stored_versions, version) > 0) continue;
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
  if (loses_retention(past, live))
    return found(Hazard::kVolumeInUse, key, "its reclaim policy would no longer be Retain");
  // Its deletion ends, so the finalizer that kube-apiserver added for that has no more work.
  if (live.terminating) return std::nullopt;
  for (const std::string& finalizer : live.finalizers) {
    if (std::ranges::count(past.finalizers, finalizer) > 0) continue;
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

bool is_erased_when_released(const Object& volume) {
  return volume.binding && volume.binding->erased_when_released;
}

bool is_being_erased(const Object& volume) {
  return is_erased_when_released(volume) && volume.binding->released;
}

Checks::Checks(States states, const NamedKeys& named)
    : states_(std::move(states)),
      named_(named),
      past_(states_.past, states_.root),
      live_(states_.live, states_.root) {
  for (const auto& [key, entry] : states_.live) {
    if (!object_at(states_, key, entry)) continue;
    const Object& object = known_of(entry);
    for (const std::string& address : object.addresses) live_users_.emplace(address, key);
    if (object.binding && !object.binding->disk.empty())
      live_users_.emplace(object.binding->disk, key);
  }
}

std::optional<Finding> Checks::check_own_replacement(std::string_view key) const {
  if (std::optional<Finding> held = check_holder(key)) return held;
  const Entry &past = *find_entry(states_.past, key), &live = *find_entry(states_.live, key);
  const std::optional<ObjectKey> object = object_at(states_, key, live);
  if (!object) return std::nullopt;
  if (past.object != nullptr && live.object != nullptr)
    return check_version(key, *past.object, *live.object);
  if (compare_identity(past, live) != Identity::kSame)
    return unreadable(key, "it may have been created again");
  const bool is_storage =
      object->directory == kubernetes::kClaims || object->directory == kubernetes::kVolumes;
  if (is_storage) return unreadable(key, "its volume may be in use");
  if (object->directory == kubernetes::kDefinitions)
    return unreadable(key, "it may have stored a newer version since");
  return std::nullopt;
}

std::optional<Finding> Checks::check_own_removal(std::string_view key) const {
  if (std::optional<Finding> held = check_holder(key)) return held;
  const Entry& live = *find_entry(states_.live, key);
  const std::optional<ObjectKey> object = object_at(states_, key, live);
  if (!object) return std::nullopt;
  if (live.is_opaque()) return unreadable(key, "it may have a finalizer");
  const std::string use = describe_use(*live.object);
  if (!live.object->finalizers.empty()) {
    return found(Hazard::kFinalizer, key,
                 "it has the finalizer " + live.object->finalizers.front() +
                     (use.empty() ? "" : ", and " + use));
  }
  if (!use.empty()) return found(Hazard::kVolumeInUse, key, use);
  const bool is_bare_pod_on_node =
      !live.object->node.empty() && live.object->controller() == nullptr;
  if (is_bare_pod_on_node)
    return found(Hazard::kHasRun, key, "it is on a node, and only `kubectl delete` lets it stop");
  if (object->is_container())
    return found(Hazard::kFinalizer, key, "its objects would stay behind without a finalizer");
  return std::nullopt;
}

// The garbage collector honours finalizers, but they would delete the volume or the load balancer.
// And one that the plan leaves alone for its other UID would be lost in both versions.
bool Checks::is_worth_keeping(std::string_view dependent) const {
  const bool is_replaced_too =
      named_.contains(dependent) && !unwritten_dependents_.contains(dependent);
  if (is_replaced_too) return false;
  if (derivation_of(states_.live, states_.root, dependent) != Derivation::kNone) return false;
  if (states_.past.contains(dependent)) return true;
  if (states_.parse(dependent)->is_container()) return true;
  const Object& live = known_of(*find_entry(states_.live, dependent));
  return !describe_use(live).empty() || !live.finalizers.empty();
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
    if (!ends_live_object(states_, step)) continue;
    for (const std::string_view dependent : all_dependents(step.key)) {
      if (is_written(dependent)) continue;
      const bool is_wanted_back = named_.contains(dependent) && states_.past.contains(dependent);
      if (is_wanted_back) unwritten_dependents_.insert(dependent);
    }
  }
  if (unwritten_dependents_.size() == known) return false;
  written_.clear();
  removed_.clear();
  return true;
}

std::optional<Finding> Checks::check_lease(std::string_view key) const {
  const Entry& entry = *find_entry(states_.past.contains(key) ? states_.past : states_.live, key);
  if (!is_object_in(states_, key, entry, kubernetes::kLeases)) return std::nullopt;
  return found(Hazard::kLeaderLease, key, "setting back a Lease could make two leaders");
}

// Nothing tells a lock or a leader's key from other data with a lease, except for an Event.
std::optional<Finding> Checks::check_holder(std::string_view key) const {
  const Entry& live = *find_entry(states_.live, key);
  if (live.lease == 0) return std::nullopt;
  if (is_object_in(states_, key, live, kubernetes::kEvents)) return std::nullopt;
  return found(Hazard::kHeld, key,
               absl::StrCat("a client holds it through the lease ", absl::Hex(live.lease)));
}

// etcd's locks and elections name each key after its lease. A client that has left the queue would
// not know of its turn, and so block the others for as long as it keeps that lease alive.
std::optional<Finding> Checks::check_lock_queue(std::string_view key) const {
  const LeaseId lease = find_entry(states_.past, key)->lease;
  if (lease == 0) return std::nullopt;
  if (!key.ends_with(absl::StrCat("/", absl::Hex(lease)))) return std::nullopt;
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
  if (live == nullptr) return std::nullopt;
  if (find_entry(states_.past, key)->is_terminating() && !live->is_terminating())
    return found(Hazard::kTerminating, key, "it was being deleted then, and would be again");
  return changes_owners(key) ? check_owners(key) : std::nullopt;
}

std::string_view Checks::other_user(std::string_view key, const std::string& resource) const {
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object) return "";
  for (auto [each, end] = live_users_.equal_range(resource); each != end; ++each) {
    const std::string_view user = each->second;
    if (user == key) continue;
    const bool gives_it_up = is_written(user) || removed_.contains(user);
    if (gives_it_up) continue;
    if (states_.parse(user)->root == object->root) return user;
  }
  return "";
}

std::optional<Finding> Checks::check_addresses(std::string_view key) const {
  for (const std::string& address : past_object(key).addresses) {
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
  if (!states_.is_in(key, kStatefulSets)) return std::nullopt;
  const std::optional<ObjectKey> set = states_.parse(key);
  const Entry& past = *find_entry(states_.past, key);
  const std::vector<int64_t> ordinals = pod_ordinals(states_.live, *set);
  if (past.is_opaque() && !ordinals.empty())
    return unreadable(key, "it may scale down and delete claims");
  if (!known_of(past).scaling) return std::nullopt;
  for (const int64_t ordinal : ordinals) {
    if (past.object->scaling->keeps(ordinal)) continue;
    for (const std::string& claim_template : past.object->scaling->claim_templates) {
      const std::string name =
          absl::StrCat(claim_template, "-", std::string(set->name), "-", ordinal);
      const std::string claim =
          ObjectKey{set->root, kubernetes::kClaims, set->name_space, name}.key();
      const bool will_exist = states_.live.contains(claim) || is_written(claim);
      if (!will_exist) continue;
      if (is_named_for_deletion(claim)) continue;
      return found(
          Hazard::kDependentInUse, key,
          "it would scale down and delete " + states_.describe(claim) +
              (states_.past.contains(claim) ? ", which existed then" : ", which is not named"));
    }
  }
  return std::nullopt;
}

const Object& Checks::past_object(std::string_view key) const {
  return known_of(*find_entry(states_.past, key));
}

const Entry* Checks::after_writes(std::string_view key) const {
  const Entry* entry = find_entry(is_written(key) ? states_.past : states_.live, key);
  if (entry == nullptr) return nullptr;
  return entry->is_terminating() ? nullptr : entry;
}

std::optional<Finding> Checks::check_containers(std::string_view key) const {
  const std::optional<ObjectKey> object = object_at(states_, key, *find_entry(states_.past, key));
  if (!object) return std::nullopt;
  for (const std::string& container : {object->namespace_key(), object->definition_key()}) {
    if (container.empty()) continue;
    if (after_writes(container) != nullptr) continue;
    return found(Hazard::kContainerGone, key, states_.describe(container) + " is gone");
  }
  return std::nullopt;
}

std::optional<Finding> Checks::check_stored_version(std::string_view key) const {
  const Entry& past = *find_entry(states_.past, key);
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object || past.object == nullptr) return std::nullopt;
  const Entry* definition = after_writes(object->definition_key());
  if (definition == nullptr) return std::nullopt;
  const std::optional<kubernetes::Definition>& known = known_of(*definition).definition;
  if (!known) return std::nullopt;
  if (std::ranges::count(known->versions, past.object->version) > 0) return std::nullopt;
  return found(Hazard::kUnknownVersion, key,
               "its definition no longer has the version " + past.object->version +
                   ", so listing its resource would fail");
}

bool Checks::changes_owners(std::string_view key) const {
  const Entry &past = *find_entry(states_.past, key), *live = find_entry(states_.live, key);
  if (live == nullptr) return false;
  if (live->object == nullptr || past.object == nullptr) return false;
  constexpr auto kUid = &kubernetes::OwnerReference::uid;
  return !std::ranges::equal(past.object->owners, live->object->owners, {}, kUid, kUid);
}

bool Checks::owner_will_exist(std::string_view key, const kubernetes::OwnerReference& owner) const {
  if (const std::string_view past = past_.find_owner(key, owner); is_written(past)) return true;
  const std::string_view live = live_.find_owner(key, owner);
  if (live.empty()) return false;
  if (is_written(live)) return false;  // and so becomes another object than this owner
  return after_writes(live) != nullptr;
}

std::optional<Finding> Checks::check_owners(std::string_view key) const {
  const std::vector<kubernetes::OwnerReference>& owners = past_object(key).owners;
  if (owners.empty()) return std::nullopt;
  const auto will_exist = [&](const auto& owner) { return owner_will_exist(key, owner); };
  if (std::ranges::any_of(owners, will_exist)) return std::nullopt;
  const kubernetes::OwnerReference& owner = owners.front();
  return found(Hazard::kOwnerGone, key,
               "its owner, the " + owner.kind + " " + owner.name +
                   ", is gone or has another UID, so the garbage collector would delete it");
}

std::optional<Finding> Checks::check_volume(std::string_view key) const {
  const Object& volume = past_object(key);
  if (!volume.binding) return std::nullopt;
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object) return std::nullopt;
  const kubernetes::VolumeBinding& binding = *volume.binding;
  if (const std::string_view user = other_user(key, binding.disk); !user.empty())
    return found(Hazard::kVolumeTaken, key, "its disk now belongs to " + states_.describe(user));
  if (!binding.erased_when_released) return std::nullopt;
  if (binding.claim_uid.empty()) return std::nullopt;
  const std::string claim_key =
      ObjectKey{object->root, kubernetes::kClaims, binding.claim_namespace, binding.claim_name}
          .key();
  if (may_be_claim_of(binding, after_writes(claim_key))) return std::nullopt;
  return found(Hazard::kVolumeErased, key,
               "its driver would erase it, because " + states_.describe(claim_key) + " is gone");
}

std::optional<Finding> Checks::check_claim(std::string_view key) const {
  const Object& claim = past_object(key);
  if (claim.volume.empty()) return std::nullopt;
  const std::optional<ObjectKey> object = states_.parse(key);
  if (!object) return std::nullopt;
  const std::string subject = "its volume " + claim.volume;
  const Entry* volume =
      after_writes(ObjectKey{object->root, kubernetes::kVolumes, "", claim.volume}.key());
  if (volume == nullptr) {
    return found(Hazard::kVolumeGone, key,
                 subject + " is gone, so the claim will be Lost. Create a volume of that name " +
                     "from a backup of its contents, or delete the claim");
  }
  if (!known_of(*volume).binding) return std::nullopt;
  const kubernetes::VolumeBinding& binding = *volume->object->binding;
  if (!binding.claim_name.empty() && binding.claim_uid != claim.uid) {
    return found(Hazard::kVolumeTaken, key,
                 subject + " belongs to another claim, " + binding.claim_name + " in " +
                     binding.claim_namespace + ", so this one will be Lost");
  }
  if (!is_being_erased(*volume->object)) return std::nullopt;
  return found(Hazard::kVolumeGone, key, subject + " is released, and may be erased already");
}

}  // namespace keelson::undo
