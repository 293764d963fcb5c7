#include "shim/transport/tls/client_certificate.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "shim/transport/tls/host_names.h"

namespace keelson::transport {
namespace {

bool chain_is_for(const STACK_OF(X509) * chain, uint32_t wanted) {
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    // All bits without the extension, none when an extension of the certificate is malformed.
    const uint32_t uses = X509_get_extended_key_usage(sk_X509_value(chain, i));
    if ((uses & (wanted | XKU_ANYEKU)) == 0) return false;
  }
  return sk_X509_num(chain) > 0;
}

}  // namespace

std::string common_name_of(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  int last = -1;
  for (int at; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, last)) >= 0;) last = at;
  if (last < 0) return "";
  unsigned char* text = nullptr;
  const int length =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  std::string out;
  if (length > 0) out.assign(reinterpret_cast<char*>(text), static_cast<size_t>(length));
  OPENSSL_free(text);
  ERR_clear_error();
  return out;
}

bool AllowedNames::allow(const X509* leaf) const {
  if (!common_names.empty()) {
    const std::string name = common_name_of(leaf);
    return !name.empty() &&
           std::find(common_names.begin(), common_names.end(), name) != common_names.end();
  }
  return hostnames.empty() || std::any_of(hostnames.begin(), hostnames.end(),
                                          [leaf](auto& host) { return is_for_host(leaf, host); });
}

std::string verification_error_text(long error) {
  if (error != kNameNotAllowed) return X509_verify_cert_error_string(error);
  // etcd's text comes first, which it uses for a server's certificate too.
  return "client certificate authentication failed: the certificate has none of the allowed common "
         "names or host names";
}

bool chain_is_for_clients(const STACK_OF(X509) * chain) {
  return chain_is_for(chain, XKU_SSL_CLIENT);
}

bool chain_is_for_servers(const STACK_OF(X509) * chain) {
  return chain_is_for(chain, XKU_SSL_SERVER | XKU_SGC);
}

}  // namespace keelson::transport
