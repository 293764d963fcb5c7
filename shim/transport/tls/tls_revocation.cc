#include "shim/transport/tls/tls_revocation.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>

namespace keelson::transport {

std::string RevocationLists::load(const std::string& file) {
  lists_.clear();
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(BIO_new_file(file.c_str(), "rb"), &BIO_free);
  ERR_clear_error();
  if (in == nullptr) return "cannot be opened";
  while (X509_CRL* list = PEM_read_bio_X509_CRL(in.get(), nullptr, nullptr, nullptr))
    lists_.emplace_back(list);
  // Behind the last one, or without any, there is no further beginning; all else is damage.
  unsigned long error = ERR_peek_last_error();
  if (lists_.empty() && ERR_GET_REASON(error) == PEM_R_NO_START_LINE) {
    ERR_clear_error();
    BIO_seek(in.get(), 0);
    if (X509_CRL* list = d2i_X509_CRL_bio(in.get(), nullptr)) lists_.emplace_back(list);
    error = ERR_peek_last_error();
  }
  ERR_clear_error();
  if (!lists_.empty() && (error == 0 || ERR_GET_REASON(error) == PEM_R_NO_START_LINE)) return "";
  const char* text = ERR_reason_error_string(error);
  return text != nullptr ? text : "no certificate revocation list found";
}

bool RevocationLists::lists(X509* certificate) const {
  return std::any_of(lists_.begin(), lists_.end(), [&](const auto& list) {
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(list.get(), &entry, certificate) != 0;
  });
}

bool RevocationLists::revoke(X509_STORE_CTX* store) const {
  if (lists_.empty()) return false;
  const STACK_OF(X509)* sent = X509_STORE_CTX_get0_untrusted(store);
  for (int i = 0; i < sk_X509_num(sent); ++i)
    if (lists(sk_X509_value(sent, i))) return true;
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(store);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    X509* certificate = sk_X509_value(chain, i);
    const bool root =
        X509_NAME_cmp(X509_get_subject_name(certificate), X509_get_issuer_name(certificate)) == 0;
    if (!root && lists(certificate)) return true;
  }
  return false;
}

}  // namespace keelson::transport
