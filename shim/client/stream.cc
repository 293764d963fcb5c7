#include "shim/client/stream.h"

#include <optional>

namespace keelson::client {

gpr_timespec deadline_after(base::Duration timeout) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(timeout.count(), GPR_TIMESPAN));
}

grpc::Status StreamRunner::run(const Steps& steps) {
  char start_tag = 0, read_tag = 0, write_tag = 0, finish_tag = 0;
  grpc::Status status;
  std::optional<grpc::Status> cancelled;  // the result, if this side ended the call
  const auto cancel = [&](const grpc::Status& result) {
    if (!cancelled) cancelled = result;
    context_->TryCancel();
  };
  size_t written = 0;
  bool writing = false, finishing = false, finished = false;
  steps.start(&start_tag);
  while (!finished || writing) {
    void* tag = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&tag, &ok, deadline_after(timeout_)) != grpc::CompletionQueue::GOT_EVENT) {
      cancel({grpc::DEADLINE_EXCEEDED, "Deadline Exceeded"});
      continue;
    }
    if (tag == &finish_tag) finished = true;
    if (tag == &read_tag && !ok && steps.malformed())
      cancel({grpc::UNAVAILABLE, "malformed response"});
    if (tag == &read_tag && ok && !cancelled && !steps.deliver()) cancel(grpc::Status::OK);
    if (tag == &start_tag || tag == &write_tag) {
      writing = ok && !cancelled && !finishing && written < steps.writes;
      if (writing) steps.write(written++, &write_tag);
    }
    if (tag == &start_tag || tag == &read_tag) {
      finishing = !ok || cancelled.has_value();
      if (finishing) {
        steps.finish(&status, &finish_tag);
      } else {
        steps.read(&read_tag);
      }
    }
  }
  return cancelled.value_or(status);
}

}  // namespace keelson::client
