// The store's calls, which come on any thread. None of them blocks.

#include "backends/native/native_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "backends/native/replica/replica.h"

namespace keelson::native {

// --- Writes and reads ---

void NativeLog::append(std::vector<backends::Proposal> proposals) {
  if (log_thread_.status().paused) [[unlikely]] {
    std::vector<backends::ProposalId> ids;
    ids.reserve(proposals.size());
    for (const backends::Proposal& proposal : proposals) ids.push_back(proposal.id);
    return log_thread_.post(
        [ids = std::move(ids)](Replica& replica) mutable { replica.refuse(std::move(ids)); });
  }
  std::vector<node::Proposal> commands;
  commands.reserve(proposals.size());
  for (backends::Proposal& proposal : proposals) {
    if (proposal.change != nullptr) [[unlikely]] {
      // Only the log thread knows the membership that it is checked against.
      log_thread_.post([id = proposal.id, change = proposal.change](Replica& replica) {
        replica.propose_change(id, *change);
      });
      continue;
    }
    base::ByteAccount::Reservation space = disk_.proposed().reserve(std::ssize(proposal.data));
    commands.push_back({proposal.id, core::EntryType::kNormal, std::move(proposal.data),
                        proposal.only_in, std::move(space)});
  }
  if (!commands.empty()) log_thread_.inbox().propose(std::move(commands));
}

bool NativeLog::sole_writer() const {
  const std::optional<Index> alone_since = log_thread_.status().alone_since;
  return alone_since && log_thread_.applied() >= *alone_since;
}

void NativeLog::read_barrier(base::Done<backends::BarrierReply> done) {
  if (sole_writer()) return std::move(done)({model::Error::kNone, log_thread_.applied()});
  if (log_thread_.status().paused) return std::move(done)({model::Error::kNoLeader, {}});
  log_thread_.read_barrier(std::move(done));
}

// --- The membership ---

void NativeLog::move_leadership(MemberId to, base::Done<model::Error> done) {
  log_thread_.post([to, done = std::move(done)](Replica& replica) mutable {
    replica.leadership().move_to(to, std::move(done));
  });
}

void NativeLog::step_down(base::Done<model::Error> done) {
  log_thread_.post([done = std::move(done)](Replica& replica) mutable {
    replica.leadership().step_down(std::move(done));
  });
}

void NativeLog::view_members(base::Done<backends::MembersView> done) {
  log_thread_.post([done = std::move(done)](Replica& replica) mutable {
    std::move(done)(replica.members_view());
  });
}

// --- The disk ---

void NativeLog::report_damage(const backends::ValueStore& values) {
  if (!serving()) return;
  // Otherwise that state has been replaced already.
  if (databases_.has(values)) report_own_damage();
}

void NativeLog::report_own_damage() {
  damage_.report(/*alone=*/log_thread_.status().alone_since.has_value());
  log_thread_.inbox().wake();
}

backends::Damage NativeLog::damage() const {
  return serving() ? damage_.get() : backends::Damage::kNone;
}

backends::DiskSpace NativeLog::disk_space() const {
  if (!serving()) return backends::DiskSpace::kEnough;
  const backends::DiskSpace own = disk_space_of(disk_.level());
  if (own == backends::DiskSpace::kEnough) [[likely]]
    return own;
  return log_thread_.status().alone_since ? own : quorum_space_.for_cluster(own);
}

void NativeLog::reclaim(base::Done<model::Error> done) {
  if (!serving()) return std::move(done)(model::Error::kStopped);
  checkpointer_->defragment(std::move(done));
}

// --- Status ---

backends::LogStatus NativeLog::status() {
  const RaftStatus raft = log_thread_.status();
  backends::LogStatus out;
  out.last = raft.last;
  out.committed = raft.delivered;
  out.term = raft.term;
  out.leader = raft.leader;
  out.disk_full = raft.disk_full;
  if (!serving()) return out;
  out.db_size = out.db_size_in_use = static_cast<int64_t>(database_writer_->saved_bytes());
  out.unsaved_since = checkpointer_->unsaved_since();
  out.disk_room = disk_.left();
  out.unsynced_entries = raft.unsynced_entries;
  out.unsynced_for = unsynced_for();
  out.disk_stalled = disk_stalled();
  return out;
}

node::DiskReport NativeLog::disk_report() const {
  if (!serving()) return {};
  const RaftStatus raft = log_thread_.status();
  node::DiskReport report;
  report.member = identity_.member;
  report.intact = damage_.get() == backends::Damage::kNone && !raft.paused;
  report.has_spare_room = disk_.has_spare_room();
  report.leads = raft.leader == identity_.member;
  report.blocked = raft.disk_full || disk_stalled();
  const bool could_lead = report.intact && !report.blocked;
  report.connected_voters = could_lead ? raft.connected_voters : 0;
  return report;
}

base::Duration NativeLog::unsynced_for() const {
  const std::optional<base::MonotonicTime> since = wal_->busy_since();
  return since ? parts_.clock.now() - *since : base::Duration::zero();
}

// A short election timeout speaks of the network, and not of the disk.
bool NativeLog::disk_stalled() const {
  return unsynced_for() >=
         3 * std::max<base::Duration>(options_.election_timeout, std::chrono::seconds(1));
}

}  // namespace keelson::native
