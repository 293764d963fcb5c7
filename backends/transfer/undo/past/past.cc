#include "backends/transfer/undo/past/past.h"

#include "absl/strings/str_cat.h"

namespace keelson::undo {

absl::StatusOr<Revision> revision_within(const Span& span, const backup::Target& target,
                                         const std::string& source_name) {
  if (target.time) {
    return absl::FailedPreconditionError(source_name +
                                         " has no times: pass --to-revision, or --backup-url");
  }
  const Revision revision = target.revision.value_or(span.last);
  if (span.first <= revision && revision <= span.last) return revision;
  return absl::OutOfRangeError(absl::StrCat("revision ", revision, " is outside ", source_name,
                                            ", which has ", describe_span(span)));
}

std::string describe_span(const Span& span) {
  std::string out = absl::StrCat("revisions ", span.first, " to ", span.last);
  if (!span.first_time || !span.last_time) return out;
  return absl::StrCat(out, ", from ", backup::time_text(*span.first_time), " to ",
                      backup::time_text(*span.last_time));
}

}  // namespace keelson::undo
