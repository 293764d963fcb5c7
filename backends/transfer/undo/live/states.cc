#include "backends/transfer/undo/live/states.h"

#include <map>
#include <string>
#include <utility>

#include "api/kubernetes/objects/object_key.h"

namespace keelson::undo {
namespace {

absl::StatusOr<Readability> find_readability(Server& server, const std::string& resource_prefix,
                                             const std::string& api_server_key) {
  bool has_objects = false, is_in_use = false;
  KEELSON_RETURN_IF_ERROR(server.read_keys(
      {resource_prefix, model::prefix_end(resource_prefix)}, 0, [](const auto&) { return true; },
      [&](const model::KeyValue& kv) {
        has_objects = true;
        is_in_use = api_server_key_of(kv.value) == api_server_key;
        return !is_in_use;
      }));
  if (has_objects) return is_in_use ? Readability::kReadable : Readability::kRejected;
  return api_server_key.empty() ? Readability::kReadable : Readability::kUnknown;
}

}  // namespace

absl::StatusOr<Entries> read_entries(const migrate::State& state, const ValueReader& values) {
  const std::string smallest(1, '\0');
  Entries out;
  KEELSON_RETURN_IF_ERROR(state.each_key({smallest, smallest}, [&](const model::KeyValue& kv) {
    out.emplace_hint(out.end(), kv.key, values.read(kv));
    return true;
  }));
  return out;
}

absl::Status refresh_entries(Server& server, const ValueReader& values, const LiveRange& live,
                             Entries& entries) {
  Entries before;
  for (auto each = entries.lower_bound(live.range.key);
       each != entries.end() && live.range.contains(each->first);) {
    const auto current = each++;
    if (live.filter(current->first)) before.insert(before.end(), entries.extract(current));
  }
  absl::Status alive;
  const auto has_changed = [&](const model::KeyValue& kv) {
    if (alive.ok()) alive = live.keep_alive();
    if (!live.filter(kv.key)) return false;
    const auto known = before.find(kv.key);
    if (known == before.end() || known->second.mod != kv.mod) return true;
    entries.insert(before.extract(known));
    return false;
  };
  KEELSON_RETURN_IF_ERROR(
      server.read_keys(live.range, 0, has_changed, [&](const model::KeyValue& kv) {
        entries.insert_or_assign(std::string(kv.key), values.read(kv));
        if (alive.ok()) alive = live.keep_alive();
        return alive.ok();
      }));
  return alive;
}

absl::Status mark_retired_keys(Server& server, const ValueReader& values, std::string_view root,
                               const Entries& live, Entries& past) {
  if (values.api_server_keys() != nullptr) return absl::OkStatus();
  std::map<std::pair<std::string, std::string>, Readability> found;  // by resource and key
  for (auto& [key, entry] : past) {
    const std::optional<kubernetes::ObjectKey> object = kubernetes::parse_object_key(key, root);
    const Entry* now = find_entry(live, key);
    const bool is_in_use = now != nullptr && now->api_server_key == entry.api_server_key;
    if (!object || entry.is_plain_data() || is_in_use) continue;
    const auto [known, is_new] =
        found.try_emplace({object->resource_prefix(), entry.api_server_key});
    if (is_new) {
      KEELSON_ASSIGN_OR_RETURN(known->second,
                               find_readability(server, known->first.first, entry.api_server_key));
    }
    entry.readability = known->second;
  }
  return absl::OkStatus();
}

}  // namespace keelson::undo
