#include "api/kubernetes/objects/object.h"

#include <algorithm>

#include "absl/hash/hash.h"
#include "api/base/check.h"

namespace keelson::kubernetes {
namespace {

void append_texts(const std::vector<Field>& fields, std::vector<std::string>& out) {
  for (const Field& field : fields) out.push_back(field.text());
}

VolumeBinding read_binding(const Field& volume) {
  const Field spec = volume["spec"], claim = spec["claimRef"], csi = spec["csi"];
  const std::string phase = volume["status"]["phase"].text();
  VolumeBinding out;
  out.claim_namespace = claim["namespace"].text();
  out.claim_name = claim["name"].text();
  out.claim_uid = claim["uid"].text();
  if (csi.present()) out.disk = csi["driver"].text() + "/" + csi["volumeHandle"].text();
  out.erased_when_released = spec["persistentVolumeReclaimPolicy"].text() != "Retain";
  out.released = phase == "Released" || phase == "Failed";
  return out;
}

void read_service(const Field& spec, Object& out) {
  for (const Field& address : spec.list("clusterIPs")) {
    if (address.text() != "None") out.addresses.push_back("address " + address.text());
  }
  std::vector<Field> ports = {spec["healthCheckNodePort"]};
  for (const Field& port : spec.list("ports")) ports.push_back(port["nodePort"]);
  for (const Field& port : ports) {
    if (port.integer() == 0) continue;
    out.node_ports.push_back(port.integer());
    out.addresses.push_back("node port " + std::to_string(port.integer()));
  }
  out.selects_pods = !spec.list("selector").empty();
}

Definition read_definition(const Field& definition) {
  const Field spec = definition["spec"];
  Definition out;
  out.aliases.push_back(spec["names"]["singular"].text());
  append_texts(spec["names"].list("shortNames"), out.aliases);
  for (const Field& version : spec.list("versions")) out.versions.push_back(version["name"].text());
  append_texts(definition["status"].list("storedVersions"), out.stored_versions);
  return out;
}

void read_pod(const Field& pod, Object& out) {
  const Field spec = pod["spec"];
  out.node = spec["nodeName"].text();
  out.progress = absl::HashOf(out.node);
  const std::string policy = spec["restartPolicy"].text(), phase = pod["status"]["phase"].text();
  const bool runs_to_completion = policy == "Never" || policy == "OnFailure";
  out.is_unfinished = runs_to_completion && phase != "Succeeded" && phase != "Failed";
  for (const Field& volume : spec.list("volumes")) {
    const Field claim = volume["persistentVolumeClaim"];
    if (claim.present()) out.claims.push_back(claim["claimName"].text());
  }
}

bool has_settings(const Field& account) {
  const Field metadata = account["metadata"];
  return !metadata.list("labels").empty() || !metadata.list("annotations").empty() ||
         !account.list("imagePullSecrets").empty() ||
         account["automountServiceAccountToken"].present();
}

// The token controller deletes a token without its account, as the garbage collector would.
void read_token_owner(const Field& secret, Object& out) {
  if (secret["type"].text() != "kubernetes.io/service-account-token") return;
  const Field metadata = secret["metadata"];
  const OwnerReference account{
      "ServiceAccount", metadata.text_in("annotations", "kubernetes.io/service-account.name"),
      metadata.text_in("annotations", "kubernetes.io/service-account.uid")};
  if (!account.uid.empty()) out.owners.push_back(account);
}

bool has_finished(const Field& job) {
  return std::ranges::any_of(job["status"].list("conditions"), [](const Field& condition) {
    const std::string type = condition["type"].text();
    return (type == "Complete" || type == "Failed") && condition["status"].text() == "True";
  });
}

std::optional<ScalingPolicy> read_scaling(const Field& spec) {
  if (spec["persistentVolumeClaimRetentionPolicy"]["whenScaled"].text() != "Delete")
    return std::nullopt;
  ScalingPolicy out;
  for (const Field& claim : spec.list("volumeClaimTemplates"))
    out.claim_templates.push_back(claim["metadata"]["name"].text());
  out.first_ordinal = std::max<int64_t>(0, spec["ordinals"]["start"].integer());
  out.replicas = spec["replicas"].integer();
  return out;
}

void read_core_kind(const Document& document, Object& out) {
  const std::string& kind = document.kind();
  const Field spec = document.root()["spec"];
  if (kind == "Namespace") append_texts(spec.list("finalizers"), out.finalizers);
  if (kind == "Pod") read_pod(document.root(), out);
  if (kind == "PersistentVolumeClaim") out.volume = spec["volumeName"].text();
  if (kind == "PersistentVolume") out.binding = read_binding(document.root());
  if (kind == "Service") read_service(spec, out);
  if (kind == "Secret") read_token_owner(document.root(), out);
  if (kind == "ServiceAccount") out.has_settings = has_settings(document.root());
  if (kind == "Node") {
    for (const Field& range : spec.list("podCIDRs"))
      out.addresses.push_back("pod range " + range.text());
  }
}

}  // namespace

const OwnerReference* Object::controller() const {
  const auto found = std::ranges::find(owners, true, &OwnerReference::controller);
  return found == owners.end() ? nullptr : &*found;
}

Object read_object(const Document& document) {
  KEELSON_CHECK(document.is_object(), "only an object has metadata");
  const Field metadata = document.root()["metadata"];
  Object out;
  out.uid = metadata["uid"].text();
  out.version = document.api_version().substr(document.api_version().find('/') + 1);
  for (const Field& owner : metadata.list("ownerReferences")) {
    out.owners.push_back({owner["kind"].text(), owner["name"].text(), owner["uid"].text(),
                          owner["controller"].boolean()});
  }
  append_texts(metadata.list("finalizers"), out.finalizers);
  out.terminating = metadata["deletionTimestamp"].time().has_value();
  out.body = document.root().digest({"metadata", "status"});
  out.content =
      absl::HashOf(out.body, metadata.digest({"managedFields", "resourceVersion", "generation"}));
  if (document.api_version() == "v1") read_core_kind(document, out);
  if (document.api_version() == "batch/v1") {
    out.progress = document.root()["status"].digest();
    out.expires = document.root()["spec"]["ttlSecondsAfterFinished"].present();
    out.is_unfinished = document.kind() == "Job" && !has_finished(document.root());
  }
  if (document.api_version() == "apps/v1" && document.kind() == "StatefulSet")
    out.scaling = read_scaling(document.root()["spec"]);
  if (document.kind() == "CustomResourceDefinition")
    out.definition = read_definition(document.root());
  return out;
}

std::vector<FieldManager> read_field_managers(const Document& document) {
  std::vector<FieldManager> out;
  for (const Field& entry : document.root()["metadata"].list("managedFields")) {
    out.push_back({entry["manager"].text(), entry["time"].time().value_or(absl::InfinitePast()),
                   entry["subresource"].text() == "status"});
  }
  return out;
}

}  // namespace keelson::kubernetes
