// The changes of a store, as a backup, a snapshot or the store's own history shows them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backends/transfer/backup/reader/file_keys.h"

namespace keelson::history {

using backup::KeyFilter;

// One write or deletion of a key. The views are valid during the visit.
struct Change {
  Revision revision = 0;
  std::optional<absl::Time> time = std::nullopt;  // only a backup has it
  std::string_view key = {};
  int64_t version = 0;  // 0: a deletion
  // Nothing for a deletion, and if Keelson has encrypted it with a key that is not at hand.
  std::optional<std::string_view> value = std::nullopt;
  bool encrypted_at_rest = false;  // by Keelson; a running server does not tell
  // The value before, from a source that has it instead of a base.
  std::optional<std::string_view> previous = std::nullopt;
};
// Returns false to end the reading, which is then no error.
using ChangeVisitor = absl::FunctionRef<bool(const Change&)>;

// All changes after the revision `first` and up to `last` are known.
struct Span {
  Revision first = 0, last = 0;
  std::optional<absl::Time> first_time = std::nullopt, last_time = std::nullopt;
};

// The calls block. One thread.
class ChangeSource {
 public:
  virtual ~ChangeSource() = default;

  // For a message: "the backup", "the snapshot" or "the server's history".
  virtual std::string name() const = 0;

  // Ascending, and at least one. A span continues the one before it if it begins at its last
  // revision. Each call looks at the source anew. `notes` receives sentences for the operator.
  virtual absl::StatusOr<std::vector<Span>> list_spans(std::vector<std::string>& notes) = 0;
  // Visits changes that lead from an empty store to the revision `span.first`, unless the source
  // has Change::previous instead, or no base. REQUIRES: the span is from the last list_spans().
  virtual absl::Status read_base(const Span& span, const KeyFilter& filter,
                                 ChangeVisitor visit) = 0;
  // Visits the changes of the span in order. The same requirement.
  virtual absl::Status read_changes(const Span& span, const KeyFilter& filter,
                                    ChangeVisitor visit) = 0;
};

// "revisions 5 to 9", with their times if they are known.
std::string describe_span(const Span& span);

}  // namespace keelson::history
