// What a store held earlier, as a backup, a snapshot or the store's own history shows it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "backends/transfer/history/change_source.h"
#include "cli/restore/backup_source.h"

namespace keelson::undo {

using history::Change;
using history::ChangeVisitor;
using history::KeyFilter;
using history::Span;

class Past : public history::ChangeSource {
 public:
  // Whether Change::encrypted_at_rest can be trusted. A plaintext snapshot may be that of a store
  // that encrypts, and the etcd API does not tell.
  virtual bool shows_encryption() const = 0;
  // Fills an empty state with the keys at the target, and reports that point. Fails if the source
  // does not reach it, or one of those values cannot be decrypted.
  virtual absl::Status load(const backup::Target& target, const KeyFilter& filter,
                            migrate::State& state, backup::RestoreReport& point) = 0;
};

// For a source without times and with one span: the target's revision, by default the last one.
absl::StatusOr<Revision> revision_within(const Span& span, const backup::Target& target,
                                         const std::string& source_name);

}  // namespace keelson::undo
