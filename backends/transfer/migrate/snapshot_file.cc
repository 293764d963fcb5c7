#include "backends/transfer/migrate/snapshot_file.h"

#include <algorithm>
#include <cerrno>

#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/paced_file.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::migrate {

base::IoError digest_of(base::File& file, uint64_t size, base::Digests& digests, std::string& out) {
  constexpr uint64_t kChunk = uint64_t{1} << 20;
  const std::unique_ptr<base::Sha256> digest = digests.sha256();
  std::string chunk;
  for (uint64_t at = 0; at < size; at += chunk.size()) {
    base::IoError error = file.read_at(at, std::min(kChunk, size - at), chunk);
    if (error.ok() && chunk.empty())
      error = {EIO, "the file was truncated while it was being read"};
    if (!error.ok()) return error;
    digest->update(chunk);
  }
  const auto sum = digest->finish();
  out.assign(sum.data(), sum.size());
  return {};
}

base::IoError write_database(const backends::CheckpointSource& rows,
                             const std::shared_ptr<const crypt::Keys>& keys, base::File& file,
                             uint64_t& size) {
  constexpr uint64_t kSyncBytes = uint64_t{64} << 20;
  native::PacedFile paced(file, kSyncBytes);
  if (!keys->encrypts()) return native::write_checkpoint(rows, paced, size);
  return native::write_checkpoint(crypt::EncryptingSource(rows, keys), paced, size);
}

}  // namespace keelson::migrate
