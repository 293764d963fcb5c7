// Parses the configuration with kube-apiserver's strict decoding and validation rules. Each error
// gives its position in the file.
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "api/base/duration_text.h"
#include "api/base/status.h"
#include "api/kubernetes/keys.h"
#include "backends/storage/crypt/config/configuration.h"
#include "backends/storage/crypt/config/configuration_warnings.h"
#include "backends/storage/crypt/config/resources.h"
#include "backends/storage/crypt/config/secret_text.h"

namespace keelson::crypt {
namespace {

// A real file has a few dozen nodes. The limit stops aliases that expand exponentially.
constexpr int kMaxNodes = 100'000;
constexpr int kMaxMergeDepth = 32;

// The longest unknown field name that an error may quote. The shortest secret has 24 characters in
// base64.
constexpr size_t kMaxQuotedName = 15;

// Thrown at the first error and caught in parse(), like yaml-cpp's own exceptions.
struct ParseError {
  std::string text;
};

// A node and its path, for error messages.
struct Field {
  YAML::Node node;
  std::string path;
  const SecretText* source = nullptr;

  [[noreturn]] void fail(std::string_view reason) const {
    const YAML::Mark mark = node.Mark();
    const std::string line = mark.is_null() ? "" : "line " + std::to_string(mark.line + 1) + ": ";
    throw ParseError{line + (path.empty() ? "the file" : path) + " " + std::string(reason)};
  }
  bool is_null() const {
    return node.IsNull() ||
           (node.IsScalar() && node.Tag() != "!" &&
            (node.Scalar().empty() || node.Scalar() == "~" || node.Scalar() == "null"));
  }
  // Secrets are read this way, into a string that is wiped.
  void read(std::string& out) const {
    if (!node.IsScalar()) fail("must be a string");
    std::string tag;
    source->unmask(node.Tag(), tag);
    if (tag != "tag:yaml.org,2002:binary") return source->unmask(node.Scalar(), out);
    Wiped encoded;
    source->unmask(node.Scalar(), encoded.text);
    if (!absl::Base64Unescape(encoded.text, &out)) fail("is not valid base64");
  }
  std::string text() const {
    std::string out;
    read(out);
    return out;
  }
  Field child(const YAML::Node& value, std::string at) const {
    return {value, std::move(at), source};
  }
};

// A resource name for a message. Misplaced quotes can turn `secret: ...` into part of a name.
std::string quoted_name(const std::string& name) {
  const size_t colon = name.find(':');
  return '"' + name.substr(0, colon) + (colon == std::string::npos ? "\"" : ":...\"");
}

class Reader {
 public:
  Reader(std::string_view storage_prefix, const SecretText& secrets, Configuration& out)
      : storage_prefix_(storage_prefix), secrets_(secrets), out_(out) {}

  // Returns the resource names that the file lists.
  std::vector<ResourceName> read(const YAML::Node& root) {
    const Field file{root, "", &secrets_};
    if (file.is_null()) file.fail("is empty");
    const Fields fields = members(file, {"kind", "apiVersion", "resources"});
    const bool legacy = fields.contains("kind") && fields.at("kind").text() == "EncryptionConfig";
    if (!legacy) expect(file, fields, "kind", "EncryptionConfiguration");
    expect(file, fields, "apiVersion", legacy ? "v1" : "apiserver.config.k8s.io/v1");
    for (const Field& each : items(file, fields, "resources")) read_entry(each);
    add_inferred_prefixes();
    return listed_;
  }

 private:
  using Fields = std::map<std::string, Field>;
  using Names = std::initializer_list<std::string_view>;

  void count_node(const Field& field) {
    if (++nodes_ > kMaxNodes) field.fail("expands to too many YAML nodes");
  }

  // Returns the members of a map, rejecting unknown and duplicate fields. As in Go, a null member
  // counts as absent. The exception is a bare `identity:`, which released versions accept.
  Fields members(const Field& map, Names known) {
    Fields out = merged_members(map, known, 0);
    if (out.size() == 1 && out.contains("identity")) return out;
    std::erase_if(out, [](const auto& each) { return each.second.is_null(); });
    return out;
  }

