#include "backends/transfer/objects/s3_download.h"

#include <algorithm>
#include <optional>

#include "api/base/status.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

class Download {
 public:
  Download(S3Client& client, const std::string& key,
           absl::FunctionRef<absl::Status(std::string_view)> take)
      : client_(client), request_("GetObject", "GET", key), take_(take) {
    request_.sink = [this](const HttpResponse& head, std::string_view chunk) {
      return receive(head, chunk);
    };
  }

  absl::Status run() {
    Retry retry = client_.start_retry();
    while (true) {
      const uint64_t before = delivered_;
      absl::Status status = attempt();
      KEELSON_RETURN_IF_ERROR(take_error_);
      if (delivered_ > before) retry.reset();
      // Without an ETag, the rest could come from another version of the object.
      const bool resumable = delivered_ == 0 || !etag_.empty();
      if (!resumable || !retry.again(status)) return status;
    }
  }

 private:
  absl::Status attempt() {
    if (delivered_ > 0) {
      request_.headers = {{"range", "bytes=" + std::to_string(delivered_) + "-"},
                          {"if-match", etag_}};
    }
    position_.reset();
    const Reply reply = client_.call_once(request_);
    if (reply.error_code == "NoSuchKey") return absl::NotFoundError(reply.status.message());
    if (size_ == delivered_) return absl::OkStatus();
    if (reply.status.ok() && size_) {
      return client_.annotate(request_, absl::UnavailableError("the response ended early"));
    }
    return reply.status;
  }

  // The offset in the object at which the response's body starts.
  absl::StatusOr<uint64_t> start_of(const HttpResponse& head) {
    if (delivered_ == 0) {
      etag_ = head.header("etag");
      size_ = parse_number<uint64_t>(head.header("content-length"));
    } else if (head.header("etag") != etag_) {
      return absl::AbortedError("the object was replaced while it was read");
    }
    if (head.status != 206) return 0;  // also from a server that ignores the range
    if (!head.header("content-range").starts_with("bytes " + std::to_string(delivered_) + "-")) {
      return unexpected_response("Content-Range");
    }
    return delivered_;
  }

  absl::Status receive(const HttpResponse& head, std::string_view chunk) {
    KEELSON_RETURN_IF_ERROR(client_.check_running());
    if (!position_) {
      KEELSON_ASSIGN_OR_RETURN(position_, start_of(head));
    }
    const uint64_t repeated = std::min<uint64_t>(delivered_ - *position_, chunk.size());
    *position_ += chunk.size();
    chunk.remove_prefix(repeated);
    if (chunk.empty()) return absl::OkStatus();
    delivered_ += chunk.size();
    take_error_ = take_(chunk);
    return take_error_;
  }

  S3Client& client_;
  S3Request request_;
  const absl::FunctionRef<absl::Status(std::string_view)> take_;
  absl::Status take_error_;
  std::string etag_;
  std::optional<uint64_t> size_;
  uint64_t delivered_ = 0;            // bytes passed to take_
  std::optional<uint64_t> position_;  // in the object, of this response's next byte
};

}  // namespace

absl::Status download_object(S3Client& client, const std::string& key,
                             absl::FunctionRef<absl::Status(std::string_view)> take) {
  return Download(client, key, take).run();
}

}  // namespace keelson::objects
