#include "backends/transfer/objects/s3_store.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/status.h"
#include "backends/transfer/objects/path.h"
#include "backends/transfer/objects/s3_download.h"
#include "backends/transfer/objects/s3_upload.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

// Above this, put() uses a multipart upload, so that a retry repeats only one part.
constexpr size_t kMaxSinglePutBytes = 64 << 20;

// A key or prefix in a page of a listing. Some servers ignore encoding-type=url, so the page says
// whether it is encoded. S3 then writes a space as '+'.
std::string listed_key(const XmlElement& page, const XmlElement& key) {
  if (page["EncodingType"].text != "url") return key.text;
  return percent_decode(absl::StrReplaceAll(key.text, {{"+", " "}})).value_or(key.text);
}

absl::Status add_listed(const std::string& prefix, const XmlElement& page, Listing& listing) {
  for (const XmlElement& entry : page.children) {
    const bool folder = entry.name == "CommonPrefixes";
    if (!folder && entry.name != "Contents") continue;
    const char* const field = folder ? "Prefix" : "Key";
    const std::string key = listed_key(page, entry[field]);
    if (!key.starts_with(prefix)) return unexpected_response(field);  // callers delete what we list
    std::string name = key.substr(prefix.size());
    if (folder && name.ends_with('/')) name.pop_back();
    // Skips what no path can name, such as the empty object that consoles create for a folder.
    if (name.find('/') != std::string::npos || !check_path(name).ok()) continue;
    if (folder) {
      listing.folders.push_back(std::move(name));
      continue;
    }
    const std::optional<uint64_t> size = parse_number<uint64_t>(entry["Size"].text);
    if (!size) return unexpected_response("Size");
    listing.objects.push_back({std::move(name), *size});
  }
  return absl::OkStatus();
}

// S3 sorts "a/" after "a-b/", and some servers repeat a folder on the next page.
void sort_listing(Listing& listing) {
  auto& [objects, folders] = listing;
  std::ranges::sort(objects, {}, &ObjectInfo::name);
  const auto same_name = [](const ObjectInfo& a, const ObjectInfo& b) { return a.name == b.name; };
  objects.erase(std::unique(objects.begin(), objects.end(), same_name), objects.end());
  std::ranges::sort(folders);
  folders.erase(std::unique(folders.begin(), folders.end()), folders.end());
}

class S3Store final : public ObjectStore {
 public:
  S3Store(std::unique_ptr<S3Client> client, std::string prefix)
      : client_(std::move(client)), prefix_(std::move(prefix)) {}

