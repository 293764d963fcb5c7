#include "shim/gateway/parse_job.h"

#include <optional>
#include <utility>

#include "api/base/mutex.h"
#include "api/model/job_error.h"
#include "shim/gateway/json_parser.h"

namespace keelson::gateway {

struct ParseJob::Shared final : transport::InboxItem {
  Shared(std::string text, Done callback) : json(std::move(text)), done(std::move(callback)) {}

  // Null for the later of the executor and the destructor.
  std::optional<std::string> take_json() {
    const base::Lock lock(mutex);
    return std::exchange(json, std::nullopt);
  }
  void deliver() override {
    if (const Done callback = std::exchange(done, nullptr)) callback(std::move(result));
  }

  base::Mutex mutex;
  std::optional<std::string> json ABSL_GUARDED_BY(mutex);
  absl::StatusOr<std::string> result;  // set before this enters the inbox
  Done done;                           // only for the thread of the inbox
};

ParseJob::ParseJob(base::Executor& executor, std::shared_ptr<transport::Inbox> inbox,
                   const google::protobuf::Descriptor& type, std::string json, Done done)
    : json_bytes_(json.size()),
      shared_(std::make_shared<Shared>(std::move(json), std::move(done))) {
  executor.post([shared = shared_, inbox = std::move(inbox), &type](base::JobStatus status) {
    const std::optional<std::string> text = shared->take_json();
    if (!text) return;
    shared->result = status == base::JobStatus::kRun
                         ? parse_json(type, *text)
                         : absl::UnavailableError(std::string(text_of(model::error_of(status))));
    inbox->push(shared);
  });
}

ParseJob::~ParseJob() {
  shared_->done = nullptr;
  shared_->take_json();
}

}  // namespace keelson::gateway
