#include "shim/console/key_browser.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/utf8.h"
#include "api/base/waiter.h"
#include "api/base/wire.h"
#include "api/model/key_range.h"
#include "api/model/key_value.h"
#include "shim/console/value_json.h"
#include "shim/console/value_policy.h"

namespace keelson::console {
namespace {

using base::printable;

constexpr size_t kKeysPerPage = 100, kVersionsPerPage = 50;
constexpr size_t kKeyBytesPerPage = 256 << 10;
// Only the revision log tells when a key was deleted. One request scans this much of it.
constexpr Revision kRevisionsPerScan = 20'000;
constexpr int kScansPerRequest = 100;
constexpr std::string_view kNoEnd("\0", 1);

// Access has been checked already. While auth is enabled, this user always exists.
constexpr model::Caller kConsoleCaller{nullptr, model::kRootUser, model::kAnyAuthRevision};

struct Version {
  std::string key, value;
  Revision create = 0, mod = 0;
  int64_t version = 0;  // 0: a deletion
  LeaseId lease = 0;
};

struct RangeHead {
  std::optional<Version> first;
  int64_t count = 0;
};

// For a range whose value is on disk, or that waits for a snapshot to be installed.
model::Reply await_range(model::Store& store, model::RangeRequest request) {
  constexpr base::Duration kTimeout = std::chrono::seconds(5);
  // The store may use the keys after the timeout.
  const auto keys =
      std::make_shared<std::pair<std::string, std::string>>(request.key, request.range_end);
  request.key = keys->first;
  request.range_end = keys->second;
  std::optional<model::Reply> reply = base::Waiter().get<model::Reply>(kTimeout, [&](auto done) {
    store.range(request, [keys, done = std::move(done)](model::Reply result) mutable {
      std::move(done)(std::move(result));
    });
  });
  return reply ? *std::move(reply) : model::Reply::failed(model::Error::kTimeout);
}

absl::StatusOr<RangeHead> read_head(model::Store& store, model::KeyRange range, Revision revision) {
  model::RangeRequest request;
  request.key = range.key.empty() ? kNoEnd : range.key;  // the smallest key
  request.range_end = range.end;
  request.limit = 1;
  request.revision = revision;
  request.serializable = true;
  request.caller = &kConsoleCaller;
  model::Reply reply;
  if (store.range_now(request, reply) != model::Store::Wait::kNothing)
    reply = await_range(store, request);
  KEELSON_RETURN_IF_ERROR(store_status(reply.error));
  RangeHead head;
  for (base::wire::Reader reader(reply.body); reader.next();) {
    if (model::KeyValue kv; reader.field() == 2 && model::decode(reader.bytes(), kv)) {
      head.first = {
          std::string(kv.key), std::string(kv.value), kv.create, kv.mod, kv.version, kv.lease};
    }
    if (reader.field() == 4) head.count = reader.integer();
  }
  return head;
}

// The shortest start of `key` that is not below `from`, so that long keys do not make long URLs.
std::string_view shortest_cursor(std::string_view from, std::string_view key) {
  const auto common = static_cast<size_t>(std::ranges::mismatch(from, key).in1 - from.begin());
  return key.substr(0, common + 1);
}

Json describe_version(const Version& version) {
  return {{"revision", version.mod},
          {"deleted", version.version == 0},
          {"version", version.version},
          {"create_revision", version.create},
          {"lease", version.lease == 0 ? "" : base::hex16(static_cast<uint64_t>(version.lease))},
          {"bytes", version.value.size()}};
}

// Walks through the retained versions of one key, from `revision` to the oldest.
class VersionWalk {
 public:
  VersionWalk(model::Store& store, std::string_view key, Revision revision)
      : store_(store), key_(key), revision_(revision) {}

  // Empty at the end, and when the request has scanned its share of the log.
  absl::StatusOr<std::optional<Version>> next() {
    if (resume_at() == 0) return std::nullopt;
    KEELSON_ASSIGN_OR_RETURN(RangeHead head, read_head(store_, {key_, ""}, revision_));
    if (!head.first) return find_deletion();
    revision_ = head.first->mod - 1;
    return std::move(head.first);
  }

  // The revision at which another walk would continue; 0 at the end.
  Revision resume_at() const { return revision_ < oldest() ? 0 : revision_; }

 private:
  Revision oldest() const { return std::max<Revision>(store_.compacted_revision(), 1); }

  absl::StatusOr<std::optional<Version>> find_deletion() {
    for (; scans_ < kScansPerRequest && resume_at() != 0; ++scans_) {
      const Revision from = std::max(oldest(), revision_ - kRevisionsPerScan + 1);
      Revision deleted = 0;
      for (Revision next = from; next <= revision_;) {
        const model::HistoryChunk chunk =
            store_.history({next, revision_, {key_, ""}, false, SIZE_MAX, SIZE_MAX});
        KEELSON_RETURN_IF_ERROR(store_status(chunk.error));
        if (!chunk.events.empty()) deleted = chunk.events.back().record->mod();
        if (chunk.next <= next) break;  // the state went back
        next = chunk.next;
      }
      if (deleted != 0) {
        revision_ = deleted - 1;
        return Version{.key = std::string(key_), .value = "", .mod = deleted};
      }
      revision_ = from - 1;
    }
    return std::nullopt;
  }

