// An object store below a prefix of an S3 bucket.
#pragma once

#include <memory>
#include <string>

#include "backends/transfer/objects/object_store.h"
#include "backends/transfer/objects/s3_client.h"

namespace keelson::objects {

// Does no I/O. `prefix` has no slash at either end, and may be "".
std::unique_ptr<ObjectStore> make_s3_store(std::unique_ptr<S3Client> client, std::string prefix);

}  // namespace keelson::objects
