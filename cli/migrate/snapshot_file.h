// etcd's snapshot file: a database file with the SHA-256 of its bytes behind it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "api/base/digest.h"
#include "api/base/file.h"
#include "backends/contract/checkpoint.h"
#include "backends/native/database/checkpoint_file.h"
#include "cli/migrate/state.h"

namespace keelson::migrate {

inline constexpr uint64_t kTrailer = 32;

// Whether the size shows a digest: pages are multiples of 512 bytes.
constexpr bool has_trailer(uint64_t size) {
  return size % 512 == kTrailer;
}

// The digest of the first `size` bytes.
absl::Status digest_of(base::File& file, uint64_t size, base::Digests& digests, std::string& out);

struct OpenSnapshot {
  std::unique_ptr<base::File> lock;  // keeps a server from opening it
  std::unique_ptr<native::CheckpointFile> rows;
};
// Opens a snapshot, or with `skip_hash_check` a database file, and checks that it is whole. Unless
// the caller has locked it already, it must not be in use.
absl::StatusOr<OpenSnapshot> open_snapshot(const std::string& path, bool skip_hash_check,
                                           bool locked_by_caller, const Parts& parts);
// Likewise for a file that is open already, without a lock. `path` is only for messages.
absl::StatusOr<OpenSnapshot> check_snapshot(std::unique_ptr<base::File> file,
                                            const std::string& path, bool skip_hash_check,
                                            const Parts& parts);

// Writes `rows` into the empty `file`, encrypted with `keys`. Not durable until synced.
absl::Status write_database(const backends::CheckpointSource& rows,
                            const std::shared_ptr<const crypt::Keys>& keys, base::File& file,
                            uint64_t& size);
// Reads such a file into `state`, with the keys of `state`.
absl::Status read_back_database(const std::string& path, bool with_trailer, const Parts& parts,
                                State& state);

}  // namespace keelson::migrate
