#include "backends/native/sealing.h"

#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/crypt/envelope/encrypted_rows.h"
#include "backends/crypt/envelope/encrypted_snapshot.h"
#include "backends/native/checkpoint_file.h"

namespace keelson::native {
namespace {

constexpr size_t kScratch = size_t{8} << 20;

crypt::Place place_of(Index index, Term term) {
  return {crypt::Place::Kind::kLogEntry, index.value(), term.value()};
}

std::string open_entry(const crypt::Keys& keys, const wal::EntryPlace& place,
                       std::string_view sealed, std::string& out) {
  const crypt::Keys::Opened result = keys.open(place_of(place.index, place.term), sealed, out);
  if (result == crypt::Keys::Opened::kOpened) return "";
  return crypt::Keys::why_not(result, sealed) + ", entry " + std::to_string(place.index.value()) +
         " of the write-ahead log";
}

// `out` stays null if there is no such file.
std::string open_database(base::FileSystem& files, const std::string& path,
                          std::unique_ptr<CheckpointFile>& out) {
  if (!files.exists(path)) return "";
  std::unique_ptr<base::File> file;
  if (base::IoError error = files.open(path, base::OpenMode::kRead, 0, file); !error.ok())
    return error.text();
  const std::string error = CheckpointFile::open(std::move(file), out);
  return error.empty() ? "" : path + ": " + error;
}

}  // namespace

// `etcdutl snapshot restore` creates a directory with nothing but the database file.
std::string Seeds::read_initial(crypt::SeedBook& out) {
  std::unique_ptr<CheckpointFile> checkpoint;
  std::string error = open_database(files_, directory_.database(), checkpoint);
  if (!error.empty() || checkpoint == nullptr || !checkpoint->sealed()) return error;
  if (crypt::read_seeds(*checkpoint, out).empty()) return "";
  return directory_.database() + " is encrypted and holds no keyring: copy member/seeds.json " +
         "from the data directory that it came from to " + directory_.seeds();
}

// The log is written and truncated meanwhile, which can look like corruption. Real corruption shows
// at the same place twice.
std::string Seeds::count(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                         crypt::Tally& out) {
  constexpr int kAttempts = 10;
  std::string previous;
  for (int attempt = 1;; ++attempt) {
    out = {};
    Index index;
    std::string error = count_rows(keys, index, out);
    if (!error.empty() || depth == crypt::ScanDepth::kCheckpoint) return error;
    error = count_entries(*keys, index, out);
    if (error.empty() || error == previous || attempt == kAttempts) return error;
    previous = std::move(error);
  }
}

std::string Seeds::count_rows(const std::shared_ptr<const crypt::Keys>& keys, Index& index,
                              crypt::Tally& out) {
  std::unique_ptr<CheckpointFile> checkpoint;
  std::string error = open_database(files_, directory_.database(), checkpoint);
  if (!error.empty() || checkpoint == nullptr) return error;
  index = checkpoint->index();
  crypt::OpeningReader rows(*checkpoint, keys);
  rows.count_into(&out);
  rows.rows(backends::Bucket::kKey, [&](std::string_view key, std::string_view) {
    out.revision = static_cast<Revision>(base::load_be64(key.data()));
    return true;
  });
  error = checkpoint->damage().empty() ? rows.failure() : checkpoint->damage();
  return error.empty() ? "" : directory_.database() + ": " + error;
}

std::string Seeds::count_entries(const crypt::Keys& keys, Index after, crypt::Tally& out) {
  wal::Recovered log;
  std::string error = wal::recover(files_, directory_.log(), after, log), opened;
  if (!error.empty()) return error;
  const auto visit = [&](const wal::EntryPlace& place, std::string_view stored) {
    if (error.empty() && place.sealed) error = open_entry(keys, place, stored, opened);
    if (!error.empty() || place.index <= after || place.type != core::EntryType::kNormal) return;
    const std::string_view command = place.sealed ? std::string_view(opened) : stored;
    out.add_record(keys, {&command, 1}, place.sealed ? crypt::seed_of(stored) : crypt::SeedId());
  };
  const std::string io_error =
      wal::read_entries(files_, directory_.log(), log, {0, log.entries.size()}, visit);
  return io_error.empty() ? error : io_error;
}

base::IoError Seeds::remove_broken_segments() {
  std::vector<std::string> names;
  base::IoError error = files_.list(directory_.log(), names);
  for (const std::string& name : names) {
    if (!error.ok() || !name.ends_with(".wal.broken")) continue;
    error = files_.remove(directory_.log() + "/" + name);
    if (error.ok()) error = files_.sync_dir(directory_.log());
  }
  return error;
}

std::string Sealing::start(bool only_read) {
  if (keeper_ != nullptr) return only_read ? keeper_->open_to_read(seeds_) : keeper_->open(seeds_);
  return seeds_.update([](const crypt::SeedBook& book) -> std::string {
    if (book.seeds.empty()) return "";
    return "the stored data are sealed, and only a server with --encryption-config reads them";
  });
}

std::shared_ptr<const crypt::Keys> Sealing::keys() const {
  static const auto none = std::make_shared<const crypt::Keys>();
  return keeper_ == nullptr ? none : keeper_->keys();
}

void Sealing::seal(std::span<core::Entry> entries) {
  if (!possible()) return;  // nor is a lock taken for every batch
  const std::shared_ptr<const crypt::Keys> keys = keeper_->keys();
  if (!keys->protect()) return;
  size_t room = 0;
  for (const core::Entry& entry : entries) room += entry.data.size() + crypt::kEnvelopeBytes;
  sealed_.clear();
  if (sealed_.capacity() > kScratch) sealed_.shrink_to_fit();
  sealed_.reserve(room);  // so that it never moves under the views
  for (core::Entry& entry : entries) {
    if (entry.type != core::EntryType::kNormal) continue;
    const crypt::SeedId seed = keys->writer_of_command(entry.data);
    if (seed == crypt::SeedId()) continue;
    const size_t at = sealed_.size();
    keys->seal(seed, place_of(entry.index, entry.term), entry.data, sealed_);
    entry.data = std::string_view(sealed_).substr(at);
    entry.sealed = true;
  }
}

std::string Sealing::open(const wal::EntryPlace& place, std::string_view sealed,
                          std::string& out) const {
  return open_entry(*keys(), place, sealed, out);
}

std::string Sealing::admit(const wal::EntryPlace& place, std::string_view data) const {
  if (!possible() || place.type != core::EntryType::kNormal) return "";
  return base::error_text(keys()->admit_plain_command(data));
}

// The database file has a copy of the keyring, so it is rewritten when a key has been erased.
Sealing::Step Sealing::scrub() {
  if (scrubbing_ != nullptr && saved_) keeper_->note_scrubbed(*scrubbing_);
  saved_ = false;
  scrubbing_ = keeper_->keys();
  if (!scrubbing_->scrubbed()) return Step::kCheckpoint;
  scrubbing_.reset();
  return Step::kNone;
}

Sealing::Step Sealing::next(Index applied, Index oldest) {
  if (keeper_ == nullptr) return Step::kNone;
  if (target_ == nullptr && !keeper_->due()) return scrub();
  scrubbing_.reset();
  const std::shared_ptr<const crypt::Keys> now = keeper_->keys();
  if (target_ == nullptr || !target_->same_rules(*now)) {
    target_ = now;
    saved_ = false;
    begun_ = 0;
    under_way_ = true;
    return Step::kEndSegment;
  }
  const Index begun(begun_);
  if (begun == Index()) return Step::kEndSegment;  // again: the disk may have had no room
  if (applied < begun) return Step::kWait;
  if (!saved_) return Step::kCheckpoint;
  if (oldest < begun) return Step::kWait;
  if (target_->protect() && !seeds_.remove_broken_segments().ok()) return Step::kWait;
  keeper_->settle(*target_);
  // The checkpoint never had the seeds that were retired just now.
  const std::shared_ptr<const crypt::Keys> after = keeper_->keys();
  if (!after->scrubbed() && after->keyring().seeds == target_->portable_keyring().seeds)
    keeper_->note_scrubbed(*after);
  target_.reset();
  under_way_ = false;
  return Step::kNone;
}

}  // namespace keelson::native
