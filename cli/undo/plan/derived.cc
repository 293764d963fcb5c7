#include "cli/undo/plan/derived.h"

#include "api/kubernetes/objects/object_key.h"

namespace keelson::undo {
namespace {

bool follows_a_selector(const Entries& entries, kubernetes::ObjectKey endpoints) {
  endpoints.directory = kubernetes::kServices;
  const Entry* service = find_entry(entries, endpoints.key());
  return service != nullptr && service->object != nullptr && service->object->selects_pods;
}

}  // namespace

Derivation derivation_of(const Entries& entries, std::string_view root, std::string_view key) {
  using enum Derivation;
  const kubernetes::ObjectKey object = *kubernetes::parse_object_key(key, root);
  const std::string_view directory = object.directory;
  const Entry& entry = *find_entry(entries, key);
  if (directory == "serviceaccounts" && object.name == "default")
    return entry.has_settings() ? kNone : kFixedName;
  if (directory == "configmaps" && object.name == "kube-root-ca.crt") return kFixedName;
  if (directory == kubernetes::kEndpoints && follows_a_selector(entries, object)) return kMadeAnew;

  const kubernetes::OwnerReference* controller =
      entry.object == nullptr ? nullptr : entry.object->controller();
  if (controller == nullptr) return kNone;
  if (directory == "replicasets" || directory == "controllerrevisions") return kFixedName;
  if (directory == "endpointslices") return kMadeAnew;
  if (directory == "jobs" && controller->kind == "CronJob") return kMadeAnew;
  if (directory != kubernetes::kPods) return kNone;
  return entry.object->node.empty() ? kWithController : kMadeAnew;
}

}  // namespace keelson::undo
