// Whether kube-apiserver could read a value of the past. One value that it cannot read fails every
// list of its resource, and kubectl cannot delete it. Pure.
#pragma once

#include <cstdint>

#include "cli/undo/plan/entries.h"

namespace keelson::undo {

enum class Encryption : uint8_t {
  kNone,
  kLocalKey,      // known only by its name, which installers give to every key that they make
  kKmsWithoutId,  // KMS v1
  kKmsWithId,
};
Encryption encryption_of(const Entry& entry);

// What the live objects of the value's resource show.
struct ResourceSample {
  bool has_objects = false;
  bool uses_key = false;            // one has the value's Entry::api_server_key
  bool fits_configuration = false;  // the configuration does not reject all of them
};

struct ReadabilityEvidence {
  Encryption encryption = Encryption::kNone;
  bool has_configuration = false;
  bool configuration_rejects = false;
  bool operator_confirms_key = false;
  ResourceSample live = {};
};

Readability judge_readability(const ReadabilityEvidence& evidence);

}  // namespace keelson::undo
