#include "backends/storage/crypt/config/resources.h"

#include <algorithm>
#include <array>

#include "api/base/edit_distance.h"
#include "api/kubernetes/keys.h"
#include "api/kubernetes/resources.h"

namespace keelson::crypt {
namespace {

constexpr std::array<std::string_view, 3> kInternalResources = {
    "apiserveripinfo", "serviceipallocations", "servicenodeportallocations"};

// OpenShift's own API servers share the store with kube-apiserver, under this prefix.
constexpr std::string_view kOpenShiftRoot = "/openshift.io/";

bool is_openshift(std::string_view group) {
  return group.ends_with(".openshift.io");
}

bool matches(const ResourceName& name, const kubernetes::Resource& known) {
  return known.group == name.group && (name.any_resource() || known.name == name.resource);
}

// The built-in resource that a misspelled name most likely stands for, or null. Such a name matches
// nothing at kube-apiserver, and so leaves in plaintext what it was meant to protect.
const kubernetes::Resource* find_meant_resource(const ResourceName& name) {
  const bool means_core_group = name.group == "v1" || name.group == "core";
  const std::string_view group = means_core_group ? std::string_view() : name.group;
  const kubernetes::Resource* closest = nullptr;
  size_t limit = std::min<size_t>(name.resource.size() / 3, 2) + 1;
  for (const kubernetes::Resource& each : kubernetes::built_in_resources()) {
    if (each.group != group) continue;
    const size_t distance = base::edit_distance(name.resource, each.name);
    if (distance >= limit) continue;
    limit = distance;
    closest = &each;
  }
  return closest;
}

void add_prefixes(const ResourceName& name, const std::string& root, ResourcePrefixes& out) {
  bool known = name.any_resource();
  for (const kubernetes::Resource& each : kubernetes::built_in_resources()) {
    if (!matches(name, each)) continue;
    out.exact.push_back(root + std::string(each.directory) + "/");
    known = true;
  }
  if (!known && (name.group.empty() || !kubernetes::is_resource_directory(name.resource))) {
    out.inferred.push_back(root + name.resource + "/");
  }
  if (const kubernetes::Resource* meant = known ? nullptr : find_meant_resource(name))
    out.guessed.push_back(root + std::string(meant->directory) + "/");
  if (name.group.empty()) return;
  // Custom resources, their definitions and API services have their group in the path.
  out.exact.push_back(root + name.group + "/" + (name.any_resource() ? "" : name.resource + "/"));
}

}  // namespace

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
  const std::string root = kubernetes::storage_root(storage_prefix);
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
  std::string known;
  for (const kubernetes::Resource& each : kubernetes::built_in_resources()) {
    built_in_group = built_in_group || each.group == name.group;
    if (matches(name, each)) known.append(known.empty() ? "" : ", ").append(each.name);
  }
  if (name.any_resource()) {
    if (!built_in_group) return "";
    return "the wildcard covers only the built-in resources that this version knows (" +
           (known.empty() ? "none" : known) + "); list others by name, or use " +
           (is_openshift(name.group) ? "prefixes: [/openshift.io/]" : "*.*");
  }
  if (!known.empty()) return "";
  if (const kubernetes::Resource* meant = find_meant_resource(name)) {
    const ResourceName similar{std::string(meant->name), std::string(meant->group)};
    return "no such built-in resource is known, so it is taken to mean " + similar.text();
  }
  if (built_in_group) return "no such built-in resource is known";
  return name.resource.ends_with('s') ? "" : "resource names are plural";
}

}  // namespace keelson::crypt
