#include "cli/undo/live/states.h"

#include <map>
#include <string>
#include <utility>

#include "api/kubernetes/objects/object_key.h"
#include "cli/undo/plan/readability.h"

namespace keelson::undo {
namespace {

// Reads the resource until it has found what there is to find.
absl::StatusOr<ResourceSample> sample_resource(Server& server, const ValueReader& values,
                                               const std::string& prefix, const Entry& past) {
  const bool needs_key =
      values.api_server_keys() == nullptr || encryption_of(past) == Encryption::kKmsWithId;
  ResourceSample out;
  const absl::Status status = server.read_keys(
      {prefix, model::prefix_end(prefix)}, 0, [](const auto&) { return true; },
      [&](const model::KeyValue& kv) {
        out.has_objects = true;
        out.uses_key = out.uses_key || history::api_server_key_of(kv.value) == past.api_server_key;
        out.fits_configuration =
            out.fits_configuration || values.read(kv).readability == Readability::kReadable;
        return !(needs_key ? out.uses_key : out.fits_configuration);
      });
  // A user who may write the selected keys need not be able to read the others.
  if (!absl::IsPermissionDenied(status)) KEELSON_RETURN_IF_ERROR(status);
  return out;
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

absl::Status find_readability(Server& server, const ValueReader& values, std::string_view root,
                              const Entries& live, Entries& past) {
  std::map<std::pair<std::string, std::string>, ResourceSample> samples;  // by resource and key
  for (auto& [key, entry] : past) {
    const Entry* now = find_entry(live, key);
    const bool stays_plaintext =
        entry.api_server_key.empty() && now != nullptr && now->api_server_key.empty();
    if (entry.is_plain_data() || stays_plaintext) continue;
    ReadabilityEvidence evidence{
        .encryption = encryption_of(entry),
        .has_configuration = values.api_server_keys() != nullptr,
        .configuration_rejects = entry.readability == Readability::kRejected,
        .operator_confirms_key = values.is_confirmed(entry.api_server_key)};
    if (const auto object = kubernetes::parse_object_key(key, root)) {
      const std::string prefix = object->resource_prefix();
      const auto [sample, is_new] = samples.try_emplace({prefix, entry.api_server_key});
      if (is_new) {
        KEELSON_ASSIGN_OR_RETURN(sample->second, sample_resource(server, values, prefix, entry));
      }
      evidence.live = sample->second;
    }
    entry.readability = judge_readability(evidence);
  }
  return absl::OkStatus();
}

}  // namespace keelson::undo