  // Resolves merge keys (`<<: *anchor`): the map's own members win, then earlier sources.
  Fields merged_members(const Field& map, Names known, int depth) {
    count_node(map);
    if (!map.node.IsMap()) map.fail("must be a map");
    if (depth > kMaxMergeDepth) map.fail("has merge keys that are circular or nested too deeply");
    Fields out;
    std::vector<Field> sources;
    for (const auto& pair : map.node) {
      count_node(map);
      if (!pair.first.IsScalar()) map.fail("has a field name that is not a string");
      const std::string name = map.child(pair.first, map.path).text();
      if (name == "<<") {
        sources.push_back(map.child(pair.second, map.path));
        continue;
      }
      const Field field = map.child(pair.second, map.path.empty() ? name : map.path + "." + name);
      const Field named = map.child(pair.first, field.path);
      if (std::find(known.begin(), known.end(), name) == known.end()) {
        // A missing colon or quote can turn a secret into a field name.
        if (name.size() > kMaxQuotedName) map.fail("has an unknown field");
        named.fail("is an unknown field");
      }
      if (!out.emplace(name, field).second) named.fail("is specified twice");
    }
    for (const Field& source : sources) {
      if (!source.node.IsSequence()) {
        out.merge(merged_members(source, known, depth + 1));
        continue;
      }
      for (const YAML::Node& each : source.node) {
        out.merge(merged_members(map.child(each, map.path), known, depth + 1));
      }
    }
    return out;
  }

  static void expect(const Field& map, const Fields& fields, const std::string& name,
                     std::string_view value) {
    const auto at = fields.find(name);
    if (at == fields.end()) map.fail("has no " + name + ": set it to " + std::string(value));
    if (at->second.text() != value) at->second.fail("must be " + std::string(value));
  }

  // Returns the items of a required, non-empty list.
  std::vector<Field> items(const Field& map, const Fields& fields, const std::string& name) {
    const auto at = fields.find(name);
    if (at == fields.end()) map.fail("has no " + name);
    if (!at->second.node.IsSequence()) at->second.fail("must be a list");
    std::vector<Field> out;
    for (const YAML::Node& each : at->second.node) {
      count_node(at->second);
      out.push_back(map.child(each, at->second.path + "[" + std::to_string(out.size()) + "]"));
    }
    if (out.empty()) at->second.fail("is empty");
    return out;
  }

  void read_entry(const Field& entry) {
    const Fields fields = members(entry, {"resources", "prefixes", "all", "providers"});
    const bool all = fields.contains("all") && read_all(fields.at("all"));
    std::vector<std::string> prefixes, inferred, guessed;
    if (all) prefixes.emplace_back();
    if (fields.contains("resources")) {
      for (const ResourceName& name : read_resources(items(entry, fields, "resources"))) {
        const ResourcePrefixes found = prefixes_of(name, storage_prefix_);
        prefixes.insert(prefixes.end(), found.exact.begin(), found.exact.end());
        inferred.insert(inferred.end(), found.inferred.begin(), found.inferred.end());
        guessed.insert(guessed.end(), found.guessed.begin(), found.guessed.end());
        listed_.push_back(name);
      }
    }
    if (fields.contains("prefixes")) {
      for (const Field& each : items(entry, fields, "prefixes")) {
        if (each.text().empty()) each.fail("is empty: use `all: true` to match every key");
        prefixes.push_back(each.text());
      }
    }
    if (prefixes.empty() && inferred.empty()) entry.fail("has no resources");
    std::vector<size_t> providers;
    for (const Field& each : items(entry, fields, "providers")) {
      providers.push_back(out_.providers.size());
      out_.providers.push_back(read_provider(each));
    }
    for (const std::string& prefix : prefixes) out_.add_prefix(prefix, providers);
    // A guess is no reason to decrypt what is stored.
    if (encrypts(providers)) inferred.insert(inferred.end(), guessed.begin(), guessed.end());
    for (const std::string& prefix : inferred) inferred_.emplace_back(prefix, providers);
    out_.all = out_.all || (all && encrypts(providers));
  }

