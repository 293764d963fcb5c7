#include "backends/transfer/history/history.h"

#include <span>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"

namespace keelson::history {
namespace {

// Ends before the first change that is later than `until`.
absl::Status read_spans(ChangeSource& past, std::span<const Span> spans, ChangeLog& log,
                        std::optional<absl::Time> until) {
  const KeyFilter filter = [&](std::string_view key) { return log.reads(key); };
  bool wants_more = true;
  for (size_t i = 0; i < spans.size() && wants_more; ++i) {
    if (i == 0 || spans[i - 1].last != spans[i].first) {
      log.reset();
      KEELSON_RETURN_IF_ERROR(past.read_base(spans[i], filter, [&](const Change& change) {
        log.add_base(change);
        return true;
      }));
    }
    KEELSON_RETURN_IF_ERROR(past.read_changes(spans[i], filter, [&](const Change& change) {
      wants_more = !until || change.time <= until;
      if (wants_more) log.add(change);
      return wants_more;
    }));
  }
  return absl::OkStatus();
}

Span reach_of(const std::vector<Span>& spans) {
  return {spans.front().first, spans.back().last, spans.front().first_time, spans.back().last_time};
}

absl::StatusOr<std::optional<Row>> find_last_deletion(ChangeSource& past,
                                                      std::span<const Span> spans,
                                                      const ObjectName& name,
                                                      const std::string& root,
                                                      const ValueReader& values) {
  const Selection selection{.root = root, .objects = {name}};
  std::optional<Row> out;
  ChangeLog log({.selection = selection, .every_change = true}, values, [&](const Row& row) {
    if (row.kind == ChangeKind::kDeleted) out = row;
  });
  KEELSON_RETURN_IF_ERROR(read_spans(past, spans, log, std::nullopt));
  log.flush();
  return out;
}

}  // namespace

absl::StatusOr<HistoryReport> read_history(ChangeSource& past, const HistoryOptions& options,
                                           const ValueReader& values,
                                           const ChangeLog::RowSink& sink) {
  HistoryReport report;
  KEELSON_ASSIGN_OR_RETURN(std::vector<Span> spans, past.list_spans(report.notes));
  report.reach = reach_of(spans);
  if ((options.since || options.until) && !report.reach.first_time)
    return absl::FailedPreconditionError(past.name() + " has no times: pass --backup-url");
  std::erase_if(spans, [&](const Span& span) {
    return (options.since && span.last_time < options.since) ||
           (options.until && span.first_time > options.until);
  });
  for (size_t i = 1; i < spans.size(); ++i) {
    const Span gap{spans[i - 1].last, spans[i].first, spans[i - 1].last_time, spans[i].first_time};
    if (gap.first != gap.last)
      report.notes.push_back(past.name() + " lacks the changes of the " + describe_span(gap));
  }
  ChangeLog log(options, values, sink);
  const absl::Status status = read_spans(past, spans, log, options.until);
  log.flush();
  KEELSON_RETURN_IF_ERROR(status);
  if (log.unreadable_values() > 0) {
    report.notes.push_back(absl::StrCat(
        log.unreadable_values(),
        " values cannot be decrypted, so their changes have no manager and are not grouped"));
  }
  return report;
}

absl::StatusOr<Revision> find_moment_before_deletion(ChangeSource& past,
                                                     const std::vector<Span>& spans,
                                                     const ObjectName& name,
                                                     const std::string& root,
                                                     const ValueReader& values) {
  const std::string reach = past.name() + ", which has the " + describe_span(reach_of(spans));
  std::optional<Row> deletion;
  size_t end = spans.size();
  for (size_t first = spans.size(); first-- > 0;) {
    const std::span window(spans.data() + first, end - first);
    KEELSON_ASSIGN_OR_RETURN(deletion, find_last_deletion(past, window, name, root, values));
    if (deletion && deletion->revision_before != 0) return deletion->revision_before;
    // If it began before the window, that grows.
    if (!deletion) end = first;
  }
  if (deletion)
    return absl::FailedPreconditionError("the deletion of " + name.describe() + " began before " +
                                         reach);
  return absl::NotFoundError("there is no deletion of " + name.describe() + " in " + reach);
}

absl::StatusOr<std::optional<Row>> find_first_write(ChangeSource& past, std::vector<Span> spans,
                                                    const Span& window, const Selection& selection,
                                                    const ValueReader& values) {
  std::erase_if(spans, [&](const Span& span) {
    return span.last <= window.first || span.first >= window.last;
  });
  std::optional<Row> out;
  ChangeLog log({.selection = selection}, values, [&](const Row& row) {
    const bool is_inside = window.first < row.revision && row.revision <= window.last;
    if (!out && is_inside && row.kind != ChangeKind::kDeleted) out = row;
  });
  KEELSON_RETURN_IF_ERROR(read_spans(past, spans, log, std::nullopt));
  log.flush();
  return out;
}

}  // namespace keelson::history
