// The native log's side of encryption (backends/crypt): entries are sealed on their way into the
// write-ahead log and opened when they are replayed; and when the keys change, all that is stored
// is brought to conform to them.
//
// That takes three steps, each on the thread that is named: the log ends its segment and begins the
// next with an empty entry; a checkpoint is saved behind that entry; every segment before is given
// up and removed. A crash in between begins anew at the next start.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <string>

#include "backends/crypt/keys/key_manager.h"
#include "backends/crypt/keys/keyring_store.h"
#include "backends/native/directory.h"
#include "raft/core/types.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// The keyring, and the files that it protects. `directory` outlives it; only its paths are used.
class Seeds final : public crypt::SeedFile {
 public:
  Seeds(base::FileSystem& files, const Directory& directory)
      : SeedFile(files, directory.seeds()), files_(files), directory_(directory) {}
  std::string count(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                    crypt::Tally& out) override;
  // Removes the copies of torn segments, which re-encryption does not reach.
  base::IoError remove_broken_segments();

 private:
  std::string read_initial(crypt::SeedBook& out) override;
  std::string count_rows(const std::shared_ptr<const crypt::Keys>& keys, Index& index,
                         crypt::Tally& out);
  std::string count_entries(const crypt::Keys& keys, Index after, crypt::Tally& out);

  base::FileSystem& files_;
  const Directory& directory_;
};

class Sealing {
 public:
  // `keeper` may be null: nothing is sealed then, and nothing opened.
  Sealing(crypt::Keeper* keeper, base::FileSystem& files, const Directory& directory)
      : keeper_(keeper), seeds_(files, directory) {}

  // On the starting thread, before anything is read. "" or a sentence. `only_read`: the file of
  // the seeds stays as it is.
  std::string start(bool only_read);
  std::shared_ptr<const crypt::Keys> keys() const;

  // Seals what the keys protect; the entries' data then lie here until the next call. The log
  // thread.
  void seal(std::span<core::Entry> entries);
  // The data of a sealed entry as they were. "" or a sentence.
  std::string open(const wal::EntryPlace& place, std::string_view sealed, std::string& out) const;
  // For an entry that is stored in plaintext: "" or why it must not be replayed.
  std::string admit(const wal::EntryPlace& place, std::string_view data) const;

  // What the checkpoint thread has to do next, so that all that is stored conforms to the keys.
  enum class Step : uint8_t { kNone, kEndSegment, kCheckpoint, kWait };
  // `oldest`: the first entry that any segment on the disk may hold.
  Step next(Index applied, Index oldest);
  // The steps are done: the new segment begins with this entry; a checkpoint is saved.
  void begun(Index first) {
    uint64_t none = 0;  // a repeated request must not move the goal past a saved checkpoint
    begun_.compare_exchange_strong(none, first.value());
  }
  void saved() { saved_ = true; }
  // Whether a checkpoint lets all segments before it go, those too that are kept for tools.
  bool gives_up_all() const { return under_way_; }
  // Whether the keys may change at all.
  bool possible() const { return keeper_ != nullptr && keeper_->configured(); }

 private:
  Step scrub();

  crypt::Keeper* const keeper_;
  Seeds seeds_;
  std::string sealed_;  // the log thread's
  // The checkpoint thread's: what is being conformed to.
  std::shared_ptr<const crypt::Keys> target_;
  std::shared_ptr<const crypt::Keys> scrubbing_;  // the keys when scrub() asked for a checkpoint
  bool saved_ = false;
  std::atomic<bool> under_way_{false};
  std::atomic<uint64_t> begun_{0};
};

}  // namespace keelson::native
