#include "backends/transfer/backup/format/documents.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>

#include "absl/functional/function_ref.h"
#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "api/base/status.h"

namespace keelson::backup {

namespace {

// Input is not parsed as ordered_json, which copies values recursively as an object grows.
using Json = nlohmann::json;
using OrderedJson = nlohmann::ordered_json;

constexpr int kDocumentFormat = 1;
constexpr size_t kMaxDocumentBytes = size_t{4} << 20;

absl::Status write_document(objects::ObjectStore& objects, const std::string& path,
                            OrderedJson json, bool verify) {
  json["format"] = kDocumentFormat;
  const std::string text = json.dump(2, ' ', false, OrderedJson::error_handler_t::replace) + "\n";
  return verify ? write_verified(objects, path, text) : objects.put(path, text);
}

// `parse` returns false, or lets the JSON library throw, if the document is invalid.
absl::Status read_document(objects::ObjectStore& objects, const std::string& path,
                           absl::FunctionRef<bool(const Json&)> parse) {
  KEELSON_ASSIGN_OR_RETURN(const std::string text, read_object(objects, path, kMaxDocumentBytes));
  try {
    const Json json = Json::parse(text);
    if (json.at("format").get<double>() > kDocumentFormat)
      return absl::FailedPreconditionError(path + " was written by a newer release of Keelson");
    // The library would cast a float to an integer without checking its range.
    const bool has_float =
        std::any_of(json.begin(), json.end(), std::mem_fn(&Json::is_number_float));
    return !has_float && parse(json) ? absl::OkStatus() : damaged_file(path, "a field is invalid");
  } catch (const Json::exception&) {
    return damaged_file(path, "it is not the expected JSON");
  }
}

bool parse_time(const Json& json, absl::Time& out) {
  return absl::ParseTime(absl::RFC3339_full, json.get<std::string>(), &out, nullptr);
}

bool parse_optional_time(const Json& json, const char* field, absl::Time& out) {
  return !json.contains(field) || parse_time(json.at(field), out);
}

// The fields that release 11f7a95 does not write.
bool parse_optional_fields(const Json& json, Head& out) {
  out.raft_state = json.value("raft_state", "");
  out.encrypted = json.value("encrypted", false);
  out.merged_into = json.value("merged_into", "");
  if (json.contains("interval_ms"))
    out.interval = absl::Milliseconds(json.at("interval_ms").get<uint32_t>());
  if (json.contains("parent")) {
    out.parent = {json.at("parent").get<std::string>(),
                  json.at("parent_heartbeats").get<uint64_t>(),
                  json.at("parent_revision").get<Revision>(), json.at("renamed").get<bool>()};
  }
  if (json.contains("time_gaps")) {
    for (const Json& each : json.at("time_gaps")) {
      TimeGap& gap = out.time_gaps.emplace_back();
      if (!parse_time(each.at(0), gap.from) || !parse_time(each.at(1), gap.to)) return false;
    }
  }
  return parse_optional_time(json, "created", out.created) &&
         parse_optional_time(json, "broken_at", out.broken_at);
}

void add_optional_fields(const Head& head, OrderedJson& out) {
  out["raft_state"] = head.raft_state;
  out["interval_ms"] = absl::ToInt64Milliseconds(head.interval);
  out["created"] = time_text(head.created);
  if (head.encrypted) out["encrypted"] = true;
  if (head.broken_at != absl::InfinitePast()) out["broken_at"] = time_text(head.broken_at);
  if (head.parent) {
    out["parent"] = head.parent->timeline;
    out["parent_heartbeats"] = head.parent->heartbeats;
    out["parent_revision"] = head.parent->revision;
    out["renamed"] = head.parent->renamed;
  }
  if (!head.merged_into.empty()) out["merged_into"] = head.merged_into;
  for (const TimeGap& gap : head.time_gaps)
    out["time_gaps"].push_back(OrderedJson::array({time_text(gap.from), time_text(gap.to)}));
}

}  // namespace

absl::Status missing_file(const std::string& path) {
  return absl::NotFoundError(path + " is missing");
}

absl::Status damaged_file(const std::string& path, const std::string& detail) {
  return absl::DataLossError(path + " is damaged: " + detail);
}

bool is_missing_or_damaged(const absl::Status& status) {
  return absl::IsNotFound(status) || absl::IsDataLoss(status);
}

bool is_unreadable(const absl::Status& status) {
  return is_missing_or_damaged(status) || absl::IsPermissionDenied(status) ||
         absl::IsUnknown(status);
}

bool is_unusable(const absl::Status& status) {
  return is_unreadable(status) || absl::IsFailedPrecondition(status);
}

absl::StatusOr<std::string> read_object(objects::ObjectStore& objects, const std::string& path,
                                        size_t max_bytes) {
  std::string out;
  const absl::Status status = objects.read(path, [&](std::string_view chunk) {
    if (out.size() + chunk.size() > max_bytes) return damaged_file(path, "it is too large");
    out.append(chunk);
    return absl::OkStatus();
  });
  if (absl::IsNotFound(status)) return missing_file(path);
  if (!status.ok()) return status;
  return out;
}

absl::Status write_verified(objects::ObjectStore& objects, const std::string& path,
                            std::string_view bytes) {
  KEELSON_RETURN_IF_ERROR(objects.put(path, bytes));
  const absl::Status differs = damaged_file(path, "it reads back differently");
  KEELSON_RETURN_IF_ERROR(objects.read(path, [&](std::string_view chunk) {
    if (!bytes.starts_with(chunk)) return absl::Status(differs);
    bytes.remove_prefix(chunk.size());
    return absl::OkStatus();
  }));
  return bytes.empty() ? absl::OkStatus() : differs;
}

void Head::add_time_gap(const TimeGap& gap) {
  constexpr size_t kMaxGaps = 64;
  if (!time_gaps.empty() && gap.from <= time_gaps.back().to) {
    time_gaps.back().to = std::max(time_gaps.back().to, gap.to);
    return;
  }
  time_gaps.push_back(gap);
  if (time_gaps.size() <= kMaxGaps) return;
  time_gaps[1].from = time_gaps[0].from;
  time_gaps.erase(time_gaps.begin());
}

absl::StatusOr<Head> read_head(objects::ObjectStore& objects, const std::string& timeline) {
  Head out;
  KEELSON_RETURN_IF_ERROR(read_document(objects, head_path(timeline), [&](const Json& json) {
    json.at("revision").get_to(out.revision);
    json.at("revision_sha256").get_to(out.digest.sha256);
    json.at("digest_has_values").get_to(out.digest.with_values);
    out.index = Index(json.at("index").get<uint64_t>());
    json.at("chain_start").get_to(out.chain_start);
    json.at("auth").get_to(out.auth);
    out.auth_index = Index(json.at("auth_index").get<uint64_t>());
    json.at("heartbeats").get_to(out.heartbeats);
    out.writer_member = MemberId(json.at("writer_member").get<uint64_t>());
    json.at("writer_id").get_to(out.writer_id);
    json.at("writer_name").get_to(out.writer_name);
    const auto segment = json.at("segment").get<std::string>();
    out.segment = parse_segment_name(segment);
    return (out.segment || segment.empty()) && out.revision > 0 &&
           parse_time(json.at("time"), out.time) && parse_optional_fields(json, out);
  }));
  return out;
}

// It is not read back, because another member may replace it at any time.
absl::Status write_head(objects::ObjectStore& objects, const std::string& timeline,
                        const Head& head) {
  OrderedJson json = {{"revision", head.revision},
                      {"revision_sha256", head.digest.sha256},
                      {"digest_has_values", head.digest.with_values},
                      {"index", head.index.value()},
                      {"time", time_text(head.time)},
                      {"chain_start", head.chain_start},
                      {"segment", head.segment ? head.segment->file() : ""},
                      {"auth", head.auth},
                      {"auth_index", head.auth_index.value()},
                      {"heartbeats", head.heartbeats},
                      {"writer_id", head.writer_id},
                      {"writer_member", head.writer_member.value()},
                      {"writer_name", head.writer_name}};
  add_optional_fields(head, json);
  return write_document(objects, head_path(timeline), std::move(json), false);
}

absl::StatusOr<bool> has_writer(objects::ObjectStore& objects, const std::string& timeline,
                                const std::string& location) {
  const absl::Status status = objects.read(writer_path(timeline, location),
                                           [](std::string_view) { return absl::OkStatus(); });
  if (!status.ok() && !absl::IsNotFound(status) && !absl::IsPermissionDenied(status)) return status;
  return status.ok();
}

absl::Status add_writer(objects::ObjectStore& objects, const std::string& timeline,
                        const std::string& location, const std::string& member_name,
                        const std::string& place) {
  return write_document(objects, writer_path(timeline, location),
                        {{"name", member_name}, {"place", place}}, false);
}

absl::StatusOr<bool> was_written_from(objects::ObjectStore& objects, const std::string& timeline,
                                      const std::string& location, const std::string& place) {
  KEELSON_ASSIGN_OR_RETURN(const auto paths, list_writer_files(objects, timeline));
  if (std::ranges::count(paths, writer_path(timeline, location)) > 0) return true;
  for (const std::string& path : paths) {
    std::string found;
    const absl::Status status = read_document(objects, path, [&](const Json& json) {
      found = json.value("place", "");
      return true;
    });
    // The file of a claim is empty.
    if (!status.ok() && !is_unusable(status)) return status;
    if (found == place) return true;
  }
  return false;
}

absl::StatusOr<std::vector<std::string>> list_writer_files(objects::ObjectStore& objects,
                                                           const std::string& timeline) {
  KEELSON_ASSIGN_OR_RETURN(const objects::Listing listing, objects.list(writer_folder(timeline)));
  std::vector<std::string> out;
  for (const objects::ObjectInfo& object : listing.objects) {
    const std::string location =
        object.name.substr(0, object.name.find_first_not_of("0123456789abcdef"));
    if (object.name == location + ".json") out.push_back(writer_path(timeline, location));
  }
  return out;
}

absl::StatusOr<std::vector<MissingWrites>> read_missing_writes(objects::ObjectStore& objects,
                                                               const std::string& timeline) {
  std::vector<MissingWrites> out;
  const auto parse_entry = [&](const Json& json) {
    MissingWrites& missing = out.emplace_back();
    if (!json.at("revision").is_number_integer() || !json.at("heartbeats").is_number_integer())
      return false;
    json.at("timeline").get_to(missing.timeline);
    json.at("revision").get_to(missing.revision);
    json.at("heartbeats").get_to(missing.heartbeats);
    return cluster_of_timeline(missing.timeline) && parse_time(json.at("time"), missing.time) &&
           parse_time(json.at("warn_from"), missing.warn_from);
  };
  const absl::Status status =
      read_document(objects, missing_writes_path(timeline), [&](const Json& json) {
        const Json& entries = json.at("missing");
        return entries.is_array() && std::all_of(entries.begin(), entries.end(), parse_entry);
      });
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  return out;
}

absl::Status write_missing_writes(objects::ObjectStore& objects, const std::string& timeline,
                                  const std::vector<MissingWrites>& missing) {
  OrderedJson entries = OrderedJson::array();
  for (const MissingWrites& each : missing) {
    entries.push_back({{"timeline", each.timeline},
                       {"revision", each.revision},
                       {"time", time_text(each.time)},
                       {"heartbeats", each.heartbeats},
                       {"warn_from", time_text(each.warn_from)}});
  }
  return write_document(objects, missing_writes_path(timeline), {{"missing", entries}}, false);
}

NeededKeys needed_keys(const crypt::Keyring& keyring) {
  NeededKeys out;
  for (const crypt::WrappedSeed& seed : keyring.seeds) {
    std::vector<std::string> alternatives;
    for (const crypt::WrappedCopy& copy : seed.copies) alternatives.push_back(copy.key);
    if (std::ranges::find(out, alternatives) == out.end()) out.push_back(std::move(alternatives));
  }
  return out;
}

std::string encryption_mark(const crypt::Keyring& keyring) {
  uint32_t sum = 0;
  for (const crypt::WriteRule& rule : keyring.rules) {
    const auto seed = std::ranges::find(keyring.seeds, rule.seed, &crypt::WrappedSeed::id);
    if (seed != keyring.seeds.end()) sum = base::crc32c(sum, rule.prefix + "=" + seed->key() + ";");
  }
  return base::hex_id(sum);
}

absl::StatusOr<Manifest> read_manifest(objects::ObjectStore& objects, const std::string& path) {
  Manifest out;
  KEELSON_RETURN_IF_ERROR(read_document(objects, path, [&](const Json& json) {
    json.at("size").get_to(out.size);
    json.at("sha256").get_to(out.sha256);
    json.at("keys").get_to(out.keys);
    json.at("encryption").get_to(out.encryption);
    return parse_optional_time(json, "after_segments", out.after_segments);
  }));
  return out;
}

absl::Status check_size(const std::string& path, uint64_t size, const Manifest& manifest) {
  if (size == manifest.size) return absl::OkStatus();
  return damaged_file(path, "it has " + std::to_string(size) + " bytes, but its manifest says " +
                                std::to_string(manifest.size));
}

absl::Status write_manifest(objects::ObjectStore& objects, const std::string& path,
                            const Manifest& manifest) {
  return write_document(objects, path,
                        {{"size", manifest.size},
                         {"sha256", manifest.sha256},
                         {"keys", manifest.keys},
                         {"encryption", manifest.encryption},
                         {"after_segments", time_text(manifest.after_segments)}},
                        true);
}

}  // namespace keelson::backup
