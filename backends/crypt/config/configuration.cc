#include "backends/crypt/config/configuration.h"

#include <algorithm>
#include <memory>

namespace keelson::crypt {
namespace {

// Far more than any configuration.
constexpr size_t kMostBytes = size_t{1} << 20;

}  // namespace

std::string_view name_of(ProviderKind kind) {
  constexpr std::string_view kNames[] = {"aesgcm", "aescbc", "secretbox", "kms", "identity"};
  return kNames[static_cast<int>(kind)];
}

void Configuration::protect(std::string_view prefix, const std::vector<size_t>& by) {
  auto at = std::lower_bound(
      protections.begin(), protections.end(), prefix,
      [](const Protection& each, std::string_view wanted) { return each.prefix < wanted; });
  if (at == protections.end() || at->prefix != prefix) {
    at = protections.insert(at, Protection());
    at->prefix = prefix;
  }
  for (const size_t each : by) {
    if (std::find(at->providers.begin(), at->providers.end(), each) == at->providers.end())
      at->providers.push_back(each);
  }
  for (size_t i = 0; i < protections.size(); ++i) {
    size_t before = i == 0 ? Protection::kNone : i - 1;
    while (before != Protection::kNone &&
           !protections[i].prefix.starts_with(protections[before].prefix))
      before = protections[before].shorter;
    protections[i].shorter = before;
  }
}

// A prefix of the key is also one of whatever stands between it and the key.
const Protection* Configuration::of(std::string_view key) const {
  const auto behind = std::upper_bound(
      protections.begin(), protections.end(), key,
      [](std::string_view wanted, const Protection& each) { return wanted < each.prefix; });
  size_t at = behind == protections.begin() ? Protection::kNone
                                            : static_cast<size_t>(behind - protections.begin()) - 1;
  while (at != Protection::kNone && !key.starts_with(protections[at].prefix))
    at = protections[at].shorter;
  return at == Protection::kNone ? nullptr : &protections[at];
}

std::string read_text(base::FileSystem& files, const std::string& path, Wiped& out) {
  std::unique_ptr<base::File> file;
  base::IoError error = files.open(path, base::OpenMode::kRead, 0, file);
  if (error.ok()) error = file->read_at(0, kMostBytes + 1, out.text);
  if (!error.ok()) return error.text();
  return out.text.size() > kMostBytes ? "it is larger than any configuration" : "";
}

}  // namespace keelson::crypt
