#include "backends/native/database/checkpoint_pace.h"

#include <algorithm>

#include "api/base/case_table.h"

namespace keelson::native {

namespace {

constexpr base::Duration kDoublingTime = std::chrono::milliseconds(300);
constexpr int64_t kMaxDoublings = 6;
constexpr uint64_t kFirstPiecesPerSlack = 192;  // 128 KiB with the default slack
constexpr uint64_t kMaxPacedBytes = uint64_t{32} << 20;

bool disk_is_tight(const PaceFacts& facts) {
  return facts.disk >= DiskLevel::kTight;
}
bool is_large(const PaceFacts& facts) {
  return facts.unsaved_bytes > kMaxPacedBytes;
}
bool is_late(const PaceFacts& facts) {
  return facts.elapsed >= kMaxDoublings * kDoublingTime;
}

enum class Speed : uint8_t { kFull, kInPieces };

constexpr base::Case<PaceFacts, Speed> kPaceCases[] = {
    // The WAL has no syncs to protect, and an operator waits.
    {"not serving", {base::unless(&PaceFacts::serving)}, Speed::kFull},
    // Writes wait for the memory that the checkpoint frees.
    {"store waits", {&PaceFacts::store_waits}, Speed::kFull},
    // The replacement takes turns with checkpoints, and a client may wait for it.
    {"replacing", {&PaceFacts::replacing}, Speed::kFull},
    // Only a checkpoint lets the WAL give up its segments.
    {"tight disk", {disk_is_tight}, Speed::kFull},
    // Under such a load, small pieces would cost more CPU time than they save in latency.
    {"heavy load", {&PaceFacts::heavy_load}, Speed::kFull},
    // Likewise for a large backlog, however slowly it has built up.
    {"large", {is_large}, Speed::kFull},
    // The pieces have grown to the size at which any file is synced.
    {"late", {is_late}, Speed::kFull},
    // Nothing waits for it.
    {"paced", {base::otherwise}, Speed::kInPieces},
};

}  // namespace

Pace choose_pace(const PaceFacts& facts) {
  const auto& chosen = base::select_case(kPaceCases, facts);
  if (chosen.outcome == Speed::kFull) return {chosen.name, std::nullopt};
  const uint64_t first_piece = std::max<uint64_t>(facts.file_slack_bytes / kFirstPiecesPerSlack, 1);
  return {chosen.name, first_piece << (facts.elapsed / kDoublingTime)};
}

}  // namespace keelson::native
