#include "backends/native/replica/snapshots.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/replication/sent_snapshot.h"
#include "backends/native/startup/recovery.h"
#include "backends/native/startup/voter_check.h"

namespace keelson::native {

void Snapshots::send(core::Message message) {
  KEELSON_CHECK(peers_.network() != nullptr, "a member with peers has a network");
  const MemberId to = message.to;
  std::shared_ptr<const backends::CheckpointSource> source;
  if (catch_up_.may_send_snapshot()) source = parts_.listener.checkpoint();
  // The follower would still lack the entries between an older state and Raft's log.
  if (source == nullptr || source->index() < node_.raft().log().before().index)
    return node_.report_snapshot(to, Index());  // Raft asks again
  KEELSON_LOG(parts_.system.logger, kInfo, "sending a snapshot to a member",
              {"to", base::hex_id(to.value())}, {"index", source->index().value()});
  node::OutgoingSnapshot snapshot =
      sent_snapshot(std::move(message), std::move(source), parts_.system.logger);
  catch_up_.begin(snapshot);
  peers_.network()->send_snapshot(std::move(snapshot));
}

absl::Status Snapshots::send_for_repair(MemberId to, Index at_least, Index applied) {
  KEELSON_CHECK(peers_.network() != nullptr, "the request came through the network");
  if (applied < at_least) {
    return absl::UnavailableError(
        "the healthy member is behind; if it does not catch up, see recovery.md");
  }
  std::shared_ptr<const backends::CheckpointSource> source = parts_.listener.checkpoint();
  if (source == nullptr || source->index() < at_least)
    return absl::UnavailableError("this member's state is not ready yet");
  KEELSON_LOG(parts_.system.logger, kInfo, "sending a snapshot to repair a member",
              {"to", base::hex_id(to.value())}, {"index", source->index().value()});
  core::Message message = core::make_message(core::MessageType::kSnapshot, to);
  message.from = parts_.self;
  message.context = node::kRepairContext;
  peers_.network()->send_snapshot(
      sent_snapshot(std::move(message), std::move(source), parts_.system.logger));
  return absl::OkStatus();
}

absl::Status Snapshots::load(const core::Snapshot& snapshot, LogMembers& members) {
  parts_.metrics.installing_snapshot.set(1);
  const absl::Cleanup installed = [this] { parts_.metrics.installing_snapshot.set(0); };
  // They pin the old state. The store waits for that to be freed, and Raft waits for the store.
  KEELSON_CHECK(peers_.network() != nullptr, "the snapshot came through the network");
  peers_.network()->cancel_snapshots();
  parts_.databases.replace();
  const std::shared_ptr<Database>& database = parts_.databases.get();
  KEELSON_ASSIGN_OR_RETURN(const auto checkpoint,
                           parts_.database_writer.adopt(snapshot.index, database));
  KEELSON_RETURN_IF_ERROR(reconcile_voters(snapshot.members, *checkpoint, parts_.system.logger));
  const std::string path = parts_.directory.database();
  const LoadParts load{parts_.options, parts_.system, path, *database};
  return install(*checkpoint, parts_.encryption, load, parts_.listener, members);
}

}  // namespace keelson::native
