#include "backends/transfer/objects/s3_upload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/transfer/objects/path.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kDefaultPartBytes = 8 * kMiB;  // S3's minimum is 5 MiB
constexpr uint64_t kMaxParts = 10'000;
constexpr uint64_t kMaxObjectBytes = uint64_t{5} << 40;  // which keeps parts far below 5 GiB
// Metadata that tells this upload's object from another with the same key.
constexpr const char* kUploadTagHeader = "x-amz-meta-keelson-upload";
// Completing can take minutes, during which S3 sends only an occasional space.
constexpr Timeouts kCompleteTimeouts{std::chrono::seconds(60), 1, std::chrono::minutes(15)};

// Sends an object or a part, and returns its ETag.
absl::StatusOr<std::string> send_data(S3Client& client, S3Request request, std::string_view bytes) {
  request.body = bytes;
  // Object Lock requires a checksum. Many servers do not know the newer x-amz-checksum headers.
  if (std::string md5 = md5_base64(bytes); !md5.empty())
    request.headers["content-md5"] = std::move(md5);
  const Reply reply = client.call(request);
  KEELSON_RETURN_IF_ERROR(reply.status);
  // A server that is not S3, such as a web console, may answer any request with status 200.
  std::string etag = reply.http.header("etag");
  if (etag.empty()) return client.annotate(request, unexpected_response("ETag"));
  return etag;
}

class S3Upload final : public Upload {
 public:
  S3Upload(S3Client& client, std::string key, uint64_t size, uint64_t part_size)
      : client_(client),
        key_(std::move(key)),
        size_(size),
        part_size_(part_size),
        tag_(base::hex16(client.next_random())) {}

  ~S3Upload() override {
    if (upload_id_.empty()) return;
    // One short attempt: the destination is likely down, and abort_stale_uploads() follows.
    S3Request request = abort_request(key_, upload_id_);
    request.timeouts.stall = std::chrono::seconds(5);
    client_.call_once(request);
  }

  absl::Status append(std::string_view bytes) override {
    if (status_.ok()) status_ = add(bytes);
    return status_;
  }

  absl::Status commit() override {
    if (status_.ok()) status_ = finish();
    KEELSON_RETURN_IF_ERROR(status_);
    upload_id_.clear();
    status_ = already_committed(key_);
    return absl::OkStatus();
  }

 private:
  bool is_multipart() const { return size_ > part_size_; }

  absl::Status add(std::string_view bytes) {
    KEELSON_RETURN_IF_ERROR(client_.check_running());
    if (bytes.size() > size_ - appended_) {
      return wrong_upload_size(key_, size_, appended_ + bytes.size());
    }
    appended_ += bytes.size();
    while (!bytes.empty()) {
      std::string_view piece = bytes.substr(0, part_size_ - buffer_.size());
      bytes.remove_prefix(piece.size());
      // A whole part is sent from the caller's memory.
      if (piece.size() < part_size_ || !is_multipart()) {
        buffer_.reserve(std::min(size_, part_size_));
        piece = buffer_.append(piece);
      }
      if (piece.size() == part_size_ && is_multipart()) {
        KEELSON_RETURN_IF_ERROR(send_part(piece));
        buffer_.clear();
      }
    }
    return absl::OkStatus();
  }

  absl::Status finish() {
    if (appended_ != size_) return wrong_upload_size(key_, size_, appended_);
    if (!is_multipart()) return put_object(client_, key_, buffer_);
    if (!buffer_.empty()) KEELSON_RETURN_IF_ERROR(send_part(buffer_));
    return complete();
  }

  absl::Status create() {
    S3Request request("CreateMultipartUpload", "POST", key_);
    request.query["uploads"] = "";
    request.headers[kUploadTagHeader] = tag_;
    request.creates_object = true;
    request.result = "InitiateMultipartUploadResult";
    const Reply reply = client_.call(request);
    KEELSON_RETURN_IF_ERROR(reply.status);
    upload_id_ = reply.xml["UploadId"].text;
    if (upload_id_.empty()) return client_.annotate(request, unexpected_response("UploadId"));
    return absl::OkStatus();
  }

  absl::Status send_part(std::string_view bytes) {
    if (upload_id_.empty()) KEELSON_RETURN_IF_ERROR(create());
    const std::string number = std::to_string(++parts_);
    S3Request request("UploadPart", "PUT", key_);
    request.query = {{"partNumber", number}, {"uploadId", upload_id_}};
    KEELSON_ASSIGN_OR_RETURN(const std::string etag, send_data(client_, std::move(request), bytes));
    parts_xml_ += "<Part><PartNumber>" + number + "</PartNumber><ETag>" +
                  absl::StrReplaceAll(etag, {{"&", "&amp;"}, {"<", "&lt;"}}) + "</ETag></Part>";
    return absl::OkStatus();
  }

  absl::Status complete() {
    const std::string body =
        R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)" +
        parts_xml_ + "</CompleteMultipartUpload>";
    S3Request request("CompleteMultipartUpload", "POST", key_);
    request.query["uploadId"] = upload_id_;
    request.headers["content-type"] = "application/xml";
    request.body = body;
    request.result = "CompleteMultipartUploadResult";
    request.timeouts = kCompleteTimeouts;
    const Reply reply = client_.call(request);
    // An attempt whose response was lost may have completed the upload.
    if (reply.error_code == "NoSuchUpload" && object_is_ours()) return absl::OkStatus();
    return reply.status;
  }

  bool object_is_ours() {
    const Reply reply = client_.call(S3Request("HeadObject", "HEAD", key_));
    return reply.status.ok() && reply.http.header(kUploadTagHeader) == tag_ &&
           reply.http.header("content-length") == std::to_string(size_);
  }

  S3Client& client_;
  const std::string key_;
  const uint64_t size_;
  const uint64_t part_size_;
  const std::string tag_;
  std::string upload_id_;  // "" unless there is a multipart upload to complete or abort
  std::string buffer_;
  uint64_t appended_ = 0;
  int parts_ = 0;
  std::string parts_xml_;
  absl::Status status_;
};

}  // namespace

absl::StatusOr<uint64_t> part_size_for(uint64_t size) {
  if (size > kMaxObjectBytes) {
    return absl::InvalidArgumentError(std::to_string(size) +
                                      " bytes exceed S3's limit of 5 TiB for an object");
  }
  const uint64_t mebibytes = (size + kMaxParts * kMiB - 1) / (kMaxParts * kMiB);
  return std::max(kDefaultPartBytes, mebibytes * kMiB);
}

absl::Status put_object(S3Client& client, const std::string& key, std::string_view bytes) {
  S3Request request("PutObject", "PUT", key);
  request.creates_object = true;
  return send_data(client, std::move(request), bytes).status();
}

absl::StatusOr<std::unique_ptr<Upload>> start_s3_upload(S3Client& client, const std::string& key,
                                                        uint64_t size) {
  KEELSON_RETURN_IF_ERROR(client.check_running());
  KEELSON_ASSIGN_OR_RETURN(const uint64_t part_size, part_size_for(size));
  return std::make_unique<S3Upload>(client, key, size, part_size);
}

S3Request abort_request(const std::string& key, const std::string& upload_id) {
  S3Request request("AbortMultipartUpload", "DELETE", key);
  request.query["uploadId"] = upload_id;
  return request;
}

}  // namespace keelson::objects
