#include "backends/transfer/objects/curl_transport.h"

#include <curl/curl.h>

#include <atomic>
#include <cstdlib>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/base/mutex.h"
#include "api/base/status.h"
#include "backends/transfer/objects/path.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

constexpr long kConnectTimeoutMs = 10'000;
constexpr long kCurlBufferBytes = 256 << 10;
constexpr long kCaCacheSeconds = 600;
constexpr int kPollMs = 250;
// A page of 1,000 keys of 1,024 bytes, each percent-encoded, has about 3 MiB.
constexpr size_t kMaxBodyBytes = 16 << 20;
constexpr size_t kMaxHeaderBytes = 256 << 10;

// The multi handle keeps connections open between requests and can be woken by cancel().
struct CurlHandles {
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi{curl_multi_init(),
                                                              &curl_multi_cleanup};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy{curl_easy_init(), &curl_easy_cleanup};
};

// One request and its response.
class Transfer {
 public:
  Transfer(CurlHandles& handles, const HttpRequest& request, const base::Clock& clock)
      : multi_(handles.multi.get()), easy_(handles.easy.get()), request_(request), clock_(clock) {}
  ~Transfer() {
    curl_multi_remove_handle(multi_, easy_);
    curl_easy_reset(easy_);
    curl_slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  absl::StatusOr<HttpResponse> run(const CurlOptions& options, const std::atomic<bool>& cancelled) {
    set_connection_options(options);
    set_request_options();
    progress_time_ = clock_.now();
    CURLMcode code = curl_multi_add_handle(multi_, easy_);
    while (code == CURLM_OK) {
      if (cancelled) return store_cancelled();
      int count = 0;
      code = curl_multi_perform(multi_, &count);
      if (const CURLMsg* done = curl_multi_info_read(multi_, &count)) {
        KEELSON_RETURN_IF_ERROR(callback_error_);
        if (done->data.result != CURLE_OK) return failure(done->data.result);
        return std::move(response_);
      }
      KEELSON_RETURN_IF_ERROR(check_progress());
      if (code == CURLM_OK) code = curl_multi_poll(multi_, nullptr, 0, kPollMs, nullptr);
    }
    return absl::UnavailableError(curl_multi_strerror(code));
  }

 private:
  void set_connection_options(const CurlOptions& options) {
    curl_easy_setopt(easy_, CURLOPT_NOSIGNAL, 1L);
    // Otherwise ending a transfer waits for a name lookup that is still running.
    curl_easy_setopt(easy_, CURLOPT_QUICK_EXIT, 1L);
    curl_easy_setopt(easy_, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(easy_, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    curl_easy_setopt(easy_, CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    curl_easy_setopt(easy_, CURLOPT_CONNECTTIMEOUT_MS, kConnectTimeoutMs);
    curl_easy_setopt(easy_, CURLOPT_BUFFERSIZE, kCurlBufferBytes);
    curl_easy_setopt(easy_, CURLOPT_UPLOAD_BUFFERSIZE, kCurlBufferBytes);
    if (!options.ca_file.empty()) curl_easy_setopt(easy_, CURLOPT_CAINFO, options.ca_file.c_str());
    // With a folder of certificates besides the file, libcurl parses the file for every connection.
    curl_easy_setopt(easy_, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    curl_easy_setopt(easy_, CURLOPT_CA_CACHE_TIMEOUT, kCaCacheSeconds);
    proxy_ = request_.url.starts_with("https:") ? options.https_proxy : options.http_proxy;
    if (request_.direct) proxy_.clear();
    const std::string direct =
        options.no_proxy == "*" ? "*" : "localhost,127.0.0.0/8,::1," + options.no_proxy;
    curl_easy_setopt(easy_, CURLOPT_PROXY, proxy_.c_str());
    curl_easy_setopt(easy_, CURLOPT_NOPROXY, direct.c_str());
    curl_easy_setopt(easy_, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  }

  void set_request_options() {
    curl_easy_setopt(easy_, CURLOPT_URL, request_.url.c_str());
    curl_easy_setopt(easy_, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(easy_, CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    curl_easy_setopt(easy_, CURLOPT_USERAGENT, "keelson");
    if (request_.method == "HEAD") curl_easy_setopt(easy_, CURLOPT_NOBODY, 1L);
    if (request_.method == "PUT" || request_.method == "POST") {
      const std::string_view body = request_.body;
      curl_easy_setopt(easy_, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
      // Given a null pointer, libcurl would read the body from standard input.
      curl_easy_setopt(easy_, CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());
    }
    for (const auto& [name, value] : request_.headers) {
      headers_ = curl_slist_append(headers_, (name + ": " + value).c_str());
      KEELSON_CHECK(headers_ != nullptr, "out of memory");
    }
    curl_easy_setopt(easy_, CURLOPT_HTTPHEADER, headers_);
    const auto total = std::chrono::ceil<std::chrono::milliseconds>(request_.timeouts.total);
    curl_easy_setopt(easy_, CURLOPT_TIMEOUT_MS, static_cast<long>(total.count()));
    curl_easy_setopt(easy_, CURLOPT_ERRORBUFFER, error_text_);
    curl_easy_setopt(easy_, CURLOPT_HEADERFUNCTION, &callback<&Transfer::on_header>);
    curl_easy_setopt(easy_, CURLOPT_HEADERDATA, this);
    curl_easy_setopt(easy_, CURLOPT_WRITEFUNCTION, &callback<&Transfer::on_body>);
    curl_easy_setopt(easy_, CURLOPT_WRITEDATA, this);
  }

  template <absl::Status (Transfer::*kHandler)(std::string_view)>
  static size_t callback(char* data, size_t, size_t size, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    if (size > 0 && transfer.callback_error_.ok()) {
      transfer.callback_error_ = (transfer.*kHandler)({data, size});
    }
    return transfer.callback_error_.ok() ? size : 0;
  }

  absl::Status on_header(std::string_view line) {
    header_bytes_ += line.size();
    if (header_bytes_ > kMaxHeaderBytes) return too_large("headers");
    if (line.starts_with("HTTP/")) {  // again after "100 Continue"
      response_.headers.clear();
      response_.status = parse_number<int>(cut(line, ' ').second.substr(0, 3)).value_or(0);
    } else if (const auto [name, value] = cut(line, ':'); !value.empty()) {
      response_.headers[absl::AsciiStrToLower(std::string(name))] = trim(value);
    }
    return absl::OkStatus();
  }

  absl::Status on_body(std::string_view chunk) {
    if (request_.sink && response_.succeeded()) {
      const base::MonotonicTime before = clock_.now();
      absl::Status status = request_.sink(response_, chunk);
      progress_time_ = progress_time_ + (clock_.now() - before);
      return status;
    }
    if (response_.body.size() + chunk.size() > kMaxBodyBytes) return too_large("body");
    response_.body += chunk;
    return absl::OkStatus();
  }

  static absl::Status too_large(const std::string& part) {
    return absl::FailedPreconditionError("too many bytes in the response's " + part +
                                         "; check the endpoint");
  }

  absl::Status check_progress() {
    curl_off_t sent = 0, received = 0;
    curl_easy_getinfo(easy_, CURLINFO_SIZE_UPLOAD_T, &sent);
    curl_easy_getinfo(easy_, CURLINFO_SIZE_DOWNLOAD_T, &received);
    const base::MonotonicTime now = clock_.now();
    // The counts start again if libcurl finds a reused connection closed and opens another.
    if (std::abs(sent + received - progress_bytes_) >= request_.timeouts.min_bytes) {
      progress_bytes_ = sent + received;
      progress_time_ = now;
    }
    if (now - progress_time_ < request_.timeouts.stall) return absl::OkStatus();
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(request_.timeouts.stall);
    return absl::UnavailableError("the connection stalled for " + std::to_string(seconds.count()) +
                                  " s");
  }

  absl::Status failure(CURLcode code) const {
    std::string text = error_text_;
    // The proxy's URL may contain a password.
    if (!proxy_.empty()) text = absl::StrReplaceAll(text, {{proxy_, "[proxy]"}});
    if (text.empty()) text = curl_easy_strerror(code);
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      return absl::FailedPreconditionError(
          text +
          "; check the endpoint's host name, and set AWS_CA_BUNDLE to the PEM file of the "
          "authority that signed its certificate");
    }
    return absl::UnavailableError(text);
  }

  CURLM* const multi_;
  CURL* const easy_;
  const HttpRequest& request_;
  const base::Clock& clock_;
  curl_slist* headers_ = nullptr;
  std::string proxy_;
  char error_text_[CURL_ERROR_SIZE] = {};
  HttpResponse response_;
  size_t header_bytes_ = 0;
  absl::Status callback_error_;
  base::MonotonicTime progress_time_;
  curl_off_t progress_bytes_ = 0;
};

class CurlTransport final : public HttpTransport {
 public:
  CurlTransport(CurlOptions options, const base::Clock& clock)
      : options_(std::move(options)), clock_(clock) {}

  absl::StatusOr<HttpResponse> send(const HttpRequest& request) override {
    KEELSON_ASSIGN_OR_RETURN(CurlHandles* const handles, acquire());
    absl::StatusOr<HttpResponse> response =
        Transfer(*handles, request, clock_).run(options_, cancelled_);
    const base::Lock lock(mutex_);
    idle_.push_back(handles);
    return response;
  }

  void pause(base::Duration duration) override {
    base::Lock lock(mutex_);
    lock.wait_for(wake_, duration, [this] { return cancelled(); });
  }

  void cancel() override {
    const base::Lock lock(mutex_);
    cancelled_ = true;
    wake_.notify_all();
    for (const auto& handles : all_) curl_multi_wakeup(handles->multi.get());
  }

  bool cancelled() const override { return cancelled_; }

 private:
  absl::StatusOr<CurlHandles*> acquire() {
    static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
    if (initialized != CURLE_OK) return absl::InternalError(curl_easy_strerror(initialized));
    const base::Lock lock(mutex_);
    if (!idle_.empty()) {
      CurlHandles* const handles = idle_.back();
      idle_.pop_back();
      return handles;
    }
    auto handles = std::make_unique<CurlHandles>();
    if (!handles->multi || !handles->easy) return absl::UnavailableError("cannot start libcurl");
    return all_.emplace_back(std::move(handles)).get();
  }

  const CurlOptions options_;
  const base::Clock& clock_;
  std::atomic<bool> cancelled_{false};
  base::Mutex mutex_;
  std::condition_variable wake_;
  // As many as there have been concurrent requests.
  std::vector<std::unique_ptr<CurlHandles>> all_ ABSL_GUARDED_BY(mutex_);
  std::vector<CurlHandles*> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::unique_ptr<HttpTransport> make_curl_transport(CurlOptions options, const base::Clock& clock) {
  return std::make_unique<CurlTransport>(std::move(options), clock);
}

}  // namespace keelson::objects
