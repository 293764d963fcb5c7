// Writes S3 objects, large ones as multipart uploads. Thread-safe, but an Upload is not.
// Limits: https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "backends/transfer/objects/object_store.h"
#include "backends/transfer/objects/s3_client.h"

namespace keelson::objects {

// The size of all parts but the last for an object of `size` bytes: 8 MiB, or the whole number of
// MiB that needs at most 10,000 parts. InvalidArgument above S3's limit of 5 TiB.
absl::StatusOr<uint64_t> part_size_for(uint64_t size);

// One PutObject request.
absl::Status put_object(S3Client& client, const std::string& key, std::string_view bytes);

// Sends nothing before the first part is complete. An object of one part is sent by commit(), with
// put_object(). `client` outlives the upload.
absl::StatusOr<std::unique_ptr<Upload>> start_s3_upload(S3Client& client, const std::string& key,
                                                        uint64_t size);

// The AbortMultipartUpload request.
S3Request abort_request(const std::string& key, const std::string& upload_id);

}  // namespace keelson::objects
