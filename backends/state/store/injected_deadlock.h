// Waits of the store that a simulation can make endless, to show that it notices. They are not
// compiled into the server (api/base/injected_bug.h).
#pragma once

#include <cstdint>

namespace keelson::store {

enum class InjectedDeadlock : uint8_t {
  kNone,
  kEntriesWaitForMemory,    // entries that wait for memory never notice that there is some
  kRequestWaitsForMemory,   // a request that waits for memory is forgotten
  kHashWaitsForRemoval,     // once a hash has yielded to a compaction, none starts again
  kInstallWaitsForReaders,  // the old state is awaited without a limit, but never released
};

}  // namespace keelson::store
