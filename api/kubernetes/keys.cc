#include "api/kubernetes/keys.h"

#include <algorithm>
#include <array>
#include <optional>

#include "api/base/text.h"
#include "api/base/utf8.h"
#include "api/kubernetes/resources.h"

namespace keelson::kubernetes {

namespace {

constexpr std::string_view kStandardPrefixes[] = {"/registry/", "/kubernetes.io/",
                                                  "/openshift.io/"};

// The prefix is followed by an API group, a resource and a namespace.
constexpr size_t kMaxPrefixDirectories = 3, kMaxDirectories = kMaxPrefixDirectories + 3;

// The leading directories of a key. Directory 0 follows the leading slash, if there is one.
class Directories {
 public:
  explicit Directories(std::string_view key) : key_(key) {
    const std::string_view head = key.substr(0, kMaxResourcePath + kMaxNamespace + 1);
    starts_[0] = key.starts_with('/') ? 1 : 0;
    // One more than the maximum, to tell that a key is too deep.
    while (count_ <= kMaxDirectories) {
      const size_t slash = head.find('/', starts_[count_]);
      if (slash == std::string_view::npos) break;
      starts_[++count_] = slash + 1;
    }
  }

  size_t count() const { return count_; }
  // `length` directories from `first` on, without the outer slashes.
  std::string_view at(size_t first, size_t length = 1) const {
    return key_.substr(starts_[first], starts_[first + length] - starts_[first] - 1);
  }
  // The start of the key, through the slash after `length` directories.
  std::string_view head(size_t length) const { return key_.substr(0, starts_[length]); }