  model::Store& store_;
  const std::string_view key_;
  Revision revision_;
  int scans_ = 0;
};

// The key's current value, or the last one before its deletion. REQUIRES: it has had a value.
absl::StatusOr<std::string> newest_value(model::Store& store, std::string_view key) {
  for (Revision revision = store.published_revision(); revision != 0;) {
    VersionWalk walk(store, key, revision);
    KEELSON_ASSIGN_OR_RETURN(std::optional<Version> version, walk.next());
    if (version && version->version != 0) return std::move(version->value);
    revision = walk.resume_at();
  }
  return store_status(model::Error::kCompacted);
}

absl::StatusOr<Version> version_at(model::Store& store, std::string_view key, Revision revision) {
  KEELSON_ASSIGN_OR_RETURN(RangeHead head, read_head(store, {key, ""}, revision));
  if (!head.first) return absl::NotFoundError("the key does not exist at this revision");
  return *std::move(head.first);
}

absl::StatusOr<std::string> required_key(const http::Query& query) {
  if (query.first("key").empty()) return store_status(model::Error::kEmptyKey);
  return key_parameter(query, "key");
}

struct ListedKey {
  std::string key;  // "" if there is none
  Json details;
};

// One page of the keys and directories directly below ?prefix. `first` finds the first key of a
// range, and `summarize` gives the details of a directory.
JsonOrError list_directory(const http::Query& query,
                           absl::FunctionRef<absl::StatusOr<ListedKey>(model::KeyRange)> first,
                           absl::FunctionRef<JsonOrError(model::KeyRange)> summarize) {
  KEELSON_ASSIGN_OR_RETURN(const std::string prefix, key_parameter(query, "prefix"));
  KEELSON_ASSIGN_OR_RETURN(std::string from, key_parameter(query, "from"));
  from = std::max(from, prefix);
  const std::string end = model::prefix_end(prefix);
  KEELSON_ASSIGN_OR_RETURN(Json page, summarize({prefix, end}));
  page["prefix"] = printable(prefix);
  page["next"] = "";
  Json entries = Json::array();
  for (size_t bytes = 0; true;) {
    KEELSON_ASSIGN_OR_RETURN(ListedKey entry, first({from, end}));
    if (entry.key.empty()) break;
    if (entries.size() == kKeysPerPage || bytes > kKeyBytesPerPage) {
      page["next"] = printable(shortest_cursor(from, entry.key));
      break;
    }
    bytes += entry.key.size();
    if (const size_t slash = entry.key.find('/', prefix.size()); slash != std::string::npos) {
      entry.key.resize(slash + 1);
      from = model::prefix_end(entry.key);
      KEELSON_ASSIGN_OR_RETURN(entry.details, summarize({entry.key, from}));
    } else {
      from = entry.key + '\0';
    }
    entry.details["key"] = printable(entry.key);
    entries.push_back(std::move(entry.details));
  }
  page["entries"] = std::move(entries);
  return page;
}

}  // namespace

JsonOrError list_keys(model::Store& store, const http::Query& query) {
  const auto count = [&](model::KeyRange range) -> JsonOrError {
    KEELSON_ASSIGN_OR_RETURN(const RangeHead head, read_head(store, range, 0));
    return Json{{"keys", head.count}};
  };
  const auto first = [&](model::KeyRange range) -> absl::StatusOr<ListedKey> {
    KEELSON_ASSIGN_OR_RETURN(const RangeHead head, read_head(store, range, 0));
    if (!head.first) return ListedKey();
    return ListedKey{head.first->key, {{"current", describe_version(*head.first)}}};
  };
  return list_directory(query, first, count);
}

JsonOrError list_deleted_keys(model::Store& store, const http::Query& query) {
  const auto first = [&](model::KeyRange range) -> absl::StatusOr<ListedKey> {
    model::DeletedKey found = store.first_deleted(range);
    KEELSON_RETURN_IF_ERROR(store_status(found.error));
    return ListedKey{std::move(found.key), {{"deleted_revision", found.revision}}};
  };
  // Counting would read the record of every deleted key below a directory.
  return list_directory(query, first, [](model::KeyRange) { return Json::object(); });
}

JsonOrError list_versions(model::Store& store, const http::Query& query) {
  KEELSON_ASSIGN_OR_RETURN(const std::string key, required_key(query));
  KEELSON_ASSIGN_OR_RETURN(const Revision revision, number_parameter(query, "revision"));
  VersionWalk walk(store, key, revision == 0 ? store.published_revision() : revision);
  Json versions = Json::array();
  while (versions.size() < kVersionsPerPage) {
    KEELSON_ASSIGN_OR_RETURN(const std::optional<Version> version, walk.next());
    if (!version) break;
    versions.push_back(describe_version(*version));
  }
  return Json{{"key", printable(key)},
              {"versions", std::move(versions)},
              {"next", walk.resume_at()},
              {"compacted", std::max<Revision>(store.compacted_revision(), 0)}};
}

JsonOrError read_value(model::Store& store, const crypt::Keys& keys, const http::Query& query) {
  KEELSON_ASSIGN_OR_RETURN(const std::string key, required_key(query));
  KEELSON_ASSIGN_OR_RETURN(const Revision revision, number_parameter(query, "revision"));
  KEELSON_ASSIGN_OR_RETURN(const Revision compare, number_parameter(query, "compare"));
  KEELSON_ASSIGN_OR_RETURN(const Version version, version_at(store, key, revision));
  std::optional<Version> other;
  if (compare != 0) {
    KEELSON_ASSIGN_OR_RETURN(other, version_at(store, key, compare));
  }
  KEELSON_ASSIGN_OR_RETURN(const std::string newest, newest_value(store, key));
  std::string_view reason = reason_to_hide(keys, key, version.value, newest);
  if (other && reason.empty()) reason = reason_to_hide(keys, key, other->value, newest);

  Json out = describe_version(version);
  if (other) out["compared"] = other->mod;
  if (reason.empty()) {
    out.update(other ? changes_json(other->value, version.value) : value_json(version.value));
  } else {
    out["hidden"] = reason;
  }
  return out;
}

}  // namespace keelson::console
