#include "backends/native/members_snapshot.h"

#include <charconv>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "api/base/wire.h"
#include "raft/core/message_codec.h"

namespace keelson::native {

namespace {
using Json = nlohmann::ordered_json;
using base::IoError;

constexpr std::string_view kSuffix = ".snap";
constexpr size_t kKeptSnapFiles = 5;  // as in etcd

// etcd's v2 store, in which members before 3.8 look for the members: a tree of named values. What
// else etcd writes there, of events and counts, its reader leaves as it is where it is missing.
class V2Store {
 public:
  V2Store() { root_ = folder("/"); }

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
        children[name] = folder(here);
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
    return out.dump();
  }

 private:
  Json folder(const std::string& path) {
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
  uint64_t index = 0;
  if (name.size() != 2 * kDigits + 1 + kSuffix.size() || !name.ends_with(kSuffix)) return Index();
  const char* begin = name.data() + kDigits + 1;
  const auto [end, error] = std::from_chars(begin, begin + kDigits, index, 16);
  return Index(error == std::errc() && end == begin + kDigits ? index : 0);
}
}  // namespace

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

// snappb.Snapshot{crc 1, data 2}. Under a name that a start removes until it is whole.
IoError write_snap_file(base::FileSystem& files, const std::string& folder,
                        const core::Snapshot& snapshot) {
  std::string data, bytes;
  core::encode(snapshot, data);
  base::wire::append_uint_present(bytes, 1, base::crc32c(0, data));
  base::wire::append_message(bytes, 2, data);
  const std::string name =
      base::hex16(snapshot.term.value()) + "-" + base::hex16(snapshot.index.value());
  const std::string building = folder + "/tmp." + name;
  std::unique_ptr<base::File> file;
  IoError error = files.open(building, base::OpenMode::kCreate, 0600, file);
  if (error.ok()) error = file->write_at(0, bytes);
  if (error.ok()) error = file->sync_all();
  if (error.ok()) error = files.rename(building, folder + "/" + name + std::string(kSuffix));
  return error.ok() ? files.sync_dir(folder) : error;
}

void remove_snap_files(base::FileSystem& files, const std::string& folder, Index oldest) {
  std::vector<std::string> names;
  if (!files.list(folder, names).ok()) return;
  std::erase_if(names, [](const std::string& name) { return index_in(name) == Index(); });
  for (size_t i = 0; i < names.size(); ++i) {
    const bool surplus = i + kKeptSnapFiles < names.size();
    // One that stays is in nobody's way.
    if (surplus || index_in(names[i]) < oldest) (void)files.remove(folder + "/" + names[i]);
  }
}

}  // namespace keelson::native
