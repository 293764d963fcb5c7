// The one batch of this instance whose outcome the store has not heard yet.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backends/contract/log.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/log/listener_proxy.h"

namespace keelson::sql {

struct Batch {
  BatchId id;
  std::string commands;  // in plaintext
  std::vector<backends::ProposalId> proposals;
  base::MonotonicTime since;  // of its oldest proposal
  bool resent = false;        // an earlier attempt was cut off, and may still arrive
};

// The log thread's. The writer sets `batch`; the reader clears it when it delivers the batch.
struct InFlight {
  ListenerProxy& listener;
  std::optional<Batch> batch = std::nullopt;

  // Does nothing without a batch.
  void fail(backends::AppendFailure why) {
    if (const std::optional<Batch> failed = std::exchange(batch, std::nullopt))
      listener.on_failed(failed->proposals, why);
  }
};

}  // namespace keelson::sql
