// Host names in certificates, by the rules of Go's crypto/x509 (VerifyHostname).
#pragma once

#include <openssl/x509.h>

#include <string>
#include <string_view>

namespace keelson::transport {

// Does a name of a certificate, as it stands there, stand for `host`? A "*" is a whole label, the
// first one, and stands for one label. Case does not count, nor does a dot at the end of `host`.
bool name_matches(std::string_view pattern, std::string_view host);

// Is `host`, a name or an IP address (also in brackets), among the certificate's alternative names?
// Its common name does not count.
bool is_for_host(const X509* certificate, const std::string& host);

}  // namespace keelson::transport
