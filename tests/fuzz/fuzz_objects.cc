// The object store's input: its URL, the AWS config files, and the responses of S3 and STS, which
// come from a script in memory. The first byte selects an ObjectsInput.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/transfer/objects/path.h"
#include "backends/transfer/objects/s3_store.h"
#include "tests/fuzz/objects_input.h"
#include "tests/support/manual_clock.h"
#include "tests/support/sim_disk.h"

namespace keelson::objects {
namespace {

using fuzz::ObjectsInput;

class ScriptedTransport final : public HttpTransport {
 public:
  explicit ScriptedTransport(std::string_view script) : script_(script) {}

  absl::StatusOr<HttpResponse> send(const HttpRequest& request) override {
    KEELSON_CHECK(std::ranges::all_of(request.url, absl::ascii_isgraph), "the URL is encoded");
    if (request.method == "DELETE" && request.url.find('?') != std::string::npos)
      KEELSON_CHECK(!request.url.ends_with("uploadId="), "this would delete the object");
    for (const auto& [name, value] : request.headers)
      KEELSON_CHECK(value.find('\n') == std::string::npos, "a value starts no other header");
    // Each request is signed, which is slow.
    if (script_.empty() || ++requests_ > 12) return absl::AbortedError("the script has ended");
    const auto [text, rest] = cut(script_, fuzz::kEndOfResponse);
    script_ = rest;
    HttpResponse response = parse(text);
    if (response.status == 0) return absl::UnavailableError("the connection was lost");
    if (request.sink && response.succeeded() && !response.body.empty()) {
      const std::string body = std::exchange(response.body, {});
      KEELSON_RETURN_IF_ERROR(request.sink(response, body));
    }
    return response;
  }
  void pause(base::Duration) override {}
  void cancel() override {}
  bool cancelled() const override { return false; }

 private:
  static HttpResponse parse(std::string_view text) {
    const auto next_line = [&] {
      const auto [line, rest] = cut(text, '\n');
      text = rest;
      return line;
    };
    HttpResponse response;
    response.status = parse_number<int>(next_line().substr(0, 3)).value_or(0);
    for (std::string_view line = next_line(); !line.empty(); line = next_line())
      response.headers.emplace(cut(line, ':'));
    response.body = text;
    return response;
  }

  std::string_view script_;
  int requests_ = 0;
};

Environment environment_of(Headers variables) {
  return [variables = std::move(variables)](const std::string& name) {
    const auto found = variables.find(name);
    return found == variables.end() ? "" : found->second;
  };
}

void write_file(base::FileSystem& files, const std::string& path, std::string_view bytes) {
  const auto file = files.open(path, base::OpenMode::kCreate, 0600);
  KEELSON_CHECK(file.ok() && (*file)->write_at(0, bytes).ok(), "the simulated disk works");
}

void check_endpoint(const Endpoint& endpoint) {
  const std::string url = endpoint.scheme + "://" + endpoint.host + endpoint.path;
  KEELSON_CHECK(parse_endpoint(url).ok(), "requests go to a well-formed URL");
}

// The first line is the URL, and the rest is both the config file and the credentials file.
void configure(std::string_view input) {
  const auto [text, file] = cut(input, '\n');
  KEELSON_CHECK(percent_decode(percent_encode(text)) == text, "decoding undoes encoding");
  const absl::StatusOr<StoreUrl> url = parse_store_url(text);
  const S3Url* s3 = url.ok() ? std::get_if<S3Url>(&*url) : nullptr;
  if (s3 == nullptr) return;
  tests::SimDisk disk(1);
  write_file(disk, "/aws", file);
  const Environment environment = environment_of(
      {{"HOME", "/"}, {"AWS_CONFIG_FILE", "/aws"}, {"AWS_SHARED_CREDENTIALS_FILE", "/aws"}});
  const auto address = resolve_address(*s3, environment, read_profile(disk, environment));
  if (!address.ok()) return;
  check_endpoint(address->bucket);
  check_endpoint(address->sts);
  const tests::ManualClock clock;
  ScriptedTransport transport("");
  (void)CredentialSource(environment, disk, clock, transport, address->sts).get();
}

void check_name(const std::string& name) {
  KEELSON_CHECK(check_path(name).ok() && name.find('/') == std::string::npos,
                "callers delete what they list, so a name must stay in its folder");
}

absl::Status call(ObjectStore& store, ObjectsInput operation) {
  if (operation == ObjectsInput::kPut) return store.put("a/b", "bytes");
  if (operation == ObjectsInput::kRemove) return store.remove("a/b");
  if (operation == ObjectsInput::kAbort)
    return store.abort_stale_uploads("a", std::chrono::hours(1));
  if (operation == ObjectsInput::kRead) {
    return store.read("a/b", [](std::string_view chunk) {
      KEELSON_CHECK(!chunk.empty(), "a chunk is not empty");
      return absl::OkStatus();
    });
  }
  KEELSON_ASSIGN_OR_RETURN(const Listing listing, store.list("a"));
  for (const ObjectInfo& object : listing.objects) check_name(object.name);
  for (const std::string& folder : listing.folders) check_name(folder);
  KEELSON_CHECK(std::ranges::is_sorted(listing.objects, {}, &ObjectInfo::name) &&
                    std::ranges::is_sorted(listing.folders),
                "a listing is sorted");
  return absl::OkStatus();
}

void serve(ObjectsInput operation, std::string_view script) {
  const std::string secret(fuzz::kAwsSecret);
  tests::SimDisk disk(1);
  Headers variables = {{"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", secret}};
  if (operation == ObjectsInput::kListWithWebIdentity) {
    write_file(disk, "/token", secret);
    variables = {{"AWS_WEB_IDENTITY_TOKEN_FILE", "/token"}, {"AWS_ROLE_ARN", "role"}};
  }
  const tests::ManualClock clock;
  const Endpoint endpoint{"https", "s3.invalid", ""};
  const S3ClientOptions options{"b", {"r", endpoint, endpoint}, environment_of(variables)};
  const auto store = make_s3_store(
      std::make_unique<S3Client>(options, std::make_unique<ScriptedTransport>(script), disk, clock),
      "");
  const absl::Status status = call(*store, operation);
  KEELSON_CHECK(!absl::IsNotFound(status) || operation == ObjectsInput::kRead,
                "only a read returns NotFound");
  if (operation == ObjectsInput::kAbort) return;  // its errors name a key from the listing
  const std::string error = base::error_text(status);
  KEELSON_CHECK(error.size() < 1024 && std::ranges::all_of(error, absl::ascii_isprint),
                "an error is one short line");
  // The web identity token is a secret of the request to STS only.
  if (operation != ObjectsInput::kListWithWebIdentity)
    KEELSON_CHECK(error.find(secret) == std::string::npos, "an error shows no secret");
}

}  // namespace
}  // namespace keelson::objects

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using keelson::fuzz::ObjectsInput;
  if (size == 0) return 0;
  const auto kind = static_cast<ObjectsInput>(data[0] % static_cast<int>(ObjectsInput::kCount));
  const std::string_view rest(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (kind == ObjectsInput::kConfig) {
    keelson::objects::configure(rest);
  } else {
    keelson::objects::serve(kind, rest);
  }
  return 0;
}
