// Parses one large JSON request on an executor, so that it does not delay the other connections of
// its I/O thread.
#pragma once

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/executor.h"
#include "shim/transport/io/inbox.h"

namespace keelson::gateway {

// Lives on the thread of its inbox. Destroying it cancels the job without waiting, and frees the
// JSON unless a thread has begun with it.
class ParseJob {
 public:
  // Gets the result of parse_json(), or Unavailable if the executor has stopped. It runs on the
  // thread of the inbox, never inside the constructor, and may destroy the job.
  using Done = std::function<void(absl::StatusOr<std::string>)>;

  ParseJob(base::Executor& executor, std::shared_ptr<transport::Inbox> inbox,
           const google::protobuf::Descriptor& type, std::string json, Done done);
  ~ParseJob();
  ParseJob(const ParseJob&) = delete;
  ParseJob& operator=(const ParseJob&) = delete;

  size_t json_bytes() const { return json_bytes_; }

 private:
  struct Shared;

  const size_t json_bytes_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace keelson::gateway
