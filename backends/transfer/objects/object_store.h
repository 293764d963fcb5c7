// Named, immutable byte strings in a directory or an S3 bucket: the storage under backups.
//
// A path is relative to the store's root, with '/' between names. A name is not empty, "." or "..";
// other paths fail with InvalidArgument. Folders exist only through the objects in them.
// Errors name the object and the cause, and never contain a secret. ResourceExhausted means that
// the destination is full or over its quota, and nothing else.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/clock.h"

namespace keelson::objects {

struct ObjectInfo {
  std::string name;
  uint64_t size = 0;  // bytes
  friend bool operator==(const ObjectInfo&, const ObjectInfo&) = default;
};

// What is directly in one folder. Names are relative to it, have no slash and are sorted bytewise.
struct Listing {
  std::vector<ObjectInfo> objects;
  std::vector<std::string> folders;  // in a directory, also those with only unfinished uploads
};

// An object that is being written. Not thread-safe, and must not outlive its store. After a call
// has failed, all later calls fail.
class Upload {
 public:
  // Discards what was written unless commit() succeeded. What it cannot discard, because the
  // destination is down or the store is cancelled, is left to abort_stale_uploads().
  virtual ~Upload() = default;
  // InvalidArgument if the total exceeds the announced size.
  virtual absl::Status append(std::string_view bytes) = 0;
  // Makes the object visible and durable, like put(). InvalidArgument if bytes are missing.
  virtual absl::Status commit() = 0;
};

// Thread-safe, and several processes may use the same destination. Calls block. On S3 they retry
// transient failures and give up on a stalled connection; in a directory they take as long as the
// file system does.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Creates or replaces an object atomically and durably. After an error, the path holds either
  // what it held before or all of `bytes`.
  virtual absl::Status put(const std::string& path, std::string_view bytes) = 0;

  // Starts an object of exactly `size` bytes, which is invisible until it is committed. Buffers at
  // most one S3 part: 8 MiB, or a 10,000th of `size` if that is more.
  virtual absl::StatusOr<std::unique_ptr<Upload>> upload(const std::string& path,
                                                         uint64_t size) = 0;

  // Passes one version of the object to `take`, in order, on the calling thread, and never repeats
  // bytes. A chunk is not empty and is valid only during the call. An error from `take` ends the
  // read and is returned unchanged. Otherwise NotFound means that this object does not exist; no
  // other call returns that code.
  virtual absl::Status read(const std::string& path,
                            absl::FunctionRef<absl::Status(std::string_view chunk)> take) = 0;

  // "" is the root. A folder that does not exist is empty. Leaves out what cannot be an object,
  // such as a FIFO, a broken link or an invalid name. What may not be read is listed, and reading
  // or listing it gives PermissionDenied; if even its kind is hidden, it is listed both as a folder
  // and as an empty object.
  virtual absl::StatusOr<Listing> list(const std::string& folder) = 0;

  // OK if the object does not exist. In a versioned bucket it frees no space. PermissionDenied if
  // the server's retention protects the object.
  virtual absl::Status remove(const std::string& path) = 0;

  // Discards the multipart uploads and temporary files, at any depth below `folder`, that were
  // started at least `age` ago, as a killed process leaves them. One that still runs then fails.
  // Follows no links, and leaves what it is not permitted to discard, which is someone else's.
  virtual absl::Status abort_stale_uploads(const std::string& folder, base::Duration age) = 0;

  // Makes running and later calls, also of uploads, fail promptly with Cancelled. For shutdown.
  virtual void cancel() = 0;
};

}  // namespace keelson::objects