  bool encrypts(const std::vector<size_t>& providers) const {
    return out_.providers[providers.front()].kind != ProviderKind::kIdentity;
  }

  // An inferred path may hold another resource, so it can add encryption but never remove it.
  void add_inferred_prefixes() {
    for (const auto& [prefix, providers] : inferred_) {
      if (encrypts(providers)) out_.add_prefix(prefix, providers);
    }
    for (const auto& [prefix, providers] : inferred_) {
      if (const PrefixEntry* covering = out_.find(prefix)) {
        const std::vector<size_t> first = covering->providers;  // add_prefix() invalidates it
        if (encrypts(first)) out_.add_prefix(prefix, first);
      }
      out_.add_prefix(prefix, providers);
    }
  }

  static bool read_all(const Field& field) {
    if (field.text() == "true") return true;
    if (field.text() == "false") return false;
    field.fail("must be true or false");
  }

  std::vector<ResourceName> read_resources(const std::vector<Field>& fields) {
    std::vector<ResourceName> names;
    for (const Field& field : fields) {
      ResourceName name;
      const std::string text = field.text(), shown = quoted_name(text);
      if (const absl::Status status = parse_resource(text, name); !status.ok())
        field.fail(shown + " " + base::error_text(status));
      for (const ResourceName& other : names) {
        if (other == name) field.fail(shown + " is specified twice");
        const bool covers =
            other.everything() || name.everything() ||
            (other.group == name.group && (other.any_resource() || name.any_resource()));
        if (covers)
          field.fail(shown + " and " + quoted_name(other.text()) +
                     " overlap: they match the same objects");
      }
      for (const ResourceName& wildcard : wildcards_) {
        if (wildcard.everything() || (wildcard.group == name.group && !name.everything()))
          field.fail(shown + " is never reached: " + quoted_name(wildcard.text()) +
                     " in an earlier entry masks it");
      }
      names.push_back(name);
    }
    for (const ResourceName& name : names) {
      if (name.any_resource()) wildcards_.push_back(name);
    }
    return names;
  }

  Provider read_provider(const Field& field) {
    const Fields fields = members(field, {"aesgcm", "aescbc", "secretbox", "kms", "identity"});
    if (fields.size() != 1) field.fail("must have exactly one provider");
    const auto& [name, value] = *fields.begin();
    Provider out;
    for (const ProviderKind kind : {ProviderKind::kAesGcm, ProviderKind::kAesCbc,
                                    ProviderKind::kSecretbox, ProviderKind::kKms}) {
      if (name_of(kind) == name) out.kind = kind;
    }
    if (out.kind == ProviderKind::kIdentity) {
      if (!value.is_null()) members(value, {});
    } else if (out.kind == ProviderKind::kKms) {
      read_kms(value, out);
    } else {
      for (const Field& key : items(value, members(value, {"keys"}), "keys"))
        out.keys.push_back(read_key(key, out.kind));
    }
    return out;
  }

  Provider::Key read_key(const Field& field, ProviderKind kind) {
    const Fields fields = members(field, {"name", "secret"});
    if (!fields.contains("name") || fields.at("name").text().empty()) field.fail("has no name");
    Wiped encoded, secret;
    if (fields.contains("secret")) fields.at("secret").read(encoded.text);
    if (encoded.text.empty()) field.fail("has no secret");
    if (!absl::Base64Unescape(encoded.text, &secret.text))
      fields.at("secret").fail("is not valid base64");
    const size_t size = secret.text.size();
    const bool fits =
        size == 32 || (kind != ProviderKind::kSecretbox && (size == 16 || size == 24));
    if (!fits) {
      fields.at("secret").fail(
          "is " + std::to_string(size) + " bytes long, but must be " +
          (kind == ProviderKind::kSecretbox ? "32" : "16, 24 or 32 (recommended)"));
    }
    return {fields.at("name").text(), Secret(secret.text)};
  }

