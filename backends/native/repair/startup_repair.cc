#include "backends/native/repair/startup_repair.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/repair/known_peers.h"

namespace keelson::native {

using Phase = StateFetch::Phase;

namespace {
// With a pause of one election timeout each; enough for peers that start at the same time.
constexpr int kStartupAttempts = 15;
constexpr base::Duration kFetchPollInterval = std::chrono::milliseconds(10);
}  // namespace

absl::Status StartupRepair::prepare(const std::optional<backends::Roster>& roster, Index saved) {
  // Older segments only widen the choice of states that the WAL can continue.
  absl::Status read = wal::recover(parts_.files, directory_.log(), held_.front().name.first, log_);
  if (!read.ok())
    read = wal::recover(parts_.files, directory_.log(), held_.back().name.first, log_);
  const bool whole = read.ok() && decode(log_.metadata, metadata_) &&
                     std::max(log_.state.commit, saved) <= log_.last;
  peers_ =
      known_peers(parts_.files, directory_, options_,
                  roster ? repair_sources(*roster, metadata_.member) : std::vector<PeerUrls>());
  // Only a member that has never had a peer lacks the file, unless an earlier release ran last.
  const bool alone = roster && roster->members.contains(metadata_.member) &&
                     repair_sources(*roster, metadata_.member).empty() &&
                     !parts_.files.exists(directory_.peers_file());
  if (peers_.empty() || alone || options_.force_new_cluster || !parts_.connect) {
    return absl::NotFoundError("no peer is known");
  }
  return whole ? absl::OkStatus() : absl::DataLossError("the write-ahead log is damaged too");
}

// The WAL continues any state from there on, so a peer that is behind will do.
Index StartupRepair::before_first_entry() const {
  const Index index =
      log_.entries.empty() ? log_.last : Index(log_.entries.front().index.value() - 1);
  return std::max(index, log_.restored_at);
}

bool StartupRepair::pass_time(base::Duration time) const {
  if (parts_.pass_time) return parts_.pass_time(time);
  parts_.threads.sleep(time);
  return true;
}

Phase StartupRepair::wait_while_busy(StateFetch& fetch) const {
  for (;;) {
    const Phase phase = fetch.phase();
    if (phase != Phase::kSearching && phase != Phase::kRequested && phase != Phase::kReceiving)
      return phase;
    if (!pass_time(kFetchPollInterval)) return Phase::kFailed;
  }
}

Phase StartupRepair::attempt(StateFetch& fetch, node::Network& network) const {
  fetch.search(network, peers_);
  if (const Phase phase = wait_while_busy(fetch); phase != Phase::kFound) return phase;
  network.set_member(fetch.source(), fetch.source_urls());  // or its snapshot would be refused
  fetch.request(network, std::max(before_first_entry(), Index(1)));
  return wait_while_busy(fetch);
}

absl::Status StartupRepair::discard() {
  KEELSON_LOG(parts_.logger, kWarn,
              "removing the damaged database file to make room for the repair");
  KEELSON_RETURN_IF_ERROR(save_peers(parts_.files, directory_, peers_));
  return directory_.remove_database();
}

absl::Status StartupRepair::continue_wal_after(const core::Snapshot& snapshot) {
  const auto entry = std::ranges::find(log_.entries, snapshot.index, &wal::EntryPlace::index);
  const bool has_entry = entry != log_.entries.end() && entry->term == snapshot.term;
  if (has_entry || (entry == log_.entries.end() && snapshot.index == before_first_entry()))
    return absl::OkStatus();
  if (snapshot.index <= log_.state.commit)
    return absl::DataLossError("the peer's state and the write-ahead log have different histories");
  core::HardState state = log_.state;
  state.commit = snapshot.index;
  if (state.term < snapshot.term) state = {snapshot.term, MemberId(), state.commit};
  std::unique_ptr<wal::Wal> wal;
  KEELSON_RETURN_IF_ERROR(
      wal::Wal::open(parts_.files, directory_.wal_options(), log_, std::exchange(held_, {}), wal));
  KEELSON_RETURN_IF_ERROR(
      wal->restart_behind({snapshot.index, snapshot.term, true, snapshot.members}, state));
  KEELSON_RETURN_IF_ERROR(wal->sync());
  wal.reset();
  return directory_.lock(wal::Wal::Use::kWrite, held_);
}

absl::Status StartupRepair::run(StateFetch& fetch, node::Network& network) {
  // What an earlier attempt has left may take the room.
  directory_.remove_leftovers();
  directory_.remove_received(Index(UINT64_MAX)).IgnoreError();
  Phase phase = Phase::kIdle;
  for (int count = 1; (phase = attempt(fetch, network)) != Phase::kFetched; ++count) {
    if (phase == Phase::kNoRoom && directory_.database_file() != nullptr) {
      const absl::StatusOr<uint64_t> size = directory_.database_file()->size();
      if (size.ok() && fetch.would_fit(*size)) {
        KEELSON_RETURN_IF_ERROR(discard());
        continue;
      }
    }
    absl::Status error = fetch.error();
    if (error.ok()) error = absl::CancelledError("the repair was cancelled");
    fetch.reset();
    if (count >= kStartupAttempts || !pass_time(options_.election_timeout)) return error;
    KEELSON_LOG(parts_.logger, kWarn, "failed to repair the database file; retrying",
                {"error", base::error_text(error)});
  }
  const core::Snapshot snapshot = fetch.fetched();
  fetch.reset();
  // In this order, since a start refuses a file that is ahead of the WAL.
  KEELSON_RETURN_IF_ERROR(continue_wal_after(snapshot));
  KEELSON_RETURN_IF_ERROR(directory_.install_received(snapshot.index));
  KEELSON_LOG(parts_.logger, kInfo, "repaired the database file from a peer",
              {"peer-id", base::hex_id(fetch.source().value())},
              {"snapshot-index", snapshot.index.value()});
  return absl::OkStatus();
}

}  // namespace keelson::native
