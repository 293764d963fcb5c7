#include "backends/storage/crypt/config/configuration.h"

#include <algorithm>
#include <memory>

#include "api/base/status.h"

namespace keelson::crypt {
namespace {

// Far larger than any real configuration.
constexpr size_t kMaxFileBytes = size_t{1} << 20;

}  // namespace

std::string_view name_of(ProviderKind kind) {
  constexpr std::string_view kNames[] = {"aesgcm", "aescbc", "secretbox", "kms", "identity"};
  return kNames[static_cast<int>(kind)];
}

void Configuration::add_prefix(std::string_view prefix, const std::vector<size_t>& indexes) {
  auto at = std::lower_bound(
      prefixes.begin(), prefixes.end(), prefix,
      [](const PrefixEntry& each, std::string_view wanted) { return each.prefix < wanted; });
  if (at == prefixes.end() || at->prefix != prefix) {
    at = prefixes.insert(at, PrefixEntry());
    at->prefix = prefix;
  }
  for (const size_t each : indexes) {
    if (std::find(at->providers.begin(), at->providers.end(), each) == at->providers.end())
      at->providers.push_back(each);
  }
  for (size_t i = 0; i < prefixes.size(); ++i) {
    size_t before = i == 0 ? PrefixEntry::kNone : i - 1;
    while (before != PrefixEntry::kNone && !prefixes[i].prefix.starts_with(prefixes[before].prefix))
      before = prefixes[before].parent;
    prefixes[i].parent = before;
  }
}

bool Configuration::lists_key_for(std::string_view key) const {
  const PrefixEntry* entry = find(key);
  return entry != nullptr && std::ranges::any_of(entry->providers, [&](size_t i) {
           return providers[i].kind != ProviderKind::kIdentity;
         });
}

// Any prefix of `key` is also a prefix of every entry that sorts between the two.
const PrefixEntry* Configuration::find(std::string_view key) const {
  const auto after = std::upper_bound(
      prefixes.begin(), prefixes.end(), key,
      [](std::string_view wanted, const PrefixEntry& each) { return wanted < each.prefix; });
  size_t at = after == prefixes.begin() ? PrefixEntry::kNone
                                        : static_cast<size_t>(after - prefixes.begin()) - 1;
  while (at != PrefixEntry::kNone && !key.starts_with(prefixes[at].prefix))
    at = prefixes[at].parent;
  return at == PrefixEntry::kNone ? nullptr : &prefixes[at];
}

absl::Status read_configuration_file(base::FileSystem& files, const std::string& path, Wiped& out) {
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files.open(path, base::OpenMode::kRead, 0));
  KEELSON_RETURN_IF_ERROR(file->read_at(0, kMaxFileBytes + 1, out.text));
  if (out.text.size() > kMaxFileBytes)
    return absl::InvalidArgumentError("the file exceeds the limit of 1 MiB");
  return absl::OkStatus();
}

}  // namespace keelson::crypt