  void read_kms(const Field& field, Provider& out) {
    const Fields fields =
        members(field, {"apiVersion", "name", "endpoint", "timeout", "cachesize"});
    for (const char* required : {"name", "endpoint"}) {
      if (!fields.contains(required) || fields.at(required).text().empty())
        field.fail("has no " + std::string(required));
    }
    if (!fields.contains("apiVersion") || fields.at("apiVersion").text() == "v1")
      field.fail("must have apiVersion v2: KMS v1 is deprecated in Kubernetes and not supported");
    if (fields.at("apiVersion").text() != "v2") fields.at("apiVersion").fail("must be v2");
    if (fields.contains("cachesize"))
      fields.at("cachesize").fail("is only valid for KMS v1: remove it");
    out.name = fields.at("name").text();
    if (out.name.find(':') != std::string::npos) fields.at("name").fail("must not contain a colon");
    if (!kms_names_.insert(out.name).second)
      fields.at("name").fail("is already used by another kms provider");
    read_endpoint(fields.at("endpoint"), out);
    if (!fields.contains("timeout")) return;
    const std::optional<base::Duration> timeout = base::parse_duration(fields.at("timeout").text());
    if (!timeout || timeout->count() <= 0)
      fields.at("timeout").fail("must be a positive duration, such as 3s");
    out.timeout = *timeout;
  }

  static void read_endpoint(const Field& field, Provider& out) {
    constexpr std::string_view kScheme = "unix:";
    const std::string url = field.text();
    if (!absl::StartsWithIgnoreCase(url, "unix:/")) field.fail("must start with unix://");
    std::string_view rest = std::string_view(url).substr(kScheme.size());
    // Go parses the text between // and the next slash as a host, which is ignored.
    const size_t path = rest.starts_with("//") ? rest.find('/', 2) : 0;
    if (path == std::string_view::npos || path + 1 == rest.size())
      field.fail("has no socket path: use unix:///run/plugin.sock or unix:///@name");
    rest.remove_prefix(path);
    out.socket = rest.starts_with("/@") ? rest.substr(1) : rest;
  }

  const std::string_view storage_prefix_;
  const SecretText& secrets_;
  Configuration& out_;
  int nodes_ = 0;
  std::vector<ResourceName> listed_;
  std::vector<std::pair<std::string, std::vector<size_t>>> inferred_;  // prefix, providers
  std::vector<ResourceName> wildcards_;                                // from earlier entries
  std::set<std::string> kms_names_;
};

absl::Status parse(std::string_view text, std::string_view storage_prefix, Configuration& out,
                   std::vector<ResourceName>& names) {
  out = {};
  out.root = kubernetes::storage_root(storage_prefix);
  // No exception leaves this function.
  try {
    const SecretText secrets(text);
    names = Reader(storage_prefix, secrets, out).read(YAML::Load(secrets.masked()));
    return absl::OkStatus();
  } catch (const ParseError& error) {
    return absl::InvalidArgumentError(error.text);
  } catch (const YAML::Exception& error) {
    return absl::InvalidArgumentError("line " + std::to_string(error.mark.line + 1) +
                                      ": invalid YAML: " + error.msg);
  }
}

}  // namespace

absl::Status read_configuration(std::string_view text, std::string_view storage_prefix,
                                Configuration& out) {
  std::vector<ResourceName> names;
  return parse(text, storage_prefix, out, names);
}

void log_configuration_warnings(std::string_view text, base::Logger& logger) {
  Configuration unused;
  std::vector<ResourceName> names;
  if (!parse(text, "", unused, names).ok()) return;
  for (const ResourceName& name : names) {
    const std::string reason = resource_warning(name);
    if (reason.empty()) continue;
    KEELSON_LOG(
        logger, kWarn,
        "a resource name in the encryption configuration may not match the intended objects",
        {"resource", name.text()}, {"reason", reason},
        {"advice", "correct the name, or list the resources one by one"});
  }
}

}  // namespace keelson::crypt
