// Blocking streaming calls on gRPC's asynchronous API. The synchronous API cannot time out a single
// read, and cannot write and read on one thread without the risk of a flow-control deadlock.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>

#include <cstdint>
#include <functional>
#include <span>

#include "api/base/clock.h"

namespace keelson::client {

// On gRPC's monotonic clock.
gpr_timespec deadline_after(base::Duration timeout);

template <class Response>
concept HasHeader = requires(Response response) {
  response.header();
};

// Drives one call, which was prepared with `context` and queue(), on the calling thread.
class StreamRunner {
 public:
  // The call fails with DEADLINE_EXCEEDED if it makes no progress for `timeout`.
  StreamRunner(grpc::ClientContext* context, base::Duration timeout)
      : context_(context), timeout_(timeout) {}

  grpc::CompletionQueue* queue() { return &queue_; }

  // Reads until the stream ends. If `on_response` returns false, cancels the call and returns OK.
  template <class Response, class OnResponse>
  grpc::Status read(grpc::ClientAsyncReader<Response>& stream, const OnResponse& on_response) {
    Response response;
    return run(steps_of(stream, response, on_response));
  }

  // Likewise, while it sends `requests` and then half-closes the stream.
  template <class Request, class Response, class OnResponse>
  grpc::Status exchange(grpc::ClientAsyncReaderWriter<Request, Response>& stream,
                        std::span<const Request> requests, const OnResponse& on_response) {
    Response response;
    Steps steps = steps_of(stream, response, on_response);
    steps.writes = requests.size() + 1;
    steps.write = [&](size_t i, void* tag) {
      if (i == requests.size()) return stream.WritesDone(tag);
      stream.Write(requests[i], tag);
    };
    return run(steps);
  }

 private:
  // The operations of a stream, without its message types.
  struct Steps {
    std::function<void(void*tag)> start, read;
    std::function<bool()> deliver;
    std::function<bool()> malformed;  // after a failed read
    std::function<void(grpc::Status*, void* tag)> finish;
    std::function<void(size_t index, void* tag)> write;
    size_t writes = 0;
  };

  template <class Stream, class Response, class OnResponse>
  static Steps steps_of(Stream& stream, Response& response, const OnResponse& on_response) {
    Steps steps;
    steps.start = [&](void* tag) { stream.StartCall(tag); };
    // A read fails alike at the end of the stream and on a message that does not parse. Only
    // parsing clears the response, so a marker in etcd's response header tells them apart.
    steps.read = [&](void* tag) {
      if constexpr (HasHeader<Response>) response.mutable_header()->set_revision(INT64_MIN);
      stream.Read(&response, tag);
    };
    steps.malformed = [&] {
      if constexpr (HasHeader<Response>) return response.header().revision() != INT64_MIN;
      return false;
    };
    steps.deliver = [&] { return on_response(response); };
    steps.finish = [&](grpc::Status* status, void* tag) { stream.Finish(status, tag); };
    return steps;
  }

  grpc::Status run(const Steps& steps);

  grpc::ClientContext* const context_;
  const base::Duration timeout_;
  grpc::CompletionQueue queue_;
};

}  // namespace keelson::client
