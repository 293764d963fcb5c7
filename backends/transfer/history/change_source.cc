#include "backends/transfer/history/change_source.h"

#include "absl/strings/str_cat.h"
#include "backends/transfer/backup/format/layout.h"

namespace keelson::history {

std::string describe_span(const Span& span) {
  std::string out = absl::StrCat("revisions ", span.first, " to ", span.last);
  if (!span.first_time || !span.last_time) return out;
  return absl::StrCat(out, ", from ", backup::time_text(*span.first_time), " to ",
                      backup::time_text(*span.last_time));
}

}  // namespace keelson::history
