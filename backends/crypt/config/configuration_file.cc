// Reads the configuration by the rules of kube-apiserver's strict decoding and validation, each
// refusal with its place in the file.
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
#include "backends/crypt/config/configuration.h"
#include "backends/crypt/config/configuration_warnings.h"
#include "backends/crypt/config/resources.h"
#include "backends/crypt/config/secret_text.h"

namespace keelson::crypt {
namespace {

// A file has a few dozen; one whose aliases multiply is not followed to its end.
constexpr int kMostNodes = 100'000;
constexpr int kMaxMergeDepth = 32;

// Of fields that a refusal may show. The shortest key has 24 characters in base64.
constexpr size_t kLongestName = 15;

// Thrown at the first fault and caught in parse(), as the library's own are.
struct Refusal {
  std::string text;
};

// A node with its place, for the refusal.
struct Field {
  YAML::Node node;
  std::string path;
  const SecretText* source = nullptr;

  [[noreturn]] void refuse(std::string_view why) const {
    const YAML::Mark mark = node.Mark();
    const std::string line = mark.is_null() ? "" : "line " + std::to_string(mark.line + 1) + ": ";
    throw Refusal{line + (path.empty() ? "the file" : path) + " " + std::string(why)};
  }
  bool is_null() const {
    return node.IsNull() ||
           (node.IsScalar() && node.Tag() != "!" &&
            (node.Scalar().empty() || node.Scalar() == "~" || node.Scalar() == "null"));
  }
  // Secrets are read this way, into a string that is wiped.
  void read(std::string& out) const {
    if (!node.IsScalar()) refuse("is not a text");
    std::string tag;
    source->unmask(node.Tag(), tag);
    if (tag != "tag:yaml.org,2002:binary") return source->unmask(node.Scalar(), out);
    Wiped encoded;
    source->unmask(node.Scalar(), encoded.text);
    if (!absl::Base64Unescape(encoded.text, &out)) refuse("is not base64");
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
    if (file.is_null()) file.refuse("is empty");
    const Fields fields = members(file, {"kind", "apiVersion", "resources"});
    const bool legacy = fields.contains("kind") && fields.at("kind").text() == "EncryptionConfig";
    if (!legacy) expect(file, fields, "kind", "EncryptionConfiguration");
    expect(file, fields, "apiVersion", legacy ? "v1" : "apiserver.config.k8s.io/v1");
    for (const Field& each : items(file, fields, "resources")) read_entry(each);
    protect_inferred();
    return listed_;
  }

 private:
  using Fields = std::map<std::string, Field>;
  using Names = std::initializer_list<std::string_view>;

  void count(const Field& field) {
    if (++nodes_ > kMostNodes) field.refuse("has more values than any real configuration");
  }

  // The members of a map, of which none is unknown or there twice. As in Go, a null member is
  // absent. The exception is a bare `identity:`, which released versions accept.
  Fields members(const Field& map, Names known) {
    Fields out = merged_members(map, known, 0);
    if (out.size() == 1 && out.contains("identity")) return out;
    std::erase_if(out, [](const auto& each) { return each.second.is_null(); });
    return out;
  }

