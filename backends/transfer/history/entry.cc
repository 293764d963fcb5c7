#include "backends/transfer/history/entry.h"

#include <algorithm>

#include "api/base/check.h"
#include "backends/storage/crypt/kube/kube_values.h"

namespace keelson::history {
namespace {

// Whether a plugin still has the right KEK is beyond what the configuration shows.
bool lists_kms_provider(const crypt::Configuration& keys, const model::KeyValue& kv) {
  const std::optional<crypt::KubeHeader> header = crypt::parse_kube_header(kv.value);
  const crypt::PrefixEntry* entry = keys.find(kv.key);
  if (!header || header->provider != name_of(crypt::ProviderKind::kKms) || entry == nullptr)
    return false;
  return std::ranges::any_of(entry->providers, [&](size_t each) {
    const crypt::Provider& provider = keys.providers[each];
    return provider.kind == crypt::ProviderKind::kKms && provider.name == header->key;
  });
}

}  // namespace

const Entry* find_entry(const Entries& entries, std::string_view key) {
  const auto found = entries.find(key);
  return found == entries.end() ? nullptr : &found->second;
}

Identity compare_identity(const Entry& past, const Entry& live) {
  if (past.object != nullptr && live.object != nullptr)
    return past.object->uid == live.object->uid ? Identity::kSame : Identity::kOther;
  const bool is_same = past.create == live.create || past.digest == live.digest;
  return is_same ? Identity::kSame : Identity::kUnknown;
}

bool has_same_content(const Entry& a, const Entry& b) {
  if (a.digest == b.digest) return true;
  return a.object != nullptr && b.object != nullptr && a.object->content == b.object->content;
}

std::string api_server_key_of(std::string_view value) {
  const std::optional<crypt::KubeHeader> header = crypt::parse_kube_header(value);
  if (!header) return "";
  return header->provider + ":" + header->version + ":" + header->key +
         (header->key_id.empty() ? "" : ":" + header->key_id);
}

bool ValueReader::is_confirmed(const std::string& api_server_key) const {
  return std::ranges::count(confirmed_keys_, api_server_key) > 0;
}

std::optional<std::string_view> ValueReader::plaintext(std::string_view key, std::string_view value,
                                                       std::string& buffer) const {
  std::optional<crypt::KubeHeader> header = crypt::parse_kube_header(value);
  if (!header) return value;
  if (keys_ == nullptr) return std::nullopt;
  const auto result = crypt::decrypt_kube_value(*keys_, key, value, *header, buffer);
  if (result != crypt::KubeDecryptResult::kDecrypted) return std::nullopt;
  return buffer;
}

std::string ValueReader::encrypt_like(std::string_view key, std::string_view earlier,
                                      std::string_view plaintext) const {
  if (!crypt::parse_kube_header(earlier)) return std::string(plaintext);
  std::optional<std::string> out;
  if (keys_ != nullptr) out = crypt::encrypt_kube_value(*keys_, key, earlier, plaintext);
  KEELSON_CHECK(out.has_value(), "the earlier value can be decrypted");
  return *std::move(out);
}

Entry ValueReader::read(const model::KeyValue& kv) const {
  Entry out{.create = kv.create,
            .mod = kv.mod,
            .lease = kv.lease,
            .digest = std::hash<std::string_view>()(kv.value),
            .api_server_key = api_server_key_of(kv.value)};
  std::string buffer;
  const kubernetes::Document document(plaintext(kv.key, kv.value, buffer).value_or(""));
  if (document.is_object())
    out.object = std::make_shared<const kubernetes::Object>(kubernetes::read_object(document));
  if (keys_ == nullptr || out.is_plain_data()) return out;
  const bool is_rejected = out.api_server_key.empty()
                               ? !crypt::accepts_plaintext(*keys_, kv.key)
                               : out.is_opaque() && !lists_kms_provider(*keys_, kv);
  if (is_rejected) out.readability = Readability::kRejected;
  return out;
}

}  // namespace keelson::history