  absl::Status put(const std::string& path, std::string_view bytes) override {
    KEELSON_RETURN_IF_ERROR(check_path(path));
    if (bytes.size() <= kMaxSinglePutBytes) return put_object(*client_, key_of(path), bytes);
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Upload> parts, upload(path, bytes.size()));
    KEELSON_RETURN_IF_ERROR(parts->append(bytes));
    return parts->commit();
  }

  absl::StatusOr<std::unique_ptr<Upload>> upload(const std::string& path, uint64_t size) override {
    KEELSON_RETURN_IF_ERROR(check_path(path));
    return start_s3_upload(*client_, key_of(path), size);
  }

  absl::Status read(const std::string& path,
                    absl::FunctionRef<absl::Status(std::string_view)> take) override {
    KEELSON_RETURN_IF_ERROR(check_path(path));
    return download_object(*client_, key_of(path), take);
  }

  absl::StatusOr<Listing> list(const std::string& folder) override {
    KEELSON_RETURN_IF_ERROR(check_folder(folder));
    const std::string prefix = prefix_of(folder);
    S3Request request("ListObjectsV2", "GET", "");
    request.query = {{"list-type", "2"}, {"prefix", prefix}, {"delimiter", "/"}};
    request.result = "ListBucketResult";
    Listing listing;
    KEELSON_RETURN_IF_ERROR(for_each_page(request, [&](const XmlElement& page, Query& next) {
      next["continuation-token"] = page["NextContinuationToken"].text;
      return add_listed(prefix, page, listing);
    }));
    sort_listing(listing);
    return listing;
  }

  absl::Status remove(const std::string& path) override {
    KEELSON_RETURN_IF_ERROR(check_path(path));
    const Reply reply = client_->call(S3Request("DeleteObject", "DELETE", key_of(path)));
    return reply.error_code == "NoSuchKey" ? absl::OkStatus() : reply.status;
  }

  absl::Status abort_stale_uploads(const std::string& folder, base::Duration age) override {
    KEELSON_RETURN_IF_ERROR(check_folder(folder));
    KEELSON_ASSIGN_OR_RETURN(const auto stale, stale_uploads(prefix_of(folder), age));
    for (const auto& [key, id] : stale) {
      const Reply reply = client_->call(abort_request(key, id));
      if (reply.error_code == "NoSuchUpload" || absl::IsPermissionDenied(reply.status)) continue;
      KEELSON_RETURN_IF_ERROR(reply.status);
    }
    return absl::OkStatus();
  }

  void cancel() override { client_->cancel(); }

 private:
  using UploadIds = std::set<std::pair<std::string, std::string>>;  // key and upload ID

  std::string key_of(const std::string& path) const { return join_path(prefix_, path); }
  std::string prefix_of(const std::string& folder) const {
    const std::string key = key_of(folder);
    return key.empty() ? key : key + "/";
  }

  // `visit` reads a page and sets the parameters that ask for the next one.
  absl::Status for_each_page(S3Request request,
                             absl::FunctionRef<absl::Status(const XmlElement&, Query&)> visit) {
    request.query["encoding-type"] = "url";
    for (std::set<Query> asked; asked.insert(request.query).second;) {
      const Reply reply = client_->call(request);
      KEELSON_RETURN_IF_ERROR(reply.status);
      KEELSON_RETURN_IF_ERROR(client_->annotate(request, visit(reply.xml, request.query)));
      if (reply.xml["IsTruncated"].text != "true") return absl::OkStatus();
    }
    return client_->annotate(request, unexpected_response("marker for the next page"));
  }

  // For servers such as SeaweedFS, whose listing does not say when an upload began.
  std::optional<base::WallTime> time_of_first_part(const std::string& key, const std::string& id) {
    S3Request request("ListParts", "GET", key);
    request.query = {{"uploadId", id}, {"max-parts", "1"}};
    return client_->call_once(request).xml["Part"]["LastModified"].as_time();
  }

  absl::StatusOr<UploadIds> stale_uploads(const std::string& prefix, base::Duration age) {
    S3Request request("ListMultipartUploads", "GET", "");
    request.query = {{"uploads", ""}, {"prefix", prefix}};
    request.result = "ListMultipartUploadsResult";
    const base::WallTime now = client_->clock().wall();
    UploadIds stale;
    const auto visit = [&](const XmlElement& page, Query& next) -> absl::Status {
      for (const XmlElement& upload : page.children) {
        if (upload.name != "Upload") continue;
        std::string key = listed_key(page, upload["Key"]);
        const std::string& id = upload["UploadId"].text;
        // Without an ID, the request to abort would delete the object.
        if (!key.starts_with(prefix) || !check_path(key).ok() || id.empty()) continue;
        std::optional<base::WallTime> started = upload["Initiated"].as_time();
        if (!started) started = time_of_first_part(key, id);
        // An upload of unknown age may still be running.
        const base::Duration elapsed = now.since_epoch - started.value_or(now).since_epoch;
        if (std::max(elapsed, base::Duration(0)) >= age) stale.emplace(std::move(key), id);
      }
      next["key-marker"] = listed_key(page, page["NextKeyMarker"]);
      next["upload-id-marker"] = page["NextUploadIdMarker"].text;
      return absl::OkStatus();
    };
    KEELSON_RETURN_IF_ERROR(for_each_page(request, visit));
    return stale;
  }

  const std::unique_ptr<S3Client> client_;
  const std::string prefix_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_s3_store(std::unique_ptr<S3Client> client, std::string prefix) {
  return std::make_unique<S3Store>(std::move(client), std::move(prefix));
}

}  // namespace keelson::objects
