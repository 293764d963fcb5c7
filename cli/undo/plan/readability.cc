#include "cli/undo/plan/readability.h"

namespace keelson::undo {

Encryption encryption_of(const Entry& entry) {
  if (entry.api_server_key.empty()) return Encryption::kNone;
  if (entry.api_server_key.starts_with("kms:v2:")) return Encryption::kKmsWithId;
  return entry.api_server_key.starts_with("kms:") ? Encryption::kKmsWithoutId
                                                  : Encryption::kLocalKey;
}

Readability judge_readability(const ReadabilityEvidence& evidence) {
  using enum Readability;
  const ResourceSample& live = evidence.live;
  if (evidence.configuration_rejects) return kRejected;
  if (evidence.operator_confirms_key) return kReadable;
  if (evidence.encryption == Encryption::kKmsWithId && live.uses_key) return kReadable;
  if (evidence.encryption == Encryption::kKmsWithId ||
      evidence.encryption == Encryption::kKmsWithoutId)
    return kKmsKeyUnchecked;
  if (evidence.has_configuration)
    return live.has_objects && !live.fits_configuration ? kOtherConfiguration : kReadable;
  // That is how a rotation ends, and also the start of encryption.
  const bool all_have_moved_on = live.has_objects && !live.uses_key;
  if (all_have_moved_on) return kRejected;
  return evidence.encryption == Encryption::kNone ? kReadable : kKeyUnchecked;
}

}  // namespace keelson::undo
