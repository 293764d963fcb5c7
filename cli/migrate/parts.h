// What a migration is given by the process, and how it tells where it is.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/random.h"
#include "api/base/status.h"
#include "api/base/threads.h"
#include "backends/places/endpoint.h"
#include "backends/storage/crypt/keys/key_manager.h"

namespace keelson::migrate {

using places::Endpoint;
using places::Kind;

enum class Phase : uint8_t { kRead, kWrite, kVerify };
constexpr std::string_view name_of(Phase phase) {
  constexpr std::string_view kNames[] = {"reading", "writing", "verifying"};
  return kNames[static_cast<int>(phase)];
}

// Rows and bytes of the phase so far; `of` is what they come to, 0 where nobody knows.
struct Progress {
  Phase phase = Phase::kRead;
  uint64_t rows = 0, bytes = 0, of = 0;
};
// Called often, on the thread of the migration; must be quick.
using ProgressFn = std::function<void(const Progress&)>;

// All outlive the migration.
struct Parts {
  base::FileSystem& files;
  base::Digests& digests;
  base::Clock& clock;
  base::Threads& threads;
  base::Random& random;
  base::Logger& logger;
  base::Registry& metrics;
  crypt::KmsConnection* kms = nullptr;  // without it a store that a KMS plugin protects is not read
  std::string (*identify_file)(const std::string& path) = nullptr;  // see sqlite::SqliteOptions
  // See os::find_opener(). Null: only locks show that a file is in use.
  std::string (*find_opener)(const std::string& path) = nullptr;
};
inline crypt::KeyManagerDeps key_manager_deps(const Parts& parts) {
  return {parts.files, parts.digests, parts.clock, parts.logger, parts.metrics, parts.kms};
}

// A temporary file is a copy of the store, secrets included, so the operator must hear of one that
// remains. `error` is the result of removing it.
inline void warn_if_not_removed(const Parts& parts, const absl::Status& error) {
  if (error.ok()) return;
  KEELSON_LOG(parts.logger, kWarn, "cannot remove a temporary file; delete it manually",
              {"error", base::error_text(error)});
}

}  // namespace keelson::migrate