  // Resolves merge keys (`<<: *anchor`): the map's own members win, then earlier sources.
  Fields merged_members(const Field& map, Names known, int depth) {
    count(map);
    if (!map.node.IsMap()) map.refuse("is not a map of fields");
    if (depth > kMaxMergeDepth) map.refuse("has merge keys that are circular or nested too deeply");
    Fields out;
    std::vector<Field> sources;
    for (const auto& pair : map.node) {
      count(map);
      if (!pair.first.IsScalar()) map.refuse("has a field whose name is no text");
      const std::string name = map.child(pair.first, map.path).text();
      if (name == "<<") {
        sources.push_back(map.child(pair.second, map.path));
        continue;
      }
      const Field field = map.child(pair.second, map.path.empty() ? name : map.path + "." + name);
      const Field named = map.child(pair.first, field.path);
      if (std::find(known.begin(), known.end(), name) == known.end()) {
        // A forgotten colon or quote puts a secret in the place of a name.
        if (name.size() > kLongestName) map.refuse("has a field that there is not");
        named.refuse("is no field that there is");
      }
      if (!out.emplace(name, field).second) named.refuse("is there twice");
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
    if (at == fields.end()) map.refuse("has no " + name + ": it is " + std::string(value));
    if (at->second.text() != value) at->second.refuse("is not " + std::string(value));
  }

  // The items of a list that has at least one.
  std::vector<Field> items(const Field& map, const Fields& fields, const std::string& name) {
    const auto at = fields.find(name);
    if (at == fields.end()) map.refuse("has no " + name);
    if (!at->second.node.IsSequence()) at->second.refuse("is not a list");
    std::vector<Field> out;
    for (const YAML::Node& each : at->second.node) {
      count(at->second);
      out.push_back(map.child(each, at->second.path + "[" + std::to_string(out.size()) + "]"));
    }
    if (out.empty()) at->second.refuse("is empty");
    return out;
  }

  void read_entry(const Field& entry) {
    const Fields fields = members(entry, {"resources", "prefixes", "all", "providers"});
    const bool all = fields.contains("all") && read_all(fields.at("all"));
    std::vector<std::string> prefixes, inferred;
    if (all) prefixes.emplace_back();
    if (fields.contains("resources")) {
      for (const ResourceName& name : read_resources(items(entry, fields, "resources"))) {
        const ResourcePrefixes found = prefixes_of(name, storage_prefix_);
        prefixes.insert(prefixes.end(), found.exact.begin(), found.exact.end());
        inferred.insert(inferred.end(), found.inferred.begin(), found.inferred.end());
        listed_.push_back(name);
      }
    }
    if (fields.contains("prefixes")) {
      for (const Field& each : items(entry, fields, "prefixes")) {
        if (each.text().empty()) each.refuse("is empty: write all: true");
        prefixes.push_back(each.text());
      }
    }
    if (prefixes.empty() && inferred.empty()) entry.refuse("has no resources");
    std::vector<size_t> providers;
    for (const Field& each : items(entry, fields, "providers")) {
      providers.push_back(out_.providers.size());
      out_.providers.push_back(read_provider(each));
    }
    for (const std::string& prefix : prefixes) out_.protect(prefix, providers);
    for (const std::string& prefix : inferred) inferred_.emplace_back(prefix, providers);
    out_.all = out_.all || (all && encrypts(providers));
  }

  bool encrypts(const std::vector<size_t>& providers) const {
    return out_.providers[providers.front()].kind != ProviderKind::kIdentity;
  }

  // An inferred path may hold another resource, so it can add encryption but never remove it.
  void protect_inferred() {
    for (const auto& [prefix, providers] : inferred_) {
      if (encrypts(providers)) out_.protect(prefix, providers);
    }
    for (const auto& [prefix, providers] : inferred_) {
      if (const Protection* covering = out_.of(prefix)) {
        const std::vector<size_t> first = covering->providers;  // protect() invalidates `covering`
        if (encrypts(first)) out_.protect(prefix, first);
      }
      out_.protect(prefix, providers);
    }
  }

  static bool read_all(const Field& field) {
    if (field.text() == "true") return true;
    if (field.text() == "false") return false;
    field.refuse("is neither true nor false");
  }

  std::vector<ResourceName> read_resources(const std::vector<Field>& fields) {
    std::vector<ResourceName> here;
    for (const Field& field : fields) {
      ResourceName name;
      const std::string text = field.text(), shown = quoted_name(text);
      if (std::string wrong = parse_resource(text, name); !wrong.empty())
        field.refuse(shown + " " + wrong);
      for (const ResourceName& other : here) {
        if (other == name) field.refuse(shown + " is there twice");
        const bool covers =
            other.everything() || name.everything() ||
            (other.group == name.group && (other.any_resource() || name.any_resource()));
        if (covers)
          field.refuse(shown + " and " + quoted_name(other.text()) + " mean the same objects");
      }
      for (const ResourceName& wide : wide_) {
        if (wide.everything() || (wide.group == name.group && !name.everything()))
          field.refuse(shown + " is never reached: " + quoted_name(wide.text()) +
                       " stands before it");
      }
      here.push_back(name);
    }
    for (const ResourceName& name : here) {
      if (name.any_resource()) wide_.push_back(name);
    }
    return here;
  }

  Provider read_provider(const Field& field) {
    const Fields fields = members(field, {"aesgcm", "aescbc", "secretbox", "kms", "identity"});
    if (fields.size() != 1) field.refuse("is to have exactly one provider");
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
    if (!fields.contains("name") || fields.at("name").text().empty()) field.refuse("has no name");
    Wiped encoded, secret;
    if (fields.contains("secret")) fields.at("secret").read(encoded.text);
    if (encoded.text.empty()) field.refuse("has no secret");
    if (!absl::Base64Unescape(encoded.text, &secret.text))
      fields.at("secret").refuse("is not base64");
    const size_t size = secret.text.size();
    const bool fits =
        size == 32 || (kind != ProviderKind::kSecretbox && (size == 16 || size == 24));
    if (!fits) {
      fields.at("secret").refuse(
          "has " + std::to_string(size) + " bytes; such a key has " +
          (kind == ProviderKind::kSecretbox ? "32" : "16, 24 or 32, of which 32 is best"));
    }
    return {fields.at("name").text(), Secret(secret.text)};
  }

  void read_kms(const Field& field, Provider& out) {
    const Fields fields =
        members(field, {"apiVersion", "name", "endpoint", "timeout", "cachesize"});
    for (const char* wanted : {"name", "endpoint"}) {
      if (!fields.contains(wanted) || fields.at(wanted).text().empty())
        field.refuse("has no " + std::string(wanted));
    }
    if (!fields.contains("apiVersion") || fields.at("apiVersion").text() == "v1")
      field.refuse("is to have apiVersion v2: version 1 is no longer built into Kubernetes");
    if (fields.at("apiVersion").text() != "v2") fields.at("apiVersion").refuse("is not v2");
    if (fields.contains("cachesize")) fields.at("cachesize").refuse("is of version 1 only");
    out.name = fields.at("name").text();
    if (out.name.find(':') != std::string::npos) fields.at("name").refuse("has a colon");
    if (!names_.insert(out.name).second)
      fields.at("name").refuse("is that of another kms provider");
    read_endpoint(fields.at("endpoint"), out);
    if (!fields.contains("timeout")) return;
    const std::optional<base::Duration> timeout = base::parse_duration(fields.at("timeout").text());
    if (!timeout || timeout->count() <= 0)
      fields.at("timeout").refuse("is no time above zero, such as 3s");
    out.timeout = *timeout;
  }

  static void read_endpoint(const Field& field, Provider& out) {
    constexpr std::string_view kScheme = "unix:";
    const std::string url = field.text();
    if (!absl::StartsWithIgnoreCase(url, "unix:/")) field.refuse("does not begin with unix://");
    std::string_view rest = std::string_view(url).substr(kScheme.size());
    // Go takes what stands between // and the next slash for a host, and leaves it out.
    const size_t path = rest.starts_with("//") ? rest.find('/', 2) : 0;
    if (path == std::string_view::npos || path + 1 == rest.size())
      field.refuse("has no path: unix:///run/plugin.sock, or unix:///@name");
    rest.remove_prefix(path);
    out.socket = rest.starts_with("/@") ? rest.substr(1) : rest;
  }

  const std::string_view storage_prefix_;
  const SecretText& secrets_;
  Configuration& out_;
  int nodes_ = 0;
  std::vector<ResourceName> listed_;
  std::vector<std::pair<std::string, std::vector<size_t>>> inferred_;  // prefix, providers
  std::vector<ResourceName> wide_;  // wildcards of the entries before
  std::set<std::string> names_;     // of kms providers
};

std::string parse(std::string_view text, std::string_view storage_prefix, Configuration& out,
                  std::vector<ResourceName>& names) {
  out = {};
  // Faults come as exceptions, the library's and ours; they end here.
  try {
    const SecretText secrets(text);
    names = Reader(storage_prefix, secrets, out).read(YAML::Load(secrets.masked()));
    return "";
  } catch (const Refusal& refusal) {
    return refusal.text;
  } catch (const YAML::Exception& error) {
    return "line " + std::to_string(error.mark.line + 1) + ": no YAML: " + error.msg;
  }
}

}  // namespace

std::string read_configuration(std::string_view text, std::string_view storage_prefix,
                               Configuration& out) {
  std::vector<ResourceName> names;
  return parse(text, storage_prefix, out, names);
}

void log_configuration_warnings(std::string_view text, base::Logger& logger) {
  Configuration unused;
  std::vector<ResourceName> names;
  if (!parse(text, "", unused, names).empty()) return;
  for (const ResourceName& name : names) {
    const std::string reason = resource_warning(name);
    if (reason.empty()) continue;
    KEELSON_LOG(
        logger, kWarn,
        "a resource name in the encryption configuration may not match the intended objects",
        {"resource", name.text()}, {"reason", reason});
  }
}

}  // namespace keelson::crypt
