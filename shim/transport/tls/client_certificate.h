// What is read from a peer's certificates, as Go's crypto/x509 understands them.
#pragma once

#include <openssl/x509.h>

#include <string>
#include <vector>

namespace keelson::transport {

// The subject's common name in UTF-8: the last one where there are several, with every byte, NUL
// among them. "" without one or when it is no text.
std::string common_name_of(const X509* certificate);

// Whose certificates are taken, of all that are valid: by common name or by alternative name, one
// of which is empty. Both empty: everybody's.
struct AllowedNames {
  std::vector<std::string> common_names, hostnames;
  bool allow(const X509* leaf) const;
};

// Is every certificate of a verified chain, its root included, for use by TLS clients, or by TLS
// servers? One without extended key usages is for any use, as is one with anyExtendedKeyUsage; one
// that cannot be read is for none.
bool chain_is_for_clients(const STACK_OF(X509) * chain);
bool chain_is_for_servers(const STACK_OF(X509) * chain);

// The verification error for a certificate that AllowedNames rejects. As with etcd, the other end
// receives the alert "bad certificate".
inline constexpr int kNameNotAllowed = X509_V_ERR_CERT_REJECTED;

// Describes an X509_V_ERR_* code.
std::string verification_error_text(long error);

}  // namespace keelson::transport
