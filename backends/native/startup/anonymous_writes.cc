#include "backends/native/startup/anonymous_writes.h"

#include <cstdint>
#include <memory>

#include "api/base/bytes.h"
#include "api/base/wire.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/storage/bbolt/format.h"

namespace keelson::native {
namespace {

// Fields of InternalRaftRequest, and of its header.
constexpr uint32_t kPut = 4, kDeleteRange = 5, kTxn = 6, kLeaseRevoke = 9, kHeader = 100;
constexpr uint32_t kAuthDisable = 1011, kAuthenticate = 1012;
constexpr uint32_t kUsername = 2;

// Keelson puts a checksum into both meta pages of a file that it writes or receives, unless the
// sender has another page size. A destroyed meta page names no page size, and proves nothing.
bool written_by_bbolt(base::FileSystem& files, const std::string& path) {
  using bbolt::kPageSize;
  const absl::StatusOr<std::unique_ptr<base::File>> file =
      files.open(path, base::OpenMode::kRead, 0);
  std::string head;
  if (!file.ok() || !(*file)->read_at(0, 2 * kPageSize, head).ok() || head.size() < 2 * kPageSize) {
    return true;
  }
  const auto lacks_sum = [&](size_t id) {
    const char* page = &head[id * kPageSize];
    const uint32_t page_size = base::load_le32(page + bbolt::kPageHeaderSize + 8);
    const uint32_t mark = base::load_le32(page + kPageSize - bbolt::kSumSize);
    return page_size == kPageSize && mark != bbolt::kFileSumMark && mark != bbolt::kTreeSumMark;
  };
  return lacks_sum(0) || lacks_sum(1);
}

}  // namespace

bool auth_enforcement_unknown(backends::CheckpointReader& checkpoint, base::FileSystem& files,
                              const std::string& path) {
  if (!backends::auth_enabled(checkpoint)) return false;
  const bool unchecked =
      backends::find_row(checkpoint, backends::Bucket::kMeta, backends::kUncheckedWritesKey) ==
      backends::unchecked_writes_value(checkpoint.index());
  return !unchecked && written_by_bbolt(files, path);
}

AuthEvidence auth_evidence(std::string_view command) {
  bool writes = false, has_user = false;
  for (base::wire::Reader request(command); request.next();) {
    const uint32_t field = request.field();
    if (field == kAuthDisable || field == kAuthenticate) return AuthEvidence::kAuthInUse;
    if (field == kPut || field == kDeleteRange || field == kTxn || field == kLeaseRevoke) {
      writes = true;
    }
    if (field != kHeader) continue;
    for (base::wire::Reader header(request.bytes()); header.next();) {
      if (header.field() == kUsername) has_user = !header.bytes().empty();
    }
  }
  if (!writes) return AuthEvidence::kNone;
  return has_user ? AuthEvidence::kAuthInUse : AuthEvidence::kAnonymousWrite;
}

}  // namespace keelson::native
