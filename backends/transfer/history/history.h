// Reads the past into rows, and finds when an object was deleted. The functions block; one thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "backends/transfer/history/change_log.h"

namespace keelson::history {

struct HistoryReport {
  Span reach;                      // of the source, whatever times were asked for
  std::vector<std::string> notes;  // sentences for the operator
};

// The rows up to an error have reached `sink`. FailedPrecondition if `options` has times and the
// source has none.
absl::StatusOr<HistoryReport> read_history(ChangeSource& past, const HistoryOptions& options,
                                           const ValueReader& values,
                                           const ChangeLog::RowSink& sink);

// The last revision before the last deletion of the object began, or before the cascade that it
// went with. Reads the newest spans first. NotFound if `spans` have no such deletion, and
// FailedPrecondition if they do not show when it began.
absl::StatusOr<Revision> find_moment_before_deletion(ChangeSource& past,
                                                     const std::vector<Span>& spans,
                                                     const ObjectName& name,
                                                     const std::string& root,
                                                     const ValueReader& values);

// The first row after the revision `window.first` and up to `window.last` that is no deletion.
absl::StatusOr<std::optional<Row>> find_first_write(ChangeSource& past, std::vector<Span> spans,
                                                    const Span& window, const Selection& selection,
                                                    const ValueReader& values);

}  // namespace keelson::history
