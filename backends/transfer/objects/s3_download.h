// Reads an S3 object, and resumes where a connection broke. Thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "backends/transfer/objects/s3_client.h"

namespace keelson::objects {

// As ObjectStore::read(). Aborted if the object was replaced before the read could resume.
absl::Status download_object(S3Client& client, const std::string& key,
                             absl::FunctionRef<absl::Status(std::string_view)> take);

}  // namespace keelson::objects
