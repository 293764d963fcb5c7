#include "backends/storage/crypt/keys/keyring.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"

namespace keelson::crypt {
namespace {

// Input is not parsed as ordered_json, which copies values recursively as an object grows.
using Json = nlohmann::json;
using OrderedJson = nlohmann::ordered_json;

constexpr int kCompatibleFormat = 1, kSharedFormat = 2;

bool get_string(const Json& object, const char* name, std::string& out) {
  const auto at = object.find(name);
  if (at == object.end() || !at->is_string()) return false;
  out = at->get<std::string>();
  return true;
}

// 64-bit numbers are strings, because many JSON readers round them.
bool get_number(const Json& object, const char* name, uint64_t& out) {
  std::string text;
  return get_string(object, name, text) && absl::SimpleAtoi(text, &out);
}

template <class Item>
bool append_list(const Json& object, const char* name, bool (*decode_item)(const Json&, Item&),
                 std::vector<Item>& out) {
  const auto list = object.find(name);
  if (list == object.end() || !list->is_array()) return false;
  return std::all_of(list->begin(), list->end(),
                     [&](const Json& each) { return decode_item(each, out.emplace_back()); });
}

bool decode_copy(const Json& object, WrappedCopy& out) {
  std::string wrapped;
  return get_string(object, "key", out.key) && get_string(object, "wrapped", wrapped) &&
         absl::Base64Unescape(wrapped, &out.bytes) &&
         (!object.contains("endpoint") || get_string(object, "endpoint", out.endpoint));
}

bool decode_seed(const Json& object, WrappedSeed& out) {
  uint64_t id = 0;
  const auto created = object.find("made_ms");
  if (!get_number(object, "id", id) || id == 0 || created == object.end() ||
      !created->is_number_integer())
    return false;
  out.id = SeedId(id);
  out.created_ms = created->get<int64_t>();
  return decode_copy(object, out.copies.emplace_back()) &&
         (!object.contains("copies") || append_list(object, "copies", decode_copy, out.copies));
}

bool decode_rule(const Json& object, WriteRule& out) {
  std::string prefix;
  uint64_t seed = 0;
  const auto complete = object.find("complete");
  if (!get_string(object, "prefix", prefix) || !absl::CUnescape(prefix, &out.prefix) ||
      !get_number(object, "seed", seed) || complete == object.end() || !complete->is_boolean())
    return false;
  out.seed = SeedId(seed);
  out.complete = complete->get<bool>();
  return true;
}

bool rules_are_valid(const Keyring& keyring) {
  const WriteRule* previous = nullptr;
  for (const WriteRule& rule : keyring.rules) {
    if (previous != nullptr && previous->prefix >= rule.prefix) return false;
    const auto used = [&](const WrappedSeed& seed) { return seed.id == rule.seed; };
    if (rule.seed == SeedId() ? rule.complete : std::ranges::none_of(keyring.seeds, used))
      return false;
    previous = &rule;
  }
  return true;
}

void encode_copy(const WrappedCopy& copy, OrderedJson& out) {
  out["key"] = copy.key;
  out["wrapped"] = absl::Base64Escape(copy.bytes);
  if (!copy.endpoint.empty()) out["endpoint"] = copy.endpoint;
}

}  // namespace

const WriteRule* find_rule(const std::vector<WriteRule>& rules, std::string_view key) {
  const WriteRule* longest = nullptr;
  for (const WriteRule& rule : rules) {
    if (key.starts_with(rule.prefix)) longest = &rule;
  }
  return longest;
}

// At epoch 0 it equals the digest that instances of earlier releases compute.
std::string digest_rules(const std::vector<WriteRule>& rules, uint64_t epoch) {
  std::string text = epoch == 0 ? "" : std::to_string(epoch) + '\n';
  bool encrypts = false;
  for (const WriteRule& rule : rules) {
    encrypts = encrypts || rule.seed != SeedId();
    text += rule.prefix + '\n' + std::to_string(rule.seed.value()) + '\n';
  }
  return encrypts ? base::hex_id(base::fnv1a64(text)) : "";
}

bool drop_unused_seeds(const std::vector<WriteRule>& rules, Keyring& keyring) {
  const auto unused = [&](const WrappedSeed& seed) {
    return std::ranges::find(rules, seed.id, &WriteRule::seed) == rules.end();
  };
  return std::erase_if(keyring.seeds, unused) > 0;
}

std::string encode(const Keyring& keyring, bool shared) {
  OrderedJson out = {{"format", shared && keyring.epoch > 0 ? kSharedFormat : kCompatibleFormat},
                     {"settled", keyring.settled},
                     {"seeds", OrderedJson::array()}};
  for (const WrappedSeed& seed : keyring.seeds) {
    KEELSON_CHECK(!seed.copies.empty(), "a stored seed has a wrapped copy");
    OrderedJson object = {{"id", std::to_string(seed.id.value())}};
    encode_copy(seed.copies.front(), object);
    object["made_ms"] = seed.created_ms;
    for (size_t i = 1; i < seed.copies.size(); ++i)
      encode_copy(seed.copies[i], object["copies"].emplace_back());
    out["seeds"].push_back(std::move(object));
  }
  if (keyring.epoch > 0) {
    out["epoch"] = std::to_string(keyring.epoch);
    out["erased"] = std::to_string(keyring.erased);
    out["scrubbed"] = std::to_string(keyring.scrubbed);
    if (!keyring.root.empty()) out["root"] = absl::CEscape(keyring.root);
    out["rules"] = OrderedJson::array();
    for (const WriteRule& rule : keyring.rules) {
      out["rules"].push_back({{"prefix", absl::CEscape(rule.prefix)},
                              {"seed", std::to_string(rule.seed.value())},
                              {"complete", rule.complete}});
    }
  }
  return out.dump(1, ' ', false, OrderedJson::error_handler_t::replace) + "\n";
}

bool decode(std::string_view text, Keyring& out) {
  out = {};
  const Json file = Json::parse(text, nullptr, false);
  const auto format = file.find("format");
  if (format == file.end() || (*format != kCompatibleFormat && *format != kSharedFormat) ||
      !get_string(file, "settled", out.settled) ||
      !append_list(file, "seeds", decode_seed, out.seeds))
    return false;
  if (!file.contains("epoch")) return *format == kCompatibleFormat;
  std::string root;
  if (get_string(file, "root", root) && !absl::CUnescape(root, &out.root)) return false;
  return get_number(file, "epoch", out.epoch) && out.epoch > 0 &&
         get_number(file, "erased", out.erased) && get_number(file, "scrubbed", out.scrubbed) &&
         append_list(file, "rules", decode_rule, out.rules) && rules_are_valid(out);
}

}  // namespace keelson::crypt
