#include "backends/storage/crypt/config/resources.h"

#include <algorithm>
#include <array>

namespace keelson::crypt {
namespace {

// Resources that kube-apiserver and OpenShift's API servers store without their group in the path.
struct BuiltIn {
  std::string_view group, resource, directory = resource;
};
constexpr BuiltIn kBuiltIn[] = {
    {"", "configmaps"},
    {"", "endpoints", "services/endpoints"},
    {"", "events"},
    {"", "limitranges"},
    {"", "namespaces"},
    {"", "nodes", "minions"},
    {"", "persistentvolumeclaims"},
    {"", "persistentvolumes"},
    {"", "pods"},
    {"", "podtemplates"},
    {"", "replicationcontrollers", "controllers"},
    {"", "resourcequotas"},
    {"", "secrets"},
    {"", "serviceaccounts"},
    {"", "services", "services/specs"},
    {"admissionregistration.k8s.io", "mutatingadmissionpolicies"},
    {"admissionregistration.k8s.io", "mutatingadmissionpolicybindings"},
    {"admissionregistration.k8s.io", "mutatingwebhookconfigurations"},
    {"admissionregistration.k8s.io", "validatingadmissionpolicies"},
    {"admissionregistration.k8s.io", "validatingadmissionpolicybindings"},
    {"admissionregistration.k8s.io", "validatingwebhookconfigurations"},
    {"apps", "controllerrevisions"},
    {"apps", "daemonsets"},
    {"apps", "deployments"},
    {"apps", "replicasets"},
    {"apps", "statefulsets"},
    {"autoscaling", "horizontalpodautoscalers"},
    {"batch", "cronjobs"},
    {"batch", "jobs"},
    {"certificates.k8s.io", "certificatesigningrequests"},
    {"certificates.k8s.io", "clustertrustbundles"},
    {"certificates.k8s.io", "podcertificaterequests"},
    {"coordination.k8s.io", "leasecandidates"},
    {"coordination.k8s.io", "leases"},
    {"discovery.k8s.io", "endpointslices"},
    {"flowcontrol.apiserver.k8s.io", "flowschemas"},
    {"flowcontrol.apiserver.k8s.io", "prioritylevelconfigurations"},
    {"internal.apiserver.k8s.io", "storageversions"},
    {"lifecycle.k8s.io", "evictionrequests"},
    {"lifecycle.k8s.io", "evictions"},
    {"networking.k8s.io", "ingressclasses"},
    {"networking.k8s.io", "ingresses", "ingress"},
    {"networking.k8s.io", "ipaddresses"},
    {"networking.k8s.io", "networkpolicies"},
    {"networking.k8s.io", "servicecidrs"},
    {"node.k8s.io", "runtimeclasses"},
    {"policy", "poddisruptionbudgets"},
    {"rbac.authorization.k8s.io", "clusterrolebindings"},
    {"rbac.authorization.k8s.io", "clusterroles"},
    {"rbac.authorization.k8s.io", "rolebindings"},
    {"rbac.authorization.k8s.io", "roles"},
    {"resource.k8s.io", "deviceclasses"},
    {"resource.k8s.io", "devicetaintrules"},
    {"resource.k8s.io", "resourceclaims"},
    {"resource.k8s.io", "resourceclaimtemplates"},
    {"resource.k8s.io", "resourcepoolstatusrequests"},
    {"resource.k8s.io", "resourceslices"},
    {"scheduling.k8s.io", "compositepodgroups"},
    {"scheduling.k8s.io", "podgroups"},
    {"scheduling.k8s.io", "priorityclasses"},
    {"scheduling.k8s.io", "workloads"},
    {"storage.k8s.io", "csidrivers"},
    {"storage.k8s.io", "csinodes"},
    {"storage.k8s.io", "csistoragecapacities"},
    {"storage.k8s.io", "storageclasses"},
    {"storage.k8s.io", "volumeattachments"},
    {"storage.k8s.io", "volumeattributesclasses"},
    {"storagemigration.k8s.io", "storageversionmigrations"},
    {"oauth.openshift.io", "oauthaccesstokens", "oauth/accesstokens"},
    {"oauth.openshift.io", "oauthauthorizetokens", "oauth/authorizetokens"},
    {"oauth.openshift.io", "oauthclientauthorizations", "oauth/clientauthorizations"},
    {"oauth.openshift.io", "oauthclients", "oauth/clients"},
    {"route.openshift.io", "routes"},
    {"user.openshift.io", "identities", "useridentities"},
};

constexpr std::array<std::string_view, 3> kInternalResources = {
    "apiserveripinfo", "serviceipallocations", "servicenodeportallocations"};

// OpenShift's own API servers share the store with kube-apiserver, under this prefix.
constexpr std::string_view kOpenShiftRoot = "/openshift.io/";

bool is_openshift(std::string_view group) {
  return group.ends_with(".openshift.io");
}

bool matches(const ResourceName& name, const BuiltIn& known) {
  return known.group == name.group && (name.any_resource() || known.resource == name.resource);
}

// Whether a known resource is stored in or below this top-level directory.
bool is_known_directory(std::string_view directory) {
  return std::ranges::any_of(kBuiltIn, [&](const BuiltIn& each) {
    return each.directory.substr(0, each.directory.find('/')) == directory;
  });
}

void add_prefixes(const ResourceName& name, const std::string& root, ResourcePrefixes& out) {
  bool known = name.any_resource();
  for (const BuiltIn& each : kBuiltIn) {
    if (!matches(name, each)) continue;
    out.exact.push_back(root + std::string(each.directory) + "/");
    known = true;
  }
  if (!known && (name.group.empty() || !is_known_directory(name.resource))) {
    out.inferred.push_back(root + name.resource + "/");
  }
  if (name.group.empty()) return;
  // Custom resources, their definitions and API services have their group in the path.
  out.exact.push_back(root + name.group + "/" + (name.any_resource() ? "" : name.resource + "/"));
}

}  // namespace

// Go's path.Join("/", prefix), ending in a slash.
std::string storage_root(std::string_view storage_prefix) {
  std::string_view prefix = storage_prefix;
  std::string root = "/";
  while (!prefix.empty()) {
    const std::string_view part = prefix.substr(0, prefix.find('/'));
    prefix.remove_prefix(std::min(prefix.size(), part.size() + 1));
    if (part == "..") {
      if (root.size() > 1) root.resize(root.rfind('/', root.size() - 2) + 1);
    } else if (!part.empty() && part != ".") {
      root.append(part).push_back('/');
    }
  }
  return root;
}

std::string ResourceName::text() const {
  return group.empty() && !any_resource() ? resource : resource + "." + group;
}

absl::Status parse_resource(std::string_view text, ResourceName& out) {
  const size_t dot = text.find('.');
  out.resource = text.substr(0, dot);
  out.group = dot == std::string_view::npos ? "" : text.substr(dot + 1);
  const auto upper = [](char each) { return each >= 'A' && each <= 'Z'; };
  if (std::any_of(text.begin(), text.end(), upper))
    return absl::InvalidArgumentError("must not contain capital letters");
  if (text == "*")
    return absl::InvalidArgumentError(
        "is invalid: use *. for the core group or *.* for all groups");
  if (out.group == "*" && !out.any_resource())
    return absl::InvalidArgumentError("must not have a wildcard as its group");
  if (out.group == "extensions")
    return absl::InvalidArgumentError("is in the extensions group, which Kubernetes has removed");
  if (out.group == "events.k8s.io")
    return absl::InvalidArgumentError("is stored in the core group: use `events`");
  if (std::find(kInternalResources.begin(), kInternalResources.end(), text) !=
      kInternalResources.end())
    return absl::InvalidArgumentError("is an internal resource that cannot be encrypted");
  return absl::OkStatus();
}

ResourcePrefixes prefixes_of(const ResourceName& name, std::string_view storage_prefix) {
  const std::string root = storage_root(storage_prefix);
  if (name.everything()) return {{root}, {}};
  ResourcePrefixes out;
  add_prefixes(name, root, out);
  if (is_openshift(name.group)) add_prefixes(name, std::string(kOpenShiftRoot), out);
  return out;
}

std::string resource_warning(const ResourceName& name) {
  if (name.everything()) return "";
  if (name.group.find('*') != std::string::npos ||
      (name.resource.find('*') != std::string::npos && !name.any_resource())) {
    return "a wildcard inside a name matches nothing";
  }
  // The group of a custom resource always has a dot.
  bool built_in_group = name.group.find('.') == std::string::npos || is_openshift(name.group);
  std::string known, hint;
  for (const BuiltIn& each : kBuiltIn) {
    built_in_group = built_in_group || each.group == name.group;
    if (matches(name, each)) known.append(known.empty() ? "" : ", ").append(each.resource);
    if (each.resource.starts_with(name.resource) &&
        each.resource.size() <= name.resource.size() + 2) {
      const ResourceName similar{std::string(each.resource), std::string(each.group)};
      hint = "; did you mean " + similar.text() + "?";
    }
  }
  if (name.any_resource()) {
    if (!built_in_group) return "";
    return "the wildcard covers only the built-in resources that this version knows (" +
           (known.empty() ? "none" : known) + "); list others by name, or use " +
           (is_openshift(name.group) ? "prefixes: [/openshift.io/]" : "*.*");
  }
  if (!known.empty()) return "";
  if (built_in_group) return "no such built-in resource is known" + hint;
  return name.resource.ends_with('s') ? "" : "resource names are plural";
}

bool starts_with_built_in(std::string_view path) {
  const size_t slash = path.find('/');
  return slash != std::string_view::npos && is_known_directory(path.substr(0, slash));
}

std::vector<std::string_view> possible_storage_prefixes(std::string_view key) {
  constexpr size_t kMaxDirectories = 3;
  std::vector<std::string_view> out;
  for (size_t slash = key.find('/', 1); slash != std::string_view::npos;) {
    out.push_back(key.substr(0, slash + 1));
    const std::string_view rest = key.substr(slash + 1);
    // What follows a resource or an API group is a namespace or a custom resource.
    if (out.size() == kMaxDirectories || starts_with_built_in(rest) ||
        rest.substr(0, rest.find('/')).find('.') != std::string_view::npos)
      break;
    slash = key.find('/', slash + 1);
  }
  return out;
}

std::string resource_of(std::string_view key, std::string_view storage_prefix) {
  const std::string root_prefix = storage_root(storage_prefix);
  const size_t root = root_prefix.size();
  const bool below = key.starts_with(root_prefix);
  const std::string_view rest = below ? key.substr(root) : std::string_view();
  for (const BuiltIn& each : kBuiltIn) {
    if (rest.starts_with(each.directory) && rest.substr(each.directory.size()).starts_with('/'))
      return ResourceName{std::string(each.resource), std::string(each.group)}.text();
  }
  const size_t first = rest.find('/');
  const size_t second = first == std::string_view::npos ? first : rest.find('/', first + 1);
  const std::string_view group = rest.substr(0, first);
  if (second != std::string_view::npos && group.find('.') != std::string_view::npos)
    return std::string(rest.substr(first + 1, second - first - 1)) + "." + std::string(group);
  const size_t slash = key.find('/', below ? root : 1);
  if (slash != std::string_view::npos) return std::string(key.substr(0, slash + 1));
  return std::string(below ? key.substr(0, root) : "");
}

}  // namespace keelson::crypt
