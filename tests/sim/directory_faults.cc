// What can happen to a machine's data directory: it fills up, rots, is wiped or is rolled back.
#include <utility>

#include "api/base/check.h"
#include "backends/native/startup/bootstrap_check.h"
#include "backends/storage/bbolt/reader.h"
#include "tests/sim/machine.h"
#include "tests/support/memory_file.h"

namespace keelson::sim {

namespace {
constexpr const char* kDatabase = "/data/member/snap/db";

bool write_file(tests::SimDisk& disk, const std::string& path, const std::string& bytes) {
  const auto file = disk.open(path, base::OpenMode::kCreate, 0600);
  return file.ok() && (*file)->write_at(0, bytes).ok() && (*file)->sync_all().ok() &&
         disk.sync_dir(base::folder_of(path)).ok();
}

bool remove_file(tests::SimDisk& disk, const std::string& path) {
  return disk.remove(path).ok() && disk.sync_dir(base::folder_of(path)).ok();
}
}  // namespace

void Machine::set_disk_full(bool full) {
  common_.trace.note("disk full", {number_, full});
  disk.set_capacity(full ? 0 : UINT64_MAX);
  disk_full_ = full;
}

void Machine::rot(tests::SeededRandom& choice) {
  const std::string folder = "/data/member/wal/";
  auto names = disk.list(folder).value_or(std::vector<std::string>());
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".wal"); });
  const bool log = !disk.exists(kDatabase) || choice.chance(50);
  const std::string path = log ? folder + names.at(choice.below(names.size())) : kDatabase;
  std::string bytes = disk.contents(path);
  const uint64_t at = choice.below(bytes.find_last_not_of('\0') + 1);
  bytes[at] = static_cast<char>(bytes[at] ^ (1 << choice.below(8)));
  disk.set_contents(path, std::move(bytes));
  common_.trace.note("rot", {number_, static_cast<int64_t>(at)}, path);
  common_.raft_rules.forget(id_);
  rotten_ = true;
}

void Machine::damage_database(tests::SeededRandom& choice) {
  KEELSON_CHECK(!up(), "the process has ended");
  if (!disk.exists(kDatabase) || disk_full_) return;
  tests::MemoryFile file;
  file.bytes = disk.contents(kDatabase);
  const auto reader = bbolt::Reader::open(file);
  if (!reader.ok()) return;  // an earlier damage has not been repaired yet
  intact_database_ = file.bytes;
  const uint64_t how = choice.below(4);
  common_.trace.note("database damaged", {number_, static_cast<int64_t>(how)});
  if (how < 2) {
    const uint64_t page = how == 0 ? (*reader)->meta_page() : (*reader)->layout().root;
    disk.set_contents(kDatabase, file.bytes.replace(page * bbolt::kPageSize, bbolt::kPageSize,
                                                    bbolt::kPageSize, '\0'));
  } else if (how == 2) {
    disk.set_contents(kDatabase, earlier_database_);
  } else {
    KEELSON_CHECK(remove_file(disk, kDatabase), "the disk works");
  }
  earlier_database_ = intact_database_;
}

// A repair on a full disk removes the file, and a crash may come before the new one arrives.
void Machine::keep_discarded_database(const std::string& path) {
  if (path == kDatabase && up() && disk.exists(path)) intact_database_ = disk.contents(path);
}

// In place of a repair from a peer, for which time would have to pass during a start.
bool Machine::undo_damage() {
  if (intact_database_.empty()) return false;
  set_disk_full(false);
  KEELSON_CHECK(write_file(disk, kDatabase, std::exchange(intact_database_, {})), "the disk works");
  return true;
}

Machine::Files Machine::copy_files() {
  Files out;
  for (const std::string folder : {"/data/member/wal/", "/data/member/snap/"}) {
    auto names = disk.list(folder).value_or(std::vector<std::string>());
    for (const std::string& name : names) out[folder + name] = disk.contents(folder + name);
  }
  return out;
}

void Machine::replace_files(const Files& files) {
  KEELSON_CHECK(!up(), "the process has ended");
  bool ok = true;
  for (const auto& [path, bytes] : copy_files()) ok = ok && remove_file(disk, path);
  for (const auto& [path, bytes] : files) ok = ok && write_file(disk, path, bytes);
  KEELSON_CHECK(ok, "the disk works");
  common_.trace.note("files replaced", {number_, static_cast<int64_t>(files.size())});
  common_.raft_rules.forget(id_);
  rotten_ = true;
}

void Machine::wipe(std::vector<Machine*> peers) {
  replace_files({});
  peers_to_ask_ = std::move(peers);
}

// What the server does before a start without data, with the HTTP requests left out.
bool Machine::passes_bootstrap_check() {
  if (peers_to_ask_.empty() || common_.bugs.no_bootstrap_check) return true;
  std::vector<native::PeerReport> reports;
  for (Machine* peer : peers_to_ask_) {
    reports.emplace_back();
    if (!common_.network.reaches(id_, peer->id())) continue;
    reports.back() = {native::PeerReport::State::kRunning, peer->cluster().cluster_id(),
                      peer->cluster().members()};
  }
  const absl::Status status = native::check_bootstrap({cluster_id_, id_}, {}, reports);
  common_.trace.note("bootstrap check", {number_, status.raw_code()});
  lost_ = absl::IsFailedPrecondition(status);
  if (status.ok()) peers_to_ask_.clear();
  return status.ok();
}

}  // namespace keelson::sim
