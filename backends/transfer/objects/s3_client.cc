#include "backends/transfer/objects/s3_client.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "api/base/status.h"
#include "backends/transfer/objects/path.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

S3Client::S3Client(S3ClientOptions options, std::unique_ptr<HttpTransport> transport,
                   base::FileSystem& files, const base::Clock& clock)
    : bucket_(std::move(options.bucket)),
      address_(std::move(options.address)),
      encryption_(std::move(options.encryption)),
      transport_(std::move(transport)),
      clock_(clock),
      credentials_(std::move(options.environment), files, clock, *transport_, address_.sts),
      next_seed_(options.seed) {}

Reply S3Client::call(const S3Request& request) {
  const std::string payload_sha256 = sha256_hex(request.body);
  Retry retry = start_retry();
  Reply reply = attempt(request, payload_sha256);
  while (retry.again(reply.status)) reply = attempt(request, payload_sha256);
  reply.status = annotate(request, reply.status);
  return reply;
}

Reply S3Client::call_once(const S3Request& request) {
  Reply reply = attempt(request, sha256_hex(request.body));
  reply.status = annotate(request, reply.status);
  return reply;
}

absl::Status S3Client::annotate(const S3Request& request, const absl::Status& status) const {
  if (status.ok()) return status;
  const auto prefix = request.query.find("prefix");
  const std::string& key = prefix == request.query.end() ? request.key : prefix->second;
  const std::string shown = absl::Utf8SafeCHexEscape(key);  // it may come from a listing
  return base::with_context(std::string(request.operation) + " s3://" + bucket_ + "/" + shown,
                            status);
}

absl::Status S3Client::check_running() const {
  return transport_->cancelled() ? store_cancelled() : absl::OkStatus();
}

Reply S3Client::attempt(const S3Request& request, const std::string& payload_sha256) {
  if (transport_->cancelled()) return Reply::failure(store_cancelled());
  const absl::StatusOr<Credentials> credentials = credentials_.get();
  if (!credentials.ok()) return Reply::failure(credentials.status());

  const Endpoint& bucket = address_.bucket;
  RequestToSign plain{request.method, bucket.path, encode_query(request.query), request.headers,
                      payload_sha256};
  if (!request.key.empty() || plain.path.empty()) {
    plain.path += "/" + percent_encode(request.key, kPlainInPath);
  }
  plain.headers["host"] = bucket.host;
  if (request.creates_object && !encryption_.algorithm.empty()) {
    plain.headers["x-amz-server-side-encryption"] = encryption_.algorithm;
  }
  if (request.creates_object && !encryption_.kms_key_id.empty()) {
    plain.headers["x-amz-server-side-encryption-aws-kms-key-id"] = encryption_.kms_key_id;
  }
  // Without it libcurl would declare a form, which S3 rejects.
  if (plain.method == "PUT" || plain.method == "POST") {
    plain.headers.emplace("content-type", "application/octet-stream");
  }
  const HttpRequest http{plain.method,
                         bucket.scheme + "://" + bucket.host + plain.path +
                             (plain.query.empty() ? "" : "?") + plain.query,
                         sign(plain, *credentials, address_.region, clock_.wall()),
                         request.body,
                         request.sink,
                         request.timeouts};
  Reply reply = read_reply(transport_->send(http), request.result,
                           {credentials->secret_access_key, credentials->session_token});
  // A session can end before its time, or by a clock other than ours; the retry gets a new one.
  if (absl::IsUnauthenticated(reply.status) && credentials_.forget_session() &&
      reply.error_code == "ExpiredToken") {
    reply.status = absl::UnavailableError(reply.status.message());
  }
  if (request.creates_object && reply.error_code == "AccessDenied") {
    reply.status = {
        reply.status.code(),
        base::error_text(reply.status) +
            ", and whether the bucket's policy requires sse= or sse-kms-key-id= in the URL"};
  }
  return reply;
}

}  // namespace keelson::objects
