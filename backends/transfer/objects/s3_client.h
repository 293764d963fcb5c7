// Sends signed requests to one S3 bucket.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/base/clock.h"
#include "api/base/file.h"
#include "backends/transfer/objects/aws_config.h"
#include "backends/transfer/objects/credentials.h"
#include "backends/transfer/objects/http.h"
#include "backends/transfer/objects/reply.h"
#include "backends/transfer/objects/retry.h"
#include "backends/transfer/objects/sigv4.h"

namespace keelson::objects {

struct S3Request {
  S3Request(const char* operation_name, const char* http_method, std::string object_key)
      : operation(operation_name), method(http_method), key(std::move(object_key)) {}

  const char* operation;  // S3's name for it, for errors
  const char* method;
  std::string key;  // "" addresses the bucket
  Query query;
  Headers headers;
  std::string_view body;
  std::string_view result;  // the root element of a successful response, if that is XML
  BodySink sink;
  Timeouts timeouts;
  bool creates_object = false;  // S3 rejects the encryption headers on any other request
};

struct S3ClientOptions {
  std::string bucket;
  S3Address address;
  Environment environment;  // for credentials
  uint64_t seed = 0;        // differs between processes
  ServerSideEncryption encryption = {};
};

// Thread-safe. Calls block. `files` and `clock` outlive it.
class S3Client {
 public:
  S3Client(S3ClientOptions options, std::unique_ptr<HttpTransport> transport,
           base::FileSystem& files, const base::Clock& clock);

  // Retries transient failures. An error names the operation and the object.
  Reply call(const S3Request& request);
  // Likewise with a single attempt.
  Reply call_once(const S3Request& request);

  // For callers that change the request between attempts.
  Retry start_retry() { return {*transport_, clock_, next_random()}; }
  // `status` with the operation and the object in front.
  absl::Status annotate(const S3Request& request, const absl::Status& status) const;

  uint64_t next_random() { return base::SeededRandom(next_seed_++).next(); }
  const base::Clock& clock() const { return clock_; }
  void cancel() { transport_->cancel(); }
  absl::Status check_running() const;

 private:
  Reply attempt(const S3Request& request, const std::string& payload_sha256);

  const std::string bucket_;
  const S3Address address_;
  const ServerSideEncryption encryption_;
  const std::unique_ptr<HttpTransport> transport_;
  const base::Clock& clock_;
  CredentialSource credentials_;
  std::atomic<uint64_t> next_seed_;
};

}  // namespace keelson::objects
