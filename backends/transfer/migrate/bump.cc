#include "backends/transfer/migrate/bump.h"

#include <algorithm>
#include <chrono>
#include <map>

#include "api/base/bytes.h"
#include "backends/contract/default_bump.h"

namespace keelson::migrate {

using backends::Bucket;

std::string revision_key(Revision main) {
  std::string out(17, '\0');
  base::store_be64(out.data(), static_cast<uint64_t>(main));
  out[8] = '_';
  return out;
}

int64_t bump_for_restore(Revision revision, base::WallTime now) {
  constexpr int64_t kRevisionsPerMillisecond = 100;  // more than a store keeps up
  constexpr std::chrono::sys_days kStart = std::chrono::year(2027) / 1 / 1;
  const int64_t elapsed =
      (now.since_epoch - kStart.time_since_epoch()) / std::chrono::milliseconds(1);
  return backends::kDefaultBump +
         std::max<int64_t>(kRevisionsPerMillisecond * elapsed - revision, 0);
}

void Bumped::rows(Bucket bucket, const backends::RowVisitor& visit) {
  if (bucket == Bucket::kMeta && mark_compacted_) {
    std::map<std::string, std::string> rows;
    state_.rows(bucket, [&](std::string_view key, std::string_view value) {
      rows.emplace(key, value);
      return true;
    });
    rows["scheduledCompactRev"] = revision_key(to_);
    for (const auto& [key, value] : rows) {
      if (!visit(key, value)) return;
    }
    return;
  }
  bool more = true;
  state_.rows(bucket, [&](std::string_view key, std::string_view value) {
    more = visit(key, value);
    return more;
  });
  if (more && bucket == Bucket::kKey) visit(revision_key(to_), "");
}

}  // namespace keelson::migrate
