// The cipher suites that listeners offer: Go's names and order, and OpenSSL's names.
#include <algorithm>

#include "shim/transport/grpc/grpc_wire.h"
#include "shim/transport/tls/tls_context.h"

namespace keelson::transport {
namespace {

struct Suite {
  std::string_view name, openssl;
  bool offered = false;  // without --cipher-suites
};

// Those of TLS 1.2 as Go has them, secure and insecure ones, in its order of preference.
constexpr Suite kSuites[] = {
    {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256", true},
    {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256", true},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384", true},
    {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384", true},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305", true},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305", true},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA", true},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA", true},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA", true},
    {"TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA", true},
    {"TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"},
    {"TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"},
    {"TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"},
    {"TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"},
    {"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", "ECDHE-RSA-DES-CBC3-SHA"},
    {"TLS_RSA_WITH_3DES_EDE_CBC_SHA", "DES-CBC3-SHA"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"},
    {"TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"},
    {"TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "ECDHE-ECDSA-RC4-SHA"},
    {"TLS_ECDHE_RSA_WITH_RC4_128_SHA", "ECDHE-RSA-RC4-SHA"},
    {"TLS_RSA_WITH_RC4_128_SHA", "RC4-SHA"},
};

// Allowed by name, and always spoken.
constexpr std::string_view kSuiteNames13[] = {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384",
                                              "TLS_CHACHA20_POLY1305_SHA256"};

bool is_known(std::string_view name) {
  return std::find(std::begin(kSuiteNames13), std::end(kSuiteNames13), name) !=
             std::end(kSuiteNames13) ||
         std::any_of(std::begin(kSuites), std::end(kSuites),
                     [name](const Suite& suite) { return suite.name == name; });
}

}  // namespace

bool map_cipher_suites(const std::vector<std::string>& names, std::string& openssl_list,
                       std::string& error) {
  openssl_list.clear();
  for (const std::string& name : names) {
    if (is_known(name)) continue;
    error = "unexpected TLS cipher suite " + go_quote(name) +
            "; expected an IANA name such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
    return false;
  }
  for (const Suite& suite : kSuites) {
    const bool chosen = names.empty()
                            ? suite.offered
                            : std::find(names.begin(), names.end(), suite.name) != names.end();
    if (chosen) openssl_list.append(openssl_list.empty() ? "" : ":").append(suite.openssl);
  }
  if (!openssl_list.empty()) return true;
  // An empty list would be OpenSSL's own, of all that it has.
  error =
      "--cipher-suites lists only TLS 1.3 cipher suites, which are always enabled: add a TLS 1.2 "
      "suite such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, or replace the flag with "
      "--tls-min-version=TLS1.3";
  return false;
}

}  // namespace keelson::transport
