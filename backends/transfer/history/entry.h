// What a plan knows of a key: no value, only what identifies it and ties it to others. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/kubernetes/objects/object.h"
#include "api/model/key_value.h"
#include "backends/storage/crypt/config/configuration.h"

namespace keelson::history {

// Whether kube-apiserver can read a value today. readability.h has the rule.
enum class Readability : uint8_t {
  kReadable,
  kRejected,
  // Nothing shows that it can, because:
  kKeyUnchecked,        // another key may have taken the name of the value's
  kKmsKeyUnchecked,     // only the plugin knows whether it still has the key
  kOtherConfiguration,  // the configuration at hand is not kube-apiserver's
};

struct Entry {
  Revision create = 0, mod = 0;
  LeaseId lease = 0;
  uint64_t digest = 0;  // of the stored value; comparable within one process
  // Null if the value is no Kubernetes object, or cannot be decrypted.
  std::shared_ptr<const kubernetes::Object> object = nullptr;
  // The key with which kube-apiserver has encrypted it, such as "aescbc:v1:key1"; "" if none.
  std::string api_server_key = {};
  Readability readability = Readability::kReadable;

  // Whether it is an object of which nothing is known but its key.
  bool is_opaque() const { return object == nullptr && !api_server_key.empty(); }
  // Whether it is the data of another client than kube-apiserver.
  bool is_plain_data() const { return object == nullptr && api_server_key.empty(); }
  bool is_terminating() const { return object != nullptr && object->terminating; }
  bool has_settings() const { return object != nullptr && object->has_settings; }
};
using Entries = std::map<std::string, Entry, std::less<>>;

// Null if there is none.
const Entry* find_entry(const Entries& entries, std::string_view key);

// Whether two entries of one key are versions of the same object.
enum class Identity : uint8_t {
  kSame,
  kOther,    // their UIDs differ
  kUnknown,  // the key was deleted in between, and a UID cannot be read
};
Identity compare_identity(const Entry& past, const Entry& live);
// Whether they are equal, or differ only in the object's status.
bool has_same_content(const Entry& a, const Entry& b);

// Sees through the encryption of kube-apiserver, if it has its configuration. Thread-safe.
class ValueReader {
 public:
  // `api_server_keys` may be null, and must outlive the reader.
  // `confirmed_keys` are the values of Entry::api_server_key that the operator says it still has.
  explicit ValueReader(const crypt::Configuration* api_server_keys,
                       std::vector<std::string> confirmed_keys = {})
      : keys_(api_server_keys), confirmed_keys_(std::move(confirmed_keys)) {}

  const crypt::Configuration* api_server_keys() const { return keys_; }
  bool is_confirmed(const std::string& api_server_key) const;
  // `value` itself, or a view of `buffer`. Nothing if it cannot be decrypted.
  std::optional<std::string_view> plaintext(std::string_view key, std::string_view value,
                                            std::string& buffer) const;
  // `plaintext`, encrypted as the `earlier` value of the key is. REQUIRES: that can be decrypted.
  std::string encrypt_like(std::string_view key, std::string_view earlier,
                           std::string_view plaintext) const;
  // Entry::readability is kRejected if the configuration shows that, and otherwise kReadable.
  Entry read(const model::KeyValue& kv) const;

 private:
  const crypt::Configuration* const keys_;
  const std::vector<std::string> confirmed_keys_;
};

// The value of Entry::api_server_key.
std::string api_server_key_of(std::string_view value);

}  // namespace keelson::history
