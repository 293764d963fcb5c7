// Opens the object store that a URL names: a path, file:///PATH, or
// s3://BUCKET/PREFIX?PARAMETERS. See docs/operating/backup.md.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/base/runtime.h"
#include "backends/transfer/objects/environment.h"
#include "backends/transfer/objects/object_store.h"

namespace keelson::objects {

// Checks the syntax only, without I/O. The InvalidArgument error does not repeat the URL, which may
// hold a secret by mistake. Thread-safe.
absl::Status check_url(std::string_view url);

// Does no network I/O and creates nothing, so it succeeds while the destination is down or the
// credentials are not there yet. Takes one seed from `runtime.random` on the calling thread. The
// store keeps using the runtime's clock and file system. InvalidArgument for a malformed URL, or a
// malformed setting in the AWS configuration.
absl::StatusOr<std::unique_ptr<ObjectStore>> open_store(const std::string& url,
                                                        const base::Runtime& runtime,
                                                        Environment environment);

}  // namespace keelson::objects
