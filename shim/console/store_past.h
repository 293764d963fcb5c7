// This member's own history as the past of `keelson history`, for a server without backups.
#pragma once

#include <memory>

#include "api/base/waiter.h"
#include "api/model/store.h"
#include "backends/transfer/history/change_source.h"

namespace keelson::console {

// It has at most the last `max_revisions`. Reading fails soon after
// `waiter` stops. Both references must outlive the result.
std::unique_ptr<history::ChangeSource> make_store_past(model::Store& store,
                                                       const base::Waiter& waiter,
                                                       Revision max_revisions);

}  // namespace keelson::console
