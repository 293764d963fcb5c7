#include "backends/native/repair/known_peers.h"

#include <memory>
#include <string>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace keelson::native {

std::vector<PeerUrls> repair_sources(const backends::Roster& roster, MemberId self) {
  std::vector<PeerUrls> peers;
  bool other_voter = false;
  for (const auto& [id, member] : roster.members) {
    if (id == self) continue;
    peers.push_back(member.peer_urls);
    other_voter = other_voter || !member.is_learner;
  }
  return other_voter ? peers : std::vector<PeerUrls>();
}

absl::Status save_peers(base::FileSystem& files, const Directory& directory,
                        const std::vector<PeerUrls>& peers) {
  std::string text;
  for (const PeerUrls& urls : peers) text += absl::StrJoin(urls, " ") + "\n";
  std::unique_ptr<base::File> file;
  base::IoError error = files.open(directory.repair_peers(), base::OpenMode::kCreate, 0600, file);
  if (error.ok()) error = file->write_at(0, text);
  if (error.ok()) error = file->sync_all();
  if (error.ok()) error = files.sync_dir(directory.snapshots());
  return error.status();
}

std::vector<PeerUrls> saved_peers(base::FileSystem& files, const Directory& directory) {
  constexpr size_t kMaxBytes = size_t{64} << 10;
  std::unique_ptr<base::File> file;
  std::string text;
  std::vector<PeerUrls> peers;
  if (!files.open(directory.repair_peers(), base::OpenMode::kRead, 0, file).ok() ||
      !file->read_at(0, kMaxBytes, text).ok()) {
    return peers;
  }
  for (const auto line : absl::StrSplit(text, '\n', absl::SkipEmpty()))
    peers.push_back(absl::StrSplit(line, ' '));
  return peers;
}

// A file that stays does no harm.
void remove_saved_peers(base::FileSystem& files, const Directory& directory) {
  if (files.exists(directory.repair_peers())) (void)files.remove(directory.repair_peers());
}

}  // namespace keelson::native
