#include "backends/native/repair/known_peers.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
std::optional<std::vector<PeerUrls>> read_peers(base::FileSystem& files, const std::string& path) {
  constexpr size_t kMaxBytes = size_t{64} << 10;
  const absl::StatusOr<std::unique_ptr<base::File>> file =
      files.open(path, base::OpenMode::kRead, 0);
  std::string text;
  if (!file.ok() || !(*file)->read_at(0, kMaxBytes, text).ok()) return std::nullopt;
  std::vector<PeerUrls> peers;
  for (const auto line : absl::StrSplit(text, '\n', absl::SkipEmpty()))
    peers.push_back(absl::StrSplit(line, ' '));
  return peers;
}
}  // namespace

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
  if (read_peers(files, directory.peers_file()).value_or(std::vector<PeerUrls>()) == peers)
    return absl::OkStatus();
  std::string text;
  for (const PeerUrls& urls : peers) text += absl::StrJoin(urls, " ") + "\n";
  const std::string temp_path = directory.peers_file() + ".tmp";
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files.open(temp_path, base::OpenMode::kCreate, 0600));
  KEELSON_RETURN_IF_ERROR(file->write_at(0, text));
  KEELSON_RETURN_IF_ERROR(file->sync_all());
  KEELSON_RETURN_IF_ERROR(files.rename(temp_path, directory.peers_file()));
  return files.sync_dir(base::folder_of(temp_path));
}

std::vector<PeerUrls> known_peers(base::FileSystem& files, const Directory& directory,
                                  const NativeOptions& options, std::vector<PeerUrls> more) {
  std::optional<std::vector<PeerUrls>> saved = read_peers(files, directory.peers_file());
  if (saved && saved->empty()) return {};
  // An earlier release wrote this one before it removed a damaged database file.
  if (!saved) saved = read_peers(files, directory.snapshots() + "/repair-peers");
  if (saved) more.insert(more.begin(), saved->begin(), saved->end());
  more.insert(more.end(), options.listed_peers.begin(), options.listed_peers.end());
  std::vector<PeerUrls> out;
  for (PeerUrls& urls : more) {
    const bool own = std::ranges::find_first_of(urls, options.peer_urls) != urls.end();
    if (!own && std::ranges::count(out, urls) == 0) out.push_back(std::move(urls));
  }
  return out;
}

}  // namespace keelson::native