 private:
  std::string_view key_;
  std::array<size_t, kMaxDirectories + 2> starts_;
  size_t count_ = 0;
};

// Where a Kubernetes resource is among the directories of a key.
struct Layout {
  size_t first = 0, length = 0;
  size_t end() const { return first + length; }
};

bool is_api_group(std::string_view directory) {
  return directory.find('.') != std::string_view::npos;
}

size_t resource_length(const Directories& directories, size_t first) {
  if (first + 1 >= directories.count()) return 1;
  const std::string_view name = directories.at(first);
  return name == "services" || is_api_group(name) ? 2 : 1;
}

bool has_standard_prefix(const Directories& directories) {
  return directories.count() > 0 &&
         std::ranges::find(kStandardPrefixes, directories.head(1)) != std::end(kStandardPrefixes);
}

// Both the resource and the depth of the key must fit.
bool fits_kubernetes(const Directories& directories, Layout layout) {
  const size_t below = directories.count() - layout.end();
  if (below > 1) return false;
  const std::string_view first = directories.at(layout.first);
  // IP addresses and version numbers have dots too, but end in a digit.
  if (is_api_group(first)) return layout.length == 2 && first.back() >= 'a' && first.back() <= 'z';
  const std::string_view name = directories.at(layout.first, layout.length);
  return resource_in(name).scope == (below == 1 ? Resource::kNamespaced : Resource::kCluster);
}

std::optional<Layout> find_layout(const Directories& directories) {
  std::optional<Layout> unknown_resource;
  for (size_t first = 1; first <= kMaxPrefixDirectories && first < directories.count(); ++first) {
    const Layout layout{first, resource_length(directories, first)};
    if (fits_kubernetes(directories, layout)) return layout;
    // The prefix may also continue, as in /registry/tenant-a/pods.
    if (!unknown_resource &&
        (has_standard_prefix(directories) || directories.at(first - 1) == "registry")) {
      unknown_resource = layout;
    }
  }
  return unknown_resource;
}

// Only a custom resource has its group in the name.
std::string short_name(const Directories& directories, Layout layout) {
  const std::string_view first = directories.at(layout.first);
  if (layout.length == 2 && is_api_group(first))
    return std::string(directories.at(layout.first + 1)) + "." + std::string(first);
  const std::string_view directory = directories.at(layout.first, layout.length);
  const Resource& known = resource_in(directory);
  return std::string(known.scope == Resource::kUnlisted || known.name.empty() ? directory
                                                                              : known.name);
}

}  // namespace

KeyPath split_key(std::string_view key) {
  const Directories directories(key);
  if (directories.count() == 0) return {};
  const std::optional<Layout> layout = find_layout(directories);
  const size_t end = layout ? layout->end() : 1;
  KeyPath path{directories.head(end), end < directories.count() ? directories.at(end) : "",
               layout.has_value()};
  if (path.resource.size() > kMaxResourcePath) return {};
  if (path.name_space.size() > kMaxNamespace) path.name_space = {};
  return path;
}

std::string resource_name(std::string_view path) {
  if (path.empty()) return "(no prefix)";
  const Directories directories(path);
  const size_t count = directories.count();
  if (count < 2) return base::printable(path);
  const size_t length = count > 2 ? resource_length(directories, count - 2) : 1;
  const Layout layout{count - length, length};
  std::string name = base::printable(short_name(directories, layout));
  // The prefix is also kept where the name would be empty or mistaken for the remainder.
  if (layout.first == 1 && has_standard_prefix(directories) && !name.empty() && name != kOther)
    return name;
  return base::printable(directories.head(layout.first)) + name;
}

bool is_built_in(std::string_view path) {
  const Directories directories(path);
  if (directories.count() < 2 || !has_standard_prefix(directories)) return false;
  const std::string_view name = directories.at(1, directories.count() - 1);
  return resource_in(name).scope != Resource::kUnlisted;
}

std::vector<std::string_view> possible_storage_prefixes(std::string_view key) {
  const Directories directories(key);
  std::vector<std::string_view> out;
  for (size_t next = 1; next <= std::min(directories.count(), kMaxPrefixDirectories); ++next) {
    out.push_back(directories.head(next));
    // What follows a resource or an API group is a namespace or a custom resource.
    if (next < directories.count() &&
        (is_resource_directory(directories.at(next)) || is_api_group(directories.at(next))))
      break;
  }
  return out;
}

bool starts_with_built_in(std::string_view path) {
  const size_t slash = path.find('/');
  return slash != std::string_view::npos && is_resource_directory(path.substr(0, slash));
}

// Go's path.Join("/", prefix), ending in a slash.
std::string storage_root(std::string_view storage_prefix) {
  std::string root = "/";
  for (const std::string_view part : base::split(storage_prefix, '/')) {
    if (part == "..") {
      if (root.size() > 1) root.resize(root.rfind('/', root.size() - 2) + 1);
    } else if (!part.empty() && part != ".") {
      root.append(part).push_back('/');
    }
  }
  return root;
}

std::string_view namespace_of(std::string_view key, std::string_view root) {
  if (!key.starts_with(root)) return {};
  key.remove_prefix(root.size() - 1);
  const Directories directories(key);
  const size_t count = directories.count();
  const std::string_view name = key.substr(directories.head(count).size());
  if (name.find('/') != std::string_view::npos) return {};
  if (count == 1 && directories.at(0) == "namespaces") return name;
  return count == resource_length(directories, 0) + 1 ? directories.at(count - 1) : "";
}

std::string resource_of(std::string_view key, std::string_view root) {
  if (!key.starts_with(root)) return std::string(key.substr(0, key.find('/', 1) + 1));
  const Directories directories(key.substr(root.size() - 1));
  if (directories.count() == 0) return std::string(root);
  for (size_t length = 1; length <= std::min<size_t>(directories.count(), 2); ++length) {
    if (const Resource& known = resource_in(directories.at(0, length)); !known.name.empty())
      return std::string(known.name) + (known.group.empty() ? "" : "." + std::string(known.group));
  }
  if (directories.count() > 1 && is_api_group(directories.at(0)))
    return short_name(directories, {0, 2});
  return std::string(root) + std::string(directories.at(0)) + "/";
}

}  // namespace keelson::kubernetes
