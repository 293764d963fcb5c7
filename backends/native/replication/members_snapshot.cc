#include "backends/native/replication/members_snapshot.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "api/base/etcd_version.h"
#include "api/base/status.h"
#include "api/base/text.h"
#include "api/base/version.h"
#include "api/proto/snap.pb.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/entries/read_roster.h"
#include "raft/core/message_codec.h"

namespace keelson::native {

namespace {
using Json = nlohmann::ordered_json;

constexpr std::string_view kSuffix = ".snap";

// etcd's v2 store, a tree of named values. etcd also saves events and statistics in it, but does
// not require them.
class V2Store {
 public:
  V2Store() { root_ = directory("/"); }

  void set(const std::string& path, const std::string& value) {
    Json* node = &root_;
    std::string here;
    size_t at = 1;
    while (at <= path.size()) {
      const size_t end = std::min(path.find('/', at), path.size());
      const std::string name = path.substr(at, end - at);
      here += "/" + name;
      Json& children = (*node)["Children"];
      if (!children.contains(name)) {
        children[name] = directory(here);
        if (end == path.size()) children[name]["Children"] = nullptr;
      }
      node = &children[name];
      at = end + 1;
    }
    (*node)["Value"] = value;
  }
  std::string text() const {
    Json out;
    out["Root"] = root_;
    out["CurrentIndex"] = index_;
    out["CurrentVersion"] = 2;
    return out.dump(-1, ' ', false, Json::error_handler_t::replace);
  }

 private:
  Json directory(const std::string& path) {
    ++index_;
    return {{"Path", path},
            {"CreatedIndex", index_},
            {"ModifiedIndex", index_},
            {"ExpireTime", "0001-01-01T00:00:00Z"},
            {"Value", ""},
            {"Children", Json::object()}};
  }

  uint64_t index_ = 0;
  Json root_;
};

// The index in TERM-INDEX.snap, each of 16 hexadecimal digits; 0 for another name.
Index index_in(std::string_view name) {
  constexpr size_t kDigits = 16;
  if (name.size() != 2 * kDigits + 1 + kSuffix.size() || !name.ends_with(kSuffix)) return Index();
  return Index(base::parse_number<uint64_t>(name.substr(kDigits + 1, kDigits), 16).value_or(0));
}

std::string v2_members(const backends::Roster& roster, const std::string& cluster_version) {
  V2Store store;
  for (const auto& [id, member] : roster.members) {
    const std::string at = "/0/members/" + base::hex_id(id.value());
    Json raft = {{"peerURLs", member.peer_urls}};
    if (member.is_learner) raft["isLearner"] = true;
    store.set(at + "/raftAttributes", raft.dump());
    if (member.client_urls.empty()) continue;
    const Json attributes = {{"name", member.name}, {"clientURLs", member.client_urls}};
    store.set(at + "/attributes", attributes.dump());
  }
  for (MemberId id : roster.removed) {
    store.set("/0/removed_members/" + base::hex_id(id.value()), "");
  }
  if (!cluster_version.empty()) store.set("/0/version", cluster_version);
  return store.text();
}

// The temporary name is one that startup removes.
absl::Status write_snap_file(base::FileSystem& files, const std::string& directory,
                             const core::Snapshot& snapshot) {
  snappb::snapshot envelope;
  core::encode(snapshot, *envelope.mutable_data());
  envelope.set_crc(base::crc32c(0, envelope.data()));
  const std::string name =
      base::hex16(snapshot.term.value()) + "-" + base::hex16(snapshot.index.value());
  const std::string temp_path = directory + "/tmp." + name;
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files.open(temp_path, base::OpenMode::kCreate, 0600));
  KEELSON_RETURN_IF_ERROR(file->write_at(0, envelope.SerializeAsString()));
  KEELSON_RETURN_IF_ERROR(file->sync_all());
  KEELSON_RETURN_IF_ERROR(files.rename(temp_path, directory + "/" + name + std::string(kSuffix)));
  return files.sync_dir(directory);
}

bool needs_snap_file(const std::string& version) {
  return base::storage_version(version) != base::kStorageVersion;
}
}  // namespace

core::Snapshot members_snapshot(const backends::CheckpointSource& state) {
  const backends::Roster roster = roster_of(state);
  return {state.index(), state.term(), conf_state(roster),
          v2_members(roster, cluster_version(state))};
}

absl::Status maybe_write_snap_file(base::FileSystem& files, const std::string& directory,
                                   const backends::CheckpointSource& state) {
  if (!needs_snap_file(cluster_version(state))) return absl::OkStatus();
  return write_snap_file(files, directory, members_snapshot(state));
}

absl::Status maybe_write_snap_file(base::FileSystem& files, const std::string& directory,
                                   backends::CheckpointReader& checkpoint) {
  const std::string version = cluster_version(checkpoint);
  if (!needs_snap_file(version)) return checkpoint.failure();
  KEELSON_ASSIGN_OR_RETURN(const backends::Roster roster, read_roster(checkpoint));
  const core::Snapshot snapshot{checkpoint.index(), checkpoint.term(), conf_state(roster),
                                v2_members(roster, version)};
  return write_snap_file(files, directory, snapshot);
}

absl::Status remove_snap_files(base::FileSystem& files, const std::string& directory, Index oldest,
                               size_t max_files) {
  KEELSON_ASSIGN_OR_RETURN(std::vector<std::string> names, files.list(directory));
  std::erase_if(names, [](const std::string& name) { return index_in(name) == Index(); });
  absl::Status status;
  for (size_t i = 0; i < names.size(); ++i) {
    const bool surplus = max_files != 0 && names.size() - i > max_files;
    if (surplus || index_in(names[i]) < oldest) {
      status.Update(files.remove(directory + "/" + names[i]));
    }
  }
  return status;
}

}  // namespace keelson::native
