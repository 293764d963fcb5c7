#include "cli/undo/past/past.h"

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
                                            ", which has ", history::describe_span(span)));
}

}  // namespace keelson::undo
