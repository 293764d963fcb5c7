#include "backends/backup/server/timeline_search.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/backup/format/catalog.h"
#include "backends/restored_from.h"

namespace keelson::backup {

std::string raft_state(const Context& context) {
  const model::StoreStatus status = context.store.status();
  if (!context.options.has_leader || status.leader == MemberId()) return "";
  std::string state = absl::StrFormat("%d %d", status.term.value(), status.leader.value());
  for (const model::Member& member : context.cluster.members())
    state += absl::StrFormat(" %d=%s", member.id.value(), absl::StrJoin(member.peer_urls, ","));
  return base::hex_id(base::crc32c(0, state));
}

bool has_same_raft_state(const Context& context, const Head& head) {
  return written_by_peer(context, head) && !head.raft_state.empty() &&
         head.raft_state == raft_state(context);
}

bool written_by_peer(const Context& context, const Head& head) {
  return head.writer_member != context.cluster.local_id() &&
         std::ranges::count(context.cluster.members(), head.writer_member, &model::Member::id) > 0;
}

absl::StatusOr<SearchResult> search_timelines(const Context& context, LocalHistory& history,
                                              const SearchScope& scope) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, list_timelines(context.objects));
  SearchResult out;
  bool seen_own = false;
  for (auto name = names.rbegin(); name != names.rend() && *name > scope.after; ++name) {
    if (cluster_of_timeline(*name) != context.cluster.cluster_id() ||
        scope.abandoned.contains(*name))
      continue;
    absl::StatusOr<Head> head = read_head(context.objects, *name);
    if (absl::IsPermissionDenied(head.status())) out.denied = head.status();
    if (is_unusable(head.status())) continue;
    KEELSON_RETURN_IF_ERROR(head.status());
    const LocalHistory::Match match = history.match(*head, history.synchronize());
    if (match == LocalHistory::Match::kUnknown) out.undecided = true;
    KEELSON_ASSIGN_OR_RETURN(const bool own, has_writer(context.objects, *name, scope.location));
    const bool confirmed =
        own || (!scope.earlier.contains(*name) && has_same_raft_state(context, *head));
    const bool of_peer = written_by_peer(context, *head);
    // A newer one that no peer writes is of a copy of this store.
    if (own) out.found.reset();
    // A store that was emptied in place does not descend from its earlier self.
    if (own && !seen_own && match == LocalHistory::Match::kUnknown) out.previous = *name;
    seen_own = seen_own || own;
    if (match != LocalHistory::Match::kSame) continue;
    const bool wanted = of_peer ? scope.unconfirmed || scope.unconfirmed_of_peers
                                : scope.unconfirmed && !out.found && !seen_own;
    if (!confirmed && !wanted) continue;
    out.found = Tip{*name, *std::move(head), confirmed, context.runtime.clock.now()};
    if (confirmed || of_peer) break;
  }
  return out;
}

absl::StatusOr<std::vector<Tip>> own_timelines(const Context& context,
                                               const std::string& location) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, list_timelines(context.objects));
  std::vector<Tip> out;
  for (const std::string& name : names) {
    if (cluster_of_timeline(name) != context.cluster.cluster_id()) continue;
    absl::StatusOr<Head> head = read_head(context.objects, name);
    if (!head.ok() || !has_writer(context.objects, name, location).value_or(false)) continue;
    // The instance that wrote it last need not exist any more.
    if (context.options.shared || head->writer_member == context.cluster.local_id() ||
        written_by_peer(context, *head))
      out.push_back({name, *std::move(head), true, {}});
  }
  return out;
}

absl::StatusOr<std::string> restored_from(const Context& context) {
  std::string out;
  KEELSON_RETURN_IF_ERROR(context.state.read_state([&](const auto& source, auto) {
    source.rows(backends::Bucket::kCluster, [&](std::string_view key, std::string_view value) {
      if (key == backends::kRestoredFromKey) out = value;
      return true;
    });
    return absl::OkStatus();
  }));
  return out;
}

}  // namespace keelson::backup
