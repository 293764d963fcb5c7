#include "api/kubernetes/resources.h"

#include <algorithm>
#include <array>

namespace keelson::kubernetes {
namespace {

using enum Resource::Scope;

constexpr Resource kResources[] = {
    {"", "configmaps", kNamespaced},
    {"", "endpoints", kNamespaced, "services/endpoints"},
    {"", "events", kNamespaced},
    {"", "limitranges", kNamespaced},
    {"", "namespaces", kCluster},
    {"", "nodes", kCluster, "minions"},
    {"", "persistentvolumeclaims", kNamespaced},
    {"", "persistentvolumes", kCluster},
    {"", "pods", kNamespaced},
    {"", "podtemplates", kNamespaced},
    {"", "replicationcontrollers", kNamespaced, "controllers"},
    {"", "resourcequotas", kNamespaced},
    {"", "secrets", kNamespaced},
    {"", "serviceaccounts", kNamespaced},
    {"", "services", kNamespaced, "services/specs"},
    {"admissionregistration.k8s.io", "mutatingadmissionpolicies", kUnlisted},
    {"admissionregistration.k8s.io", "mutatingadmissionpolicybindings", kUnlisted},
    {"admissionregistration.k8s.io", "mutatingwebhookconfigurations", kCluster},
    {"admissionregistration.k8s.io", "validatingadmissionpolicies", kCluster},
    {"admissionregistration.k8s.io", "validatingadmissionpolicybindings", kCluster},
    {"admissionregistration.k8s.io", "validatingwebhookconfigurations", kCluster},
    {"apps", "controllerrevisions", kNamespaced},
    {"apps", "daemonsets", kNamespaced},
    {"apps", "deployments", kNamespaced},
    {"apps", "replicasets", kNamespaced},
    {"apps", "statefulsets", kNamespaced},
    {"autoscaling", "horizontalpodautoscalers", kNamespaced},
    {"batch", "cronjobs", kNamespaced},
    {"batch", "jobs", kNamespaced},
    {"certificates.k8s.io", "certificatesigningrequests", kCluster},
    {"certificates.k8s.io", "clustertrustbundles", kUnlisted},
    {"certificates.k8s.io", "podcertificaterequests", kUnlisted},
    {"coordination.k8s.io", "leasecandidates", kUnlisted},
    {"coordination.k8s.io", "leases", kNamespaced},
    {"discovery.k8s.io", "endpointslices", kNamespaced},
    {"flowcontrol.apiserver.k8s.io", "flowschemas", kCluster},
    {"flowcontrol.apiserver.k8s.io", "prioritylevelconfigurations", kCluster},
    {"internal.apiserver.k8s.io", "storageversions", kUnlisted},
    {"lifecycle.k8s.io", "evictionrequests", kUnlisted},
    {"lifecycle.k8s.io", "evictions", kUnlisted},
    {"networking.k8s.io", "ingressclasses", kCluster},
    {"networking.k8s.io", "ingresses", kNamespaced, "ingress"},
    {"networking.k8s.io", "ipaddresses", kCluster},
    {"networking.k8s.io", "networkpolicies", kNamespaced},
    {"networking.k8s.io", "servicecidrs", kCluster},
    {"node.k8s.io", "runtimeclasses", kCluster},
    {"policy", "poddisruptionbudgets", kNamespaced},
    {"rbac.authorization.k8s.io", "clusterrolebindings", kCluster},
    {"rbac.authorization.k8s.io", "clusterroles", kCluster},
    {"rbac.authorization.k8s.io", "rolebindings", kNamespaced},
    {"rbac.authorization.k8s.io", "roles", kNamespaced},
    {"resource.k8s.io", "deviceclasses", kCluster},
    {"resource.k8s.io", "devicetaintrules", kUnlisted},
    {"resource.k8s.io", "resourceclaims", kNamespaced},
    {"resource.k8s.io", "resourceclaimtemplates", kNamespaced},
    {"resource.k8s.io", "resourcepoolstatusrequests", kUnlisted},
    {"resource.k8s.io", "resourceslices", kCluster},
    {"scheduling.k8s.io", "compositepodgroups", kUnlisted},
    {"scheduling.k8s.io", "podgroups", kUnlisted},
    {"scheduling.k8s.io", "priorityclasses", kCluster},
    {"scheduling.k8s.io", "workloads", kUnlisted},
    {"storage.k8s.io", "csidrivers", kCluster},
    {"storage.k8s.io", "csinodes", kCluster},
    {"storage.k8s.io", "csistoragecapacities", kNamespaced},
    {"storage.k8s.io", "storageclasses", kCluster},
    {"storage.k8s.io", "volumeattachments", kCluster},
    {"storage.k8s.io", "volumeattributesclasses", kCluster},
    {"storagemigration.k8s.io", "storageversionmigrations", kUnlisted},
    {"oauth.openshift.io", "oauthaccesstokens", kUnlisted, "oauth/accesstokens"},
    {"oauth.openshift.io", "oauthauthorizetokens", kUnlisted, "oauth/authorizetokens"},
    {"oauth.openshift.io", "oauthclientauthorizations", kUnlisted, "oauth/clientauthorizations"},
    {"oauth.openshift.io", "oauthclients", kUnlisted, "oauth/clients"},
    {"route.openshift.io", "routes", kUnlisted},
    {"user.openshift.io", "identities", kUnlisted, "useridentities"},
    {"", "", kCluster, "masterleases"},
    {"", "", kCluster, "peerserverleases"},
    {"", "", kCluster, "ranges"},
};

// A constant hash table. Every write looks up its directory, which a binary search makes slow.
using Slots = std::array<Resource, 256>;

constexpr size_t find_slot(const Slots& slots, std::string_view directory) {
  const unsigned char first = directory.empty() ? 0 : static_cast<unsigned char>(directory[0]);
  size_t at = (directory.size() * 31 + first) % slots.size();
  while (!slots[at].directory.empty() && slots[at].directory != directory)
    at = (at + 1) % slots.size();
  return at;
}

constexpr Slots kByDirectory = [] {
  Slots slots;
  slots.fill({"", ""});
  for (const Resource& each : kResources) slots[find_slot(slots, each.directory)] = each;
  return slots;
}();

}  // namespace

std::span<const Resource> built_in_resources() {
  return {std::begin(kResources),
          std::ranges::find(kResources, std::string_view(), &Resource::name)};
}

const Resource& resource_in(std::string_view directory) {
  return kByDirectory[find_slot(kByDirectory, directory)];
}

bool is_resource_directory(std::string_view directory) {
  return std::ranges::any_of(built_in_resources(), [&](const Resource& each) {
    return each.directory.substr(0, each.directory.find('/')) == directory;
  });
}

}  // namespace keelson::kubernetes
