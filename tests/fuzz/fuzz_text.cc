// Short texts from clients and other servers. Each parser gets the whole input.
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "api/base/check.h"
#include "api/base/duration_text.h"
#include "backends/sql/crypt/key_status.h"
#include "shim/auth/jwt_claims.h"
#include "shim/tracing/trace_context.h"

namespace keelson {
namespace {

constexpr base::Duration kNow = std::chrono::seconds(1000);

// These are read before the signature is checked, so anybody can send them.
std::optional<auth::Claims> claims_of(const std::string& json) {
  const std::string token = absl::WebSafeBase64Escape(R"({"alg":"RS256"})") + "." +
                            absl::WebSafeBase64Escape(json) + ".signature";
  return auth::unverified_claims(token, "RS256", kNow);
}

void check_jwt(const std::string& input) {
  (void)auth::unverified_claims(input, "RS256", kNow);
  const auto claims = claims_of(input);
  if (!claims) return;
  KEELSON_CHECK(claims->expiry > kNow, "an expired token is rejected");
  const auto again = claims_of(auth::encode_claims(*claims));
  KEELSON_CHECK(again && again->user == claims->user && again->expiry == claims->expiry &&
                    again->auth_revision == claims->auth_revision,
                "encoding and parsing change nothing");
}

void check_text(const std::string& input) {
  check_jwt(input);
  if (const auto trace = tracing::parse_traceparent(input)) {
    const std::string ids =
        absl::BytesToHexString(trace->trace_id) + "-" + absl::BytesToHexString(trace->span_id);
    KEELSON_CHECK(input.substr(3, 49) == ids, "the IDs are those of the header");
  }
  if (const auto duration = base::parse_duration(input)) {
    KEELSON_CHECK(base::parse_duration(base::duration_text(*duration)) == duration,
                  "printing and parsing change nothing");
  }
  const std::string key_status = sql::encode(sql::decode_key_status(input));
  KEELSON_CHECK(sql::encode(sql::decode_key_status(key_status)) == key_status,
                "encoding and decoding change nothing");
}

}  // namespace
}  // namespace keelson

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  keelson::check_text({reinterpret_cast<const char*>(data), size});
  return 0;
}
