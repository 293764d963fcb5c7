// Whether the clients of a running server have written since its snapshot was taken.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "api/base/ids.h"
#include "api/model/etcd_channel.h"

namespace keelson::migrate::live {

// FailedPrecondition if they have written after `copied`, or if the server cannot tell. Keys that
// have expired do not count, because they expire in the copy too. `endpoint` is for messages.
// Blocks.
absl::Status refuse_later_writes(model::Dial dial, const std::string& endpoint, Revision copied);

}  // namespace keelson::migrate::live
