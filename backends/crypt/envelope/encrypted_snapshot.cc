#include "backends/crypt/envelope/encrypted_snapshot.h"

namespace keelson::crypt {

using backends::Bucket;

std::string read_seeds(backends::CheckpointReader& rows, SeedBook& out) {
  bool found = false, good = false;
  rows.rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
    found = key == kSeedsRow;
    if (found) good = decode(value, out);
    return !found;
  });
  if (!found)
    return "it is sealed, and the seeds that open it lie in the data directory that it is from: "
           "read that, as native:DIR";
  return good ? ""
              : "its row " + std::string(kSeedsRow) + " does not hold the seeds of sealed data";
}

}  // namespace keelson::crypt
