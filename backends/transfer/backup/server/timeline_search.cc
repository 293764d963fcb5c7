#include "backends/transfer/backup/server/timeline_search.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/contract/formats/restored_from.h"
#include "backends/transfer/backup/format/catalog.h"

namespace keelson::backup {

namespace {

// Oldest first.
absl::StatusOr<std::vector<std::string>> cluster_timelines(const Context& context) {
  KEELSON_ASSIGN_OR_RETURN(std::vector<std::string> names, list_timelines(context.objects));
  std::erase_if(names, [&](const std::string& name) {
    return cluster_of_timeline(name) != context.cluster.cluster_id();
  });
  return names;
}

}  // namespace

absl::StatusOr<SearchResult> search_timelines(const Context& context, LocalHistory& history,
                                              Ownership& ownership, const SearchScope& scope) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, cluster_timelines(context));
  SearchResult out;
  Position position;
  bool seen_own = false;
  for (auto name = names.rbegin(); name != names.rend() && *name > scope.after; ++name) {
    if (scope.abandoned.contains(*name) || *name == scope.own_claim) continue;
    absl::StatusOr<Head> head = read_head(context.objects, *name);
    if (absl::IsPermissionDenied(head.status())) out.denied = head.status();
    if (absl::IsNotFound(head.status())) out.claim = std::max(out.claim, *name);
    if (is_unusable(head.status())) continue;
    KEELSON_RETURN_IF_ERROR(head.status());
    if (out.current) position = history.synchronize();  // each failure takes seconds
    out.current = position.current;
    const Match match = history.match(*head, position);
    if (match == Match::kUnknown) out.undecided = true;
    KEELSON_ASSIGN_OR_RETURN(const bool own,
                             has_writer(context.objects, *name, ownership.location()));
    const bool of_peer = written_by_peer(context, *head);
    // A newer one that no peer writes is of a copy of this store.
    if (own) out.found.reset();
    // A store that was emptied in place does not descend from its earlier self.
    const bool compacted = match == Match::kUnknown;
    if (own && !seen_own) out.previous = {compacted ? *name : ""};
    // A moved SQL store is compacted by its revision bump, but its random cluster ID identifies it.
    if (!seen_own && !own && compacted && !context.options.has_leader &&
        out.previous.timeline.empty())
      out.previous = {*name, 0, 0, head->writer_name != context.options.member_name};
    seen_own = seen_own || own;
    if (match != Match::kSame) continue;
    const bool confirmed = own || ownership.writer_is_peer(*name, *head, position, false);
    const std::optional<std::string>& after = scope.unconfirmed_after;
    const bool wanted = of_peer ? after && *name > *after : after == "" && !out.found && !seen_own;
    if (!confirmed && !wanted) continue;
    out.found = Tip{*name, *std::move(head), confirmed, context.runtime.clock.now()};
    if (confirmed || of_peer) break;
  }
  return out;
}

absl::StatusOr<std::vector<Tip>> own_timelines(const Context& context,
                                               const std::string& location) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, cluster_timelines(context));
  std::vector<Tip> out;
  for (const std::string& name : names) {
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
    out = backends::find_row(source, backends::Bucket::kCluster, backends::kRestoredFromKey)
              .value_or("");
    return absl::OkStatus();
  }));
  return time_of_timeline(out) ? out : "";
}

}  // namespace keelson::backup
