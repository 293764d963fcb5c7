// JWT claims, a key status, a traceparent and durations for fuzz_text.
#include <string>

#include "backends/sql/crypt/key_status.h"
#include "shim/auth/jwt_claims.h"
#include "tests/fuzz/seeds/seeds.h"

namespace keelson::fuzz {

void text_seeds(const Sink& sink) {
  sink("fuzz_text", auth::encode_claims({"root", 7, std::chrono::seconds(2000)}));
  sql::KeyStatus key_status;
  key_status.keys.keys.push_back({"id", "family", "endpoint"});
  sink("fuzz_text", sql::encode(key_status));
  for (const char* input : {R"({"username":"a","revision":1e30,"nbf":-1.5})", "e30.e30.x",
                            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "-1h2m3.5s",
                            "1.5us", "2ms", "0"})
    sink("fuzz_text", input);
}

}  // namespace keelson::fuzz
